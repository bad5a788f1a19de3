/**
 * Outbox entries that change counters, sets or records. Their actors have a birth (`reconcile/actor-ages.ts`), and must
 * not enter the cluster once that is below the floor. Such an entry is therefore stamped with its oldest birth, and if
 * it has never been sent, it gets new actors instead. Likewise, an entry that was never sent may get a new deadline.
 */

import { utf8Encode } from "../../base/bytes.ts";
import { deadlineOf, withDeadline, withoutDeadline } from "../../core/dynamo/replica/deadline.ts";
import type { Millis } from "../../core/dynamo/protocol/identifiers.ts";
import { descends } from "../../core/dynamo/replica/dvvset.ts";
import { type Era, birthOf } from "../../reconcile/actor-ages.ts";
import { decodeJson } from "../../reconcile/canonical-json.ts";
import { type OwnSteps, redate } from "../../reconcile/redating.ts";
import { type Row, UNSENT, needsRead } from "./outbox-row.ts";
import { joinedBase } from "./update-bases.ts";

/**
 * Makes an entry answer for the changes of the earlier entries that it includes, because it replaces them. If one of
 * those may have been sent, the entry cannot count as new. Changes it in place; see `Row.since`.
 */
export function inherit(row: Row, earlier: readonly Row[]): void {
  if (!row.write?.value) return;
  const replaced = earlier.filter((old) => old.operation !== row.operation && descends(row.clock, old.clock));
  if (row.base !== undefined && replaced.length > 0) row.base = joinedBase([...replaced, row]);
  for (const old of replaced) {
    if (old.steps === undefined) continue;
    // Any other node that has stored the write may be away for as long as this device.
    if (old.state === "kept") continue;
    const all = [...old.steps, ...(row.steps ?? [])].sort((a, b) => a.after - b.after);
    row.steps = all.filter((one, i) => all.findIndex(({ actor }) => actor === one.actor) === i);
    if (old.since !== UNSENT) row.since = Math.min(row.since ?? UNSENT, old.since ?? 0);
  }
}

/** Whether `row` answers for changes of `old`, because it has inherited them. */
export function sharesSteps(old: Row, row: Row): boolean {
  const isShared = (own: OwnSteps) => old.steps?.some(({ actor, after }) => actor === own.actor && after >= own.after);
  return row.steps?.some(isShared) === true;
}

/**
 * Whether `old` may have been sent, while the changes that `row` adds to it have not. Such entries stay separate, so
 * that a cluster which refuses the first as too old still accepts the second.
 */
export function isApart(old: Row, row: Row): boolean {
  if (old.steps === undefined || old.write === undefined || old.state === "kept" || !row.write?.value) return false;
  return old.since !== UNSENT && row.since === UNSENT && old.operation !== row.operation && !sharesSteps(old, row);
}

/** Whether `part` has changes that have never been sent, and that `whole` includes. */
export function isUnsentPartOf(part: Row, whole: Row): boolean {
  return part.steps !== undefined && part.since === UNSENT && descends(whole.clock, part.clock);
}

/** Whether the entry has actors that must not enter the cluster under their names. `era` is the store's. */
export function hasOldActors({ steps = [] }: Row, era: Era | undefined): boolean {
  return era !== undefined && steps.some(({ actor }) => birthOf(actor) < Math.max(1, era.floor));
}

/** Returns the entry with new actors, or undefined if it needs none or has to keep its own. */
export function redated(row: Row, era: Era | undefined, isNew: boolean): Row | undefined {
  const stored = row.write?.value;
  if (!stored || needsRead(row) || !hasOldActors(row, era)) return undefined;
  const { generation, floor } = era!;
  const isDue = ({ actor }: OwnSteps) => birthOf(actor) === 0 || (isNew && birthOf(actor) < floor);
  if (!row.steps!.some(isDue)) return undefined;
  const json = decodeJson(withoutDeadline(stored), Infinity);
  const steps = row.steps!.flatMap((own): OwnSteps[] => {
    if (!isDue(own)) return [own];
    const actor = redate(json, own, generation);
    return actor === undefined ? [] : [{ actor, after: own.after, sum: 0 }];
  });
  const value = json === undefined ? stored : withDeadline(utf8Encode(JSON.stringify(json)), deadlineOf(stored));
  return { ...row, steps, write: { ...row.write, value }, ...(isNew && { since: UNSENT }) };
}

/**
 * A write that was made before the device knew that its clock is slow may have expired for everybody else. Returns the
 * entry with a later deadline, or undefined if it needs none. An entry that may have been sent must not change.
 */
export function withCorrectedDeadline(row: Row, behindMs: Millis): Row | undefined {
  const stored = row.write?.value;
  const lackingMs = behindMs - (row.behindMs ?? Infinity);
  if (!stored || row.since !== UNSENT || lackingMs <= 0) return undefined;
  const value = withDeadline(withoutDeadline(stored), (deadlineOf(stored) ?? Infinity) + lackingMs);
  return { ...row, behindMs, write: { ...row.write, value } };
}
