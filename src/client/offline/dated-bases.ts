/**
 * A write to a counter, set or record includes the changes of the versions that it replaces. One of those may have
 * reached only tabs that have all been away since, and a merge ignores its changes once their actors are below the
 * value's line (`reconcile/actor-ages.ts`). Nobody can tell by then whether they were counted, so that version must be
 * set aside by the members that have it. A late write must therefore not replace it:
 *
 * - Before a write with old actors is first sent, its context is cut to what the cluster has (`context-checks.ts`).
 * - A member without a link keeps such an entry out of its own replica, where it would replace the version at once.
 */

import type { Generation } from "../../core/dynamo/horizon/horizon.ts";
import type { ClientWrite } from "../../core/dynamo/protocol/message.ts";
import { withoutDeadline } from "../../core/dynamo/replica/deadline.ts";
import { birthOf } from "../../reconcile/actor-ages.ts";
import { writersIn } from "../../reconcile/stored-writers.ts";

const oldestBirths = new WeakMap<Uint8Array, Generation>();

/** Whether the write's value is a counter, set or record with an actor that was born before this generation. */
export function hasBirthBelow(write: Pick<ClientWrite, "value"> | undefined, limit: Generation): boolean {
  const value = write?.value;
  if (!value || limit === 0) return false;
  if (!oldestBirths.has(value)) {
    const actors = [...(writersIn(withoutDeadline(value))?.keys() ?? [])];
    oldestBirths.set(value, Math.min(...actors.map(birthOf)));
  }
  return oldestBirths.get(value)! < limit;
}
