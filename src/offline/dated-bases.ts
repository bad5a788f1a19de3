/**
 * A write to a counter, set or record includes the changes of the versions that it replaces. One of those may have
 * reached only tabs that have all been away since, and a merge ignores its changes once their actors are below the
 * value's line (`reconcile/actor-ages.ts`). Nobody can tell by then whether they were counted, so that version must be
 * set aside by the members that have it. A late write must therefore not replace it:
 *
 * - Before an entry with old actors is first sent, its key is read, and its context is lowered to what the cluster has.
 * - A member without a link keeps such an entry out of its own replica, where it would replace the version at once.
 */

import type { Generation } from "../core/forgetting/horizon.ts";
import { withoutDeadline } from "../core/replica/deadline.ts";
import { type Clock, clocksEqual, counterOf, joinClocks } from "../core/replica/dvvset.ts";
import { birthOf } from "../reconcile/actor-ages.ts";
import { writersIn } from "../reconcile/stored-writers.ts";
import { type Row, UNSENT, dotOf, withNewDot } from "./outbox-row.ts";

const oldestBirths = new WeakMap<Uint8Array, Generation>();

/** Whether the write's value is a counter, set or record with an actor that was born before this generation. */
export function hasBirthBelow(write: Pick<NonNullable<Row["write"]>, "value"> | undefined, limit: Generation): boolean {
  const value = write?.value;
  if (!value || limit === 0) return false;
  if (!oldestBirths.has(value)) {
    const actors = [...(writersIn(withoutDeadline(value))?.keys() ?? [])];
    oldestBirths.set(value, Math.min(...actors.map(birthOf)));
  }
  return oldestBirths.get(value)! < limit;
}

/** The entry as a new write that replaces only versions that `found` covers. The same object if it already does. */
export function replacingOnly(row: Row, found: Clock): Row {
  const write = row.write!;
  const context = write.context
    .map(({ actor, counter }) => ({ actor, counter: Math.min(counter, counterOf(found, actor)) }))
    .filter(({ counter }) => counter > 0);
  if (clocksEqual(context, write.context)) return row;
  const lowered = { ...row, since: UNSENT, write: { ...write, context }, clock: joinClocks(context, [dotOf(row)]) };
  // A dot covers all earlier dots of its actor.
  return counterOf(context, write.actor!) < dotOf(row).counter - 1 ? withNewDot(lowered) : lowered;
}
