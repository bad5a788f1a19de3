/**
 * Merges updates whose functions are gone into the value that the key has got meanwhile. The result is a new
 * conditional entry, which is merged again if it loses another race.
 *
 * Any number of tabs may do this for the same entries, each on the record that it has read, and the original may
 * itself have been sent without an answer. These rules make the change count once:
 *
 * 1. The result's dot and id are derived from its value and from the version that it replaces. So a dot names one
 *    value, and different results never replace each other: the condition of the second one fails.
 * 2. The result covers the dots of the original entries. Members remove unknown dots from a guest's context, so a guest
 *    also leaves witnesses of them (`core/dynamo/replica/witnesses.ts`). So does a result that must not cover them.
 * 3. A record with a trace of those dots includes the change. If it has a trace of only some, nothing is merged.
 */

import { toHex } from "../../base/bytes.ts";
import { md5Of } from "../../base/md5.ts";
import type { Generation } from "../../core/dynamo/horizon/horizon.ts";
import type { Actor, Key, OperationId } from "../../core/dynamo/protocol/identifiers.ts";
import { PERSON_DIGITS, personIn } from "../../core/dynamo/protocol/person.ts";
import { type Clock, type DvvSet, joinClocks } from "../../core/dynamo/replica/dvvset.ts";
import { WITNESSES_MAX, isWitness, withWitnesses } from "../../core/dynamo/replica/witnesses.ts";
import { deadlineOf, readableAt, withDeadline } from "../values/expiry.ts";
import {
  FIRST_GUESS,
  type Version,
  clockWithout,
  dateToOutrank,
  guessedAt,
  halfId,
  newestOf,
  unseenBy,
} from "../values/version-order.ts";
import { type Row, UNSENT, dotOf, released, stampOf } from "./outbox-row.ts";
import type { RequestHost } from "./request-host.ts";
import { baseOf, hasTraceOf, joinedBase, mayInclude, valuesOf } from "./update-bases.ts";

/** Steps are merged one by one only up to this size in all, because each is decoded and judged. */
const SINGLE_STEPS_BYTES_MAX = 8 * 2 ** 20;

/** The part of a bucket that knows its values; see `VersionReader`. */
export interface Merger {
  readonly isPlain: boolean;
  readonly seal: { readonly cipher?: unknown; load(): Promise<void> } | undefined;
  shown<One extends Version>(versions: readonly One[]): One[];
  hidden<One extends Version>(versions: readonly One[]): One[];
  /** Undefined if no step can be merged. `isWhole` means that all were. */
  merged(
    key: Key,
    steps: readonly ReturnType<typeof valuesOf>[],
    theirs: Uint8Array | null,
  ): { readonly value: Uint8Array; readonly isWhole: boolean } | undefined;
}

const originalDotsOf = (row: Row): Clock => row.base?.mergedDots ?? [dotOf(row)];

/** Whether the record includes the entry's whole change, under whichever dot. */
export const isMergedInto = ({ clock }: DvvSet, row: Row): boolean =>
  hasTraceOf(clock, dotOf(row)) || originalDotsOf(row).every((dot) => hasTraceOf(clock, dot));

/**
 * Returns the entry that takes the place of these steps, oldest first, or undefined if none can be merged. Unless it
 * `isWhole`, the changes of some steps are missing from it.
 */
export function mergedRow(host: RequestHost, merger: Merger, steps: readonly Row[], real: DvvSet, floor: Generation) {
  const last = steps.at(-1)!;
  const reading = host.expiry.reading();
  // The change of an entry that was sent long ago may have been applied without leaving a trace.
  const isUnsafe = (step: Row) => mayInclude(real, step) || (stampOf(step) ?? floor) < floor;
  if (steps.some((step) => step.base === undefined || (merger.isPlain && !step.base.isPlain) || isUnsafe(step))) return;
  const versions = real.siblings.map((one) => readableAt(reading, one));
  const [[theirs], hidden] = [merger.shown(versions), merger.hidden(versions)];
  const mergedDots = steps.map(originalDotsOf).reduce(joinClocks);
  const replaced = steps.reduce((clock, step) => joinClocks(clock, [dotOf(step)]), mergedDots);
  const person = personIn(host.self());
  if (person !== undefined && real.clock.filter(isWitness).length + mergedDots.length > WITNESSES_MAX) return;
  // The value keeps the deadline that it has now, unless one of the updates has set another.
  const ownDeadline = deadlineOf(last.write!.value);
  const setsDeadline = steps.some(({ base, write }) => base!.deadline !== deadlineOf(write!.value));
  // A result that has already expired would delete what others have written.
  if (setsDeadline && (ownDeadline ?? Infinity) <= reading) return;
  const merged = mergedValue(merger, steps, theirs?.value ?? null);
  if (merged === undefined) return;

  const value = withDeadline(merged.value, setsDeadline ? ownDeadline : theirs?.expiresAt);
  const seen = clockWithout(real.clock, hidden);
  const spared = unseenBy(seen, versions);
  const facts = [mergedDots, newestOf(versions).operation, toHex(md5Of(value))];
  const actor = (last.write!.actor!.slice(0, -16) + halfId("actor", ...facts)) as Actor;
  // A step replaces the value that it was given, and its dot covers the earlier puts of its page. If a concurrent write
  // has hidden one of those, covering the step would erase that too.
  const context = [replaced, ...steps.map(({ clock }) => clock)].some(
    (it) => unseenBy(it, hidden).length < hidden.length,
  )
    ? withWitnesses(seen, replaced, host.self().slice(0, PERSON_DIGITS))
    : withWitnesses(joinClocks(seen, replaced), mergedDots, person);
  const dot = { actor, counter: 1 };
  const { isPlain, idStart } = last.base!;
  const given = { value: theirs?.value ?? null, deadline: theirs?.expiresAt, isPlain, idStart };
  const row: Row = {
    ...released(last),
    operation: idOf(host, halfId(...facts) + halfId(actor), idStart, versions),
    at: Math.max(last.at, dateToOutrank(versions) + 1),
    madeAt: last.madeAt ?? last.at,
    since: Math.min(...steps.map((step) => stampOf(step) ?? UNSENT)),
    clock: joinClocks(context, [dot]),
    write: { value, context, actor },
    spared: spared.map(({ operation }) => operation),
    guess: undefined,
    behindMs: setsDeadline ? last.behindMs : undefined,
    base: { ...baseOf(given, value, [dot, ...steps.flatMap(({ base }) => base!.firstDots)]), mergedDots },
  };
  return { row, isWhole: merged.isWhole };
}

/** Merges all steps at once if it can, and otherwise those that do not collide. */
function mergedValue(merger: Merger, steps: readonly Row[], theirs: Uint8Array | null): ReturnType<Merger["merged"]> {
  const { key, write } = steps.at(-1)!;
  const base = joinedBase(steps);
  const whole = base && merger.merged(key, [valuesOf({ base, write })], theirs);
  if (whole || steps.length === 1 || steps.length * write!.value!.length > SINGLE_STEPS_BYTES_MAX) return whole;
  return merger.merged(key, steps.map(valuesOf), theirs);
}

/** The id that an update of these versions would have; see `store/buckets/guesses.ts` and `named-update.ts`. */
function idOf(host: RequestHost, hash: string, idStart: string | undefined, versions: readonly Version[]): OperationId {
  if (idStart !== undefined) return (idStart + hash.slice(idStart.length)) as OperationId;
  const ids = host.ids();
  const seconds = guessedAt(newestOf(versions));
  const hasRivals = host.guest() !== undefined && new Set(versions.map(guessedAt)).size > 1;
  return ids.guessed(ids.own(hash), hasRivals ? Math.min(seconds, FIRST_GUESS) : seconds) as OperationId;
}
