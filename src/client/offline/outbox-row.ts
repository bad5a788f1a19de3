/**
 * An outbox entry (`Row`). There are two kinds:
 *
 * - An entry with a `write` includes the actor of its dot. Every coordinator creates the same version from it, so any
 *   tab may send it any number of times, and it cannot reappear after being replaced
 *   (`core/dynamo/replica/operation-dots.ts`).
 * - An entry without a `write` represents a write that a node has stored. Hints and repair replicate that write. The
 *   entry is never written as a new version, and only waits for a quorum to confirm it.
 */

import { crc32 } from "../../base/crc32.ts";
import type { AccessError } from "../../base/errors.ts";
import type { Generation } from "../../core/dynamo/horizon/horizon.ts";
import { sinceOf } from "../../core/dynamo/horizon/old-writes.ts";
import type { Actor, Key, Millis, OperationId } from "../../core/dynamo/protocol/identifiers.ts";
import type { ClientWrite } from "../../core/dynamo/protocol/message.ts";
import {
  type Clock,
  type Dot,
  type DvvSet,
  EMPTY,
  type Sibling,
  covers,
  counterOf,
  descends,
  joinClocks,
  update,
} from "../../core/dynamo/replica/dvvset.ts";
import { dotOfWrite } from "../../core/dynamo/replica/operation-dots.ts";
import { birthOf } from "../../reconcile/actor-ages.ts";
import type { OwnSteps } from "../../reconcile/redating.ts";
import { MEMBER_IDS } from "../values/operation-ids.ts";
import { SOLITARY, clockWithout, halfId, newestOf, solitaryIdOf, unseenBy } from "../values/version-order.ts";
import type { DeviceFile } from "./device-files.ts";
import type { UpdateBase } from "./update-bases.ts";

/** The names of all entries on the device's disk start with this. */
export const ROW = "outbox";

/**
 * - "draft": its call is waiting, and may still fail.
 * - "queued": only this device has it, and its call has resolved.
 * - "stored": a node has it, but no quorum does.
 * - "kept": the same, but that node is a keeping server, so the entry is no longer counted. Nor is one that
 *   `awaitsServer`.
 * - "refused": it is neither shown nor sent until the application retries it.
 */
export type RowState = "draft" | "queued" | "stored" | "kept" | "refused";

/** The states that may follow each state. An entry can also be amended within its state, or removed. */
export const NEXT_STATES: Readonly<Record<RowState, readonly RowState[]>> = {
  draft: ["queued", "stored", "kept", "refused"],
  queued: ["stored", "kept", "refused"],
  stored: ["kept", "refused", "queued"],
  kept: ["stored", "refused", "queued"],
  refused: ["queued", "stored", "kept"],
};

/** What has to be decided before an entry may be sent. */
export interface Conditions {
  /**
   * Set if the write is valid only while the key has no versions other than those that it replaces and these, which
   * are the older sides of a conflict that its function was not given.
   */
  readonly spared?: readonly OperationId[] | undefined;
  /**
   * Set if the value was computed without knowing the key; see `stale-rows.ts`.
   * - "change": the result of an `update`.
   * - "initial": the value of a `create`.
   * - "initial-merged": the same, in a bucket whose readers would merge it into an existing value.
   * - "conflict": the key has turned out to have another value, and this write becomes its sibling.
   */
  readonly guess?: "change" | "initial" | "initial-merged" | "conflict" | undefined;
  /**
   * Set if the write includes a removal that did not know the key: the time of the call, or CLEARS_NOTHING. The entry
   * may also replace the versions that were written until then; see `stale-rows.ts`.
   */
  readonly clearsUntil?: Millis | undefined;
  /** The changes that the write makes to a counter, set or record; see `dated-rows.ts`. */
  steps?: readonly OwnSteps[] | undefined;
}

export const CLEARS_NOTHING: Millis = -1;
/** The stamp of an entry that has never left the device. It is above every floor. */
export const UNSENT: Generation = Infinity;

export interface Row extends Pick<ClientWrite, "operation" | "at" | "w" | "pw" | "dw">, Conditions {
  readonly key: Key;
  readonly state: RowState;
  /** Orders the calls of this device, across keys and tabs. It follows the wall clock, but never goes back. */
  readonly order: number;
  /** Covers the write and every version that it replaces. */
  readonly clock: Clock;
  readonly write?: Pick<ClientWrite, "value" | "context" | "actor"> | undefined;
  /** Set for an update that has a condition. It is changed in place, like `since`. */
  base?: UpdateBase | undefined;
  /** When the write was made, if `at` has been lowered to rank it below another version. */
  readonly madeAt?: Millis;
  /** What was added to the value's deadline because this device's clock is slow; see `withCorrectedDeadline`. */
  behindMs?: Millis | undefined;
  /** Set for the draft of a call with `Terms.volatile`. Only its page has the entry, and it is not counted. */
  readonly isVolatile?: true;
  /** The page that may still replace or withdraw the entry; see `open-pages.ts`. */
  readonly holder?: string | undefined;
  /**
   * Set if a member that reaps tombstones wrote the entry. This long after `sentAt`, the write may have been deleted
   * without a trace, so sending it again could resurrect it.
   */
  readonly reapAfterMs?: Millis;
  readonly sentAt?: Millis;
  /**
   * The write's stamp (`write-stamps.ts`), or UNSENT. An entry without one may have been sent. It is changed
   * in place, like `steps`, because calls and deliveries recognize an entry by its identity.
   */
  since?: Generation | undefined;
  /** Set if the write is the manifest of a file, which `file-delivery.ts` sends after the file's chunks. */
  readonly file?: Omit<DeviceFile, "key"> & {
    readonly record: { readonly key: Key; readonly value: Uint8Array } | undefined;
  };
  /** Set if a restored server has lost the write (`lost-writes.ts`): the entries of its clock that the server lacks. */
  readonly lost?: Clock;
  /**
   * Set if tabs have acknowledged the write without a keeping server, in a cluster that forgets. Their copies may be
   * set aside when they return, so the entry stays until it can be delivered or reported.
   */
  readonly awaitsServer?: true;
  /** Set if a guest wrote the entry. */
  readonly origin?: Origin;
  /** Set once members have refused the entry. */
  readonly refusal?:
    | (Pick<AccessError, "message" | "reason" | "role" | "action" | "target" | "allowed"> &
        Partial<Pick<AccessError, "issues">> & {
          /** Set if the write may depend on one that a restored server has lost; see `restore-retries.ts`. */
          readonly followsRestore?: boolean;
        })
    | undefined;
}

/** The access under which a guest made a write; see `guest-outbox.ts`. */
export interface Origin {
  /** The role and the scopes. */
  readonly terms: string;
  /** The grant's id. Undefined if a login supplies the grants. */
  readonly grant: string | undefined;
}

const records = new WeakMap<Row, DvvSet>();

/** Returns the record that a coordinator creates from the entry. Empty if the entry has no `write`. */
export function recordOf(row: Row): DvvSet {
  if (row.write === undefined) return EMPTY;
  if (!records.has(row)) {
    const { value, context, actor } = row.write;
    const version = { operation: row.operation, at: row.at, value, checksum: value === null ? 0 : crc32(value) };
    records.set(row, update(EMPTY, context, actor!, version).set);
  }
  return records.get(row)!;
}

export function rowOf(key: Key, { value, context, actor, operation, at, w, pw, dw }: ClientWrite, order = at): Row {
  if (actor === undefined) return { key, operation, at, w, pw, dw, order, state: "queued", clock: context };
  const clock = joinClocks(context, [{ actor, counter: counterOf(context, actor) + 1 }]);
  return { key, operation, at, w, pw, dw, order, state: "queued", clock, write: { value, context, actor } };
}

/** The stamp to send the entry with. Undefined for a new write. */
export function stampOf({ since, at, madeAt = at, steps = [] }: Row): Generation | undefined {
  const births = steps.map(({ actor }) => birthOf(actor) || Infinity);
  return since === UNSENT ? undefined : Math.min(sinceOf({ since, at: madeAt }), ...births);
}

/** The dot of an entry that has a `write`. */
export function dotOf({ clock, write }: Row): Dot {
  return { actor: write!.actor!, counter: counterOf(clock, write!.actor!) };
}

/** Follows the node id in the actor of a volatile entry. Its dots only order the page's writes, and are never sent. */
export const PROVISIONAL = "7e3b0a2d5c91";

export const isProvisional = (actor: Actor): boolean => actor.startsWith(PROVISIONAL, actor.length - 16);

export function withoutProvisional(clock: Clock): Clock {
  return clock.some(({ actor }) => isProvisional(actor)) ? clock.filter(({ actor }) => !isProvisional(actor)) : clock;
}

/** The same write under the same dot, replacing more versions. `clock` must not cover the entry's own dot. */
export function widened(row: Row, clock: Clock): Row {
  const write = { ...row.write!, context: joinClocks(row.write!.context, clock) };
  return { ...row, write, clock: joinClocks(row.clock, clock) };
}

/**
 * The same write under a lent dot. It covers its former dot, under which other tabs may have shown it, and the earlier
 * dots of the lent actor, which the lender has chosen among those that the write replaces.
 */
export function underLoan<Write extends NonNullable<Row["write"]>>(write: Write, { actor, counter }: Dot): Write {
  const former = joinClocks(write.context, [dotOfWrite(write)]);
  return { ...write, actor, context: joinClocks(former, counter > 1 ? [{ actor, counter: counter - 1 }] : []) };
}

export function rowUnderLoan(row: Row, dot: Dot): Row {
  return { ...row, write: underLoan(row.write!, dot), clock: joinClocks(row.clock, [dot]) };
}

/**
 * A later write by the same actor covers the refused dot, so replicas would acknowledge that dot without storing it.
 * The new actor is derived rather than random, so that retries from two tabs create one version.
 */
export function withNewDot(row: Row): Row {
  const write = row.write!;
  const suffix = halfId(write.actor, row.operation);
  const actor = (write.actor!.slice(0, -suffix.length) + suffix) as Actor;
  return { ...row, write: { ...write, actor }, clock: joinClocks(write.context, [{ actor, counter: 1 }]) };
}

/**
 * The update under an id that ranks it below the edits that it may have missed. Undefined if it has to keep its id, for
 * example because a node may have it already, or because its caller has named it.
 */
export function asSolitary(row: Row): Row | undefined {
  // A guest's ids have to start with its person.
  const isNamed = row.origin !== undefined || row.operation.startsWith(MEMBER_IDS.intentMark, SOLITARY.length);
  const operation = row.since !== UNSENT || isNamed ? undefined : solitaryIdOf(row.operation, row.spared);
  return operation && { ...row, operation };
}

/** The entry once a node has stored its write. */
export function asStored(row: Row, keepsValue = row.reapAfterMs === undefined): Row {
  const write = keepsValue ? row.write : undefined;
  return {
    ...released(row),
    write,
    state: row.state === "kept" ? "kept" : "stored",
    spared: undefined,
    base: undefined,
    guess: needsRead(row) ? undefined : row.guess,
    clearsUntil: undefined,
  };
}

/** The entry once any tab may send it. */
export function released(row: Row): Row {
  return { ...row, state: "queued", holder: undefined };
}

/** Whether the key has to be read before the entry is sent. */
export function needsRead({ guess, clearsUntil }: Row): boolean {
  return (guess !== undefined && guess !== "conflict") || clearsUntil !== undefined;
}

export const isStored = ({ state }: Row): boolean => state === "stored" || state === "kept";

/** Whether the entry's value is right only if the key still is what the value was computed from. */
export const isConditional = (row: Row): boolean =>
  row.spared !== undefined || (row.guess !== undefined && row.guess !== "conflict");

/** Whether `later` replaces or includes the write of `earlier`. */
export const includes = (later: Pick<Row, "clock">, earlier: Pick<Row, "clock">): boolean =>
  descends(later.clock, earlier.clock);

/** The common prefix of the names of a key's entries on the device's disk. */
export const rowsPrefix = (key: Key): string => `${ROW}/${key}\0`;
/** The same for the manifests of files. Both prefixes are a stored format. */
export const fileRowsPrefix = (key: Key): string => `${ROW}-file/${key}\0`;

/** One change of an entry looks its name up many times, and each new string would have to be hashed again. */
let named = { key: "", operation: "", name: "" };

export function nameOf({ key, operation, file }: Pick<Row, "key" | "operation" | "file">): string {
  if (file) return fileRowsPrefix(key) + operation;
  if (operation !== named.operation || key !== named.key) named = { key, operation, name: rowsPrefix(key) + operation };
  return named.name;
}

export const isUnsentFile = (row: Row): boolean => row.file !== undefined && !isStored(row);

/** The versions that have appeared since the entry was computed. */
function rivalsOf(row: Row, stored: DvvSet): Sibling[] {
  return unseenBy(row.clock, stored.siblings).filter(({ operation }) => row.spared?.includes(operation) !== true);
}

/** Whether the entry was computed from something other than the `stored` record, which does not include it either. */
export function isStale(row: Row, stored: DvvSet): boolean {
  if ((row.spared === undefined && row.guess === undefined) || covers(stored.clock, dotOf(row))) return false;
  return rivalsOf(row, stored).some(({ value }) => value !== null || row.guess === undefined);
}

/**
 * How to show an update whose function is gone. If it has missed the stored value, it is going to become a conflict
 * below that value, and must not hide it until then.
 */
export function belowRival(row: Row, stored: DvvSet): Row {
  if (!isStale(row, stored)) return row;
  const newest = newestOf(stored.siblings);
  return rivalsOf(row, stored).includes(newest) ? { ...row, at: Math.min(row.at, newest.at - 1) } : row;
}

/**
 * How to show a guess that has yet to run again on the stored value. That value may be another device's guess, and
 * guesses rank by their dates, so a further edit would otherwise take it off the page.
 */
export function datedAsFirstGuess(row: Row, rows: readonly Row[], stored: DvvSet): Row {
  if (row.guess === undefined || !isStale(row, stored)) return row;
  return { ...row, at: rows.find((each) => each.guess !== undefined && includes(row, each))!.at };
}

export function withoutRivals(stored: DvvSet, row: Row): DvvSet {
  const clock = clockWithout(stored.clock, rivalsOf(row, stored));
  return { clock, siblings: stored.siblings.filter(({ dots }) => dots.every((dot) => covers(clock, dot))) };
}
