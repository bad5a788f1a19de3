/**
 * Settles the conditional outbox entries that no page can compute again, once a node has shown the key's record. If the
 * key is as the entry assumed, the entry is sent as it is. Otherwise its change is merged into the key's value
 * (`merged-rows.ts`). If that fails, it becomes a conflict: a sibling that replaces nothing and ranks below that value.
 *
 * A guess is the result of an `update` or `create` that found nothing on the device. It has a common operation id
 * (`OperationIds.common`) from the start, so every other write outranks it.
 *
 * A delete of an unknown key removes nothing once its call has resolved, and is reported. Only a call that a reload has
 * interrupted is finished, within RESUMED_MS: it is then no different from a slow delete.
 *
 * Limits: a key gets conflicts up to CONFLICTS_MAX siblings or CONFLICT_BYTES_MAX. Further ones become refused writes.
 */

import { AccessError, KeyExistsError, UnseenValueError } from "../../base/errors.ts";
import type { Key, Millis, OperationId } from "../../core/dynamo/protocol/identifiers.ts";
import type { RequestReport } from "../../core/dynamo/protocol/message.ts";
import { type DvvSet, type Sibling, covers, sync } from "../../core/dynamo/replica/dvvset.ts";
import { isWitnessed } from "../../core/dynamo/replica/witnesses.ts";
import type { RequestHost } from "./request-host.ts";
import { ageOf } from "../values/call-order.ts";
import { isLiveAt, readableAt } from "../values/expiry.ts";
import { inherit } from "./dated-rows.ts";
import type { Device } from "./device.ts";
import { type Merger, isMergedInto, mergedRow } from "./merged-rows.ts";
import {
  type Row,
  dotOf,
  includes,
  isConditional,
  isStale,
  isStored,
  needsRead,
  recordOf,
  released,
  widened,
  withNewDot,
} from "./outbox-row.ts";
import type { Outbox } from "./outbox.ts";
import { latestResults } from "./update-bases.ts";
import {
  LATEST_GUESS,
  clockWithout,
  collisionId,
  guessedAt,
  isCommon,
  isExpiry,
  newestOf,
  unseenBy,
} from "../values/version-order.ts";

export const CONFLICTS_MAX = 16;
export const CONFLICT_BYTES_MAX = 2 * 2 ** 20;
const RESUMED_MS: Millis = 60_000;

export interface ReportingHost extends RequestHost {
  undeliverable(key: Key, error: Error): void;
}

export interface MergingHost extends ReportingHost {
  /** Undefined if the page has not opened the key's bucket, and would need its options. */
  mergerOf(key: Key): Merger | undefined;
}

/** Whether the entry is an update of a key that should get no further conflict. */
export const isCrowded = ({ spared = [] }: Row): boolean => spared.length + 1 >= CONFLICTS_MAX;

export class StaleRows {
  readonly #host: MergingHost;
  readonly #stamps: Device["stamps"];
  readonly #outbox: Outbox;
  readonly #onConflict: (key: Key, stored: DvvSet) => void;

  constructor(host: MergingHost, { outbox, stamps }: Device, onConflict: (key: Key, stored: DvvSet) => void) {
    this.#onConflict = onConflict;
    this.#host = host;
    this.#outbox = outbox;
    this.#stamps = stamps;
  }

  /** Resolves when the code that a merge of the key needs has loaded. Undefined if there is nothing to wait for. */
  loading(key: Key): Promise<void> | undefined {
    const seal = this.#outbox.rowsOf(key).some(({ base }) => base) ? this.#host.mergerOf(key)?.seal : undefined;
    return seal === undefined || seal.cipher !== undefined ? undefined : seal.load();
  }

  settle(key: Key, real: DvvSet, report?: RequestReport): void {
    const outbox = this.#outbox;
    // The last step comes first, because its conflict includes the earlier ones.
    for (const row of [...outbox.rowsOf(key)].reverse())
      if (
        (needsRead(row) || (isConditional(row) && isStale(row, real))) &&
        !outbox.pages.hasPage(row) &&
        outbox.has(row)
      )
        this.#settleRow(row, real, report);
  }

  /** Turns the entry into a conflict, and returns that. Every tab derives the same version from the entry. */
  toConflict(row: Row, stored: DvvSet): Row {
    const { siblings } = stored;
    this.#onConflict(row.key, stored);
    const ids = this.#host.ids();
    const common = isCommon(row) ? row.operation : ids.common(row.operation);
    // Readers take equal siblings for one value, which would make two increments look like one. But a retry with the
    // caller's operation id has to find a guess under the id that it had.
    const isCollision = row.spared !== undefined && !(isCommon(row) && row.base?.idStart);
    // The key's value may itself descend from a guess, and the conflict must rank below it too. That value is still
    // unknown if the entry has lost to another tab's while the device is offline.
    const unknown = isCollision ? LATEST_GUESS : 0;
    const seconds = Math.max(guessedAt(row), siblings.length > 0 ? guessedAt(newestOf(siblings)) : unknown);
    const operation = ids.guessed(isCollision ? collisionId(common) : common, seconds) as OperationId;
    const peers = siblings.filter((one) => isCommon(one) || guessedAt(one) > 0);
    const conflict: Row = {
      ...withNewDot({ ...row, write: { ...row.write!, context: [] } }),
      ...{ operation, guess: "conflict", spared: undefined, clearsUntil: undefined, madeAt: row.madeAt ?? row.at },
      base: undefined,
      // Among versions with common ids, such as that of a `create`, readers show the latest.
      at: Math.max(0, Math.min(row.at, ...peers.map(({ at }) => at - 1))),
    };
    this.#outbox.amend(row, conflict);
    const values = [
      ...siblings,
      ...this.#outbox.rowsOf(row.key).flatMap((each) => (each.guess === "conflict" && each.write) || []),
    ];
    const bytes = values.reduce((sum, { value }) => sum + (value?.length ?? 0), 0);
    if (values.length > CONFLICTS_MAX || bytes > CONFLICT_BYTES_MAX) {
      const error = new AccessError(
        `An update of ${JSON.stringify(row.key)} conflicts with another write, and the key has no room for more ` +
          "conflicts. Its result stays in `refusedWrites`. Merge it with the key's `values`, and put that.",
        { reason: "limit", action: "write", target: row.key },
      );
      this.#outbox.refuse(conflict, error);
      this.#host.undeliverable(row.key, error);
    }
    this.#reportRemoval(row);
    return conflict;
  }

  #settleRow(row: Row, real: DvvSet, report: RequestReport | undefined): void {
    const outbox = this.#outbox;
    const [wall, reading] = [this.#host.wall(), this.#host.expiry.reading()];
    const plain = { ...released(row), guess: undefined, clearsUntil: undefined };
    // An earlier attempt has arrived, so only its acknowledgement is missing.
    if (covers(real.clock, dotOf(row)))
      return outbox.amend(row, row.guess && real.siblings.length > 1 ? { ...plain, guess: "conflict" } : plain);
    const unseen = unseenBy(row.clock, real.siblings);
    const beside = { ...plain, spared: unseen.map(({ operation }) => operation) };
    // A write that was acknowledged once keeps its rank, unless another device's returning write had replaced it.
    if (row.lost) return isWitnessed(real.clock, dotOf(row)) ? outbox.remove(row) : outbox.amend(row, beside);
    if (!isConditional(row)) {
      // No monotonic clock outlasts a reload. A call in the future shows that the wall clock has been set back.
      const elapsedMs = wall - row.clearsUntil!;
      const isEarlier = (one: Sibling) => elapsedMs >= 0 && elapsedMs < Math.min(RESUMED_MS, ageOf(report, one) ?? 0);
      const spared = unseen.filter((one) => isLiveAt(reading, one) && !isEarlier(one));
      outbox.amend(row, widened(plain, clockWithout(real.clock, spared)));
      return spared.length > 0 ? this.#reportRemoval(row) : undefined;
    }
    const others = outbox.rowsOf(row.key).filter((other) => other !== row);
    const later = others.filter((other) => includes(other, row));
    // Two tabs may have built on the same steps. If one branch has been merged already, the other follows that result,
    // because as rivals they would cover each other's dots without having the changes.
    const pending = others.findLast((each) => each.base?.mergedDots && !includes(row, each) && !isStale(each, real));
    const target = pending ? sync(real, recordOf(pending)) : real;
    // Another tab has merged the entry. Or a guest's later step has arrived, whose context has lost this entry's dot.
    if ([row, ...later].some((each) => each.base !== undefined && isMergedInto(target, each)))
      return outbox.remove(row);
    // Unlike an update, a `create` does not write a key that was deleted.
    const counts = (one: Sibling) =>
      row.guess === "change" ? isLiveAt(reading, one) : !isExpiry(readableAt(reading, one));
    if (!unseen.some(counts)) return outbox.amend(row, widened(plain, real.clock));
    // The key still shows the value that the update was given, and has only gained conflicts.
    if (row.guess === undefined && !unseen.includes(newestOf(real.siblings))) return outbox.amend(row, beside);
    // A put or delete of this device replaces the entry, and is sent in its place.
    if (later.some((other) => !isConditional(other))) return;
    if (row.guess === "initial-merged" || (row.guess === "initial" && later.length > 0)) {
      outbox.withdraw(row);
      if (later.length === 0 && !real.siblings.some(({ operation }) => operation === row.operation))
        this.#host.undeliverable(row.key, new KeyExistsError(row.key));
      return;
    }
    // A merge would cover the dots of the steps that another page still has, without having their changes.
    if (others.some((old) => isConditional(old) && includes(row, old) && outbox.pages.isElsewhere(old))) return;
    // The same holds for the steps in an earlier merge that has lost a race, until that has been merged again.
    const hasLostSteps = (old: Row) =>
      old.order < row.order && old.base?.mergedDots?.some((dot) => covers(row.clock, dot)) === true;
    if (others.some((old) => hasLostSteps(old) && !includes(row, old) && !isMergedInto(target, old))) return;
    const steps = others.filter((old) => isConditional(old) && !outbox.pages.hasPage(old) && includes(row, old));
    // The update has built on a put of this device. Only once that has arrived is it known which value is shown.
    const isUnsentPut = (old: Row) => !isConditional(old) && !isStored(old) && !covers(real.clock, dotOf(old));
    if (row.base && !needsRead(row) && others.some((old) => includes(row, old) && isUnsentPut(old))) return;
    const merged = this.#merged([...steps, { ...row, order: Math.max(row.order, pending?.order ?? 0) }], target);
    if (merged?.isWhole === true) outbox.amend(row, merged.row);
    else {
      const conflict = released(row);
      inherit(conflict, steps);
      const { operation } = this.toConflict(conflict, real);
      if (merged !== undefined) outbox.amend(merged.row, { ...merged.row, spared: [...merged.row.spared!, operation] });
    }
    for (const step of steps) outbox.remove(step);
  }

  #merged(steps: readonly Row[], real: DvvSet): ReturnType<typeof mergedRow> {
    const merger = this.#host.mergerOf(steps[0]!.key);
    // Another tab's result can appear before the entries that it has merged are gone.
    const known = steps.flatMap((step) => (isMergedInto(real, step) ? [step.clock] : [step.base?.mergedDots ?? []]));
    // The initial value of a `create` gives way to the real one, so only the changes to it count.
    const due = latestResults(steps).filter(
      (step) => step.guess !== "initial" && !known.some((clock) => covers(clock, dotOf(step))),
    );
    return merger && due.length > 0 ? mergedRow(this.#host, merger, due, real, this.#stamps.floor) : undefined;
  }

  #reportRemoval({ key, clearsUntil }: Row): void {
    if (clearsUntil !== undefined) this.#host.undeliverable(key, new UnseenValueError(key));
  }
}
