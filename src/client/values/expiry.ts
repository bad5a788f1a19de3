/**
 * Versions as readers see them, with their expiry and author. `core/dynamo/replica/deadline.ts` has the stored format.
 */

import type { ReadSibling } from "../api.ts";
import { operationPrefix, personIn } from "../../core/dynamo/protocol/person.ts";
import type { Millis } from "../../core/dynamo/protocol/identifiers.ts";
import { NEVER, deadlineOf, withDeadline, withoutDeadline } from "../../core/dynamo/replica/deadline.ts";
import type { Sibling } from "../../core/dynamo/replica/dvvset.ts";

export { deadlineOf, withDeadline };

/** What a store knows about the time by which values expire; see `client/store/expiry-clock.ts`. */
export interface ExpiryTimes {
  /** The time by which reads judge deadlines. */
  reading(): Millis;
  /** By how much this device's clock is behind the cluster's. A write adds this to its deadline. */
  behindMs(): Millis;
  /** A time that has passed by this device's clock and by another's. Undefined if no other device has been heard. */
  confirmed(): Millis | undefined;
}

/** To spread into a result: `expiresAt`, or nothing for a value that never expires. */
export function expiring(deadline: Millis | undefined): { readonly expiresAt?: Millis } {
  return deadline === undefined || deadline >= NEVER ? {} : { expiresAt: Math.ceil(deadline) };
}

/** The latest expiry time of these versions. Empty if there are no versions, or if any of them never expires. */
export function expiryOf(versions: readonly Pick<ReadSibling, "expiresAt">[]): { readonly expiresAt?: Millis } {
  return versions.length === 0 ? {} : expiring(Math.max(...versions.map(({ expiresAt }) => expiresAt ?? NEVER)));
}

/**
 * Adds the guest who wrote this version. The operation id must be that guest's too, because the cached copy of a write
 * can carry the dots of versions that the write replaced.
 */
function withAuthor(sibling: Sibling): ReadSibling {
  for (const { actor } of sibling.dots) {
    const author = personIn(actor);
    if (author !== undefined && sibling.operation.startsWith(operationPrefix(author))) return { ...sibling, author };
  }
  return sibling;
}

/**
 * A stored version as callers see it at time `wall`: the value with a separate `expiresAt`, or a tombstone if it has
 * expired.
 */
export function readableAt(wall: Millis, stored: Sibling): ReadSibling {
  const sibling = withAuthor(stored);
  const deadline = deadlineOf(sibling.value);
  if (deadline === undefined) return sibling;
  if (deadline <= wall) return { ...sibling, value: null, checksum: 0, expiresAt: deadline };
  return { ...sibling, value: withoutDeadline(sibling.value!).slice(), ...expiring(deadline) };
}

/** Whether a stored version is a value that has not expired. */
export function isLiveAt(wall: Millis, { value }: Sibling): boolean {
  return value !== null && (deadlineOf(value) ?? Infinity) > wall;
}

/** Whether the key has values, and all of them have expired. */
export function hasExpired(wall: Millis, siblings: readonly Sibling[]): boolean {
  return siblings.some(({ value }) => value !== null) && !siblings.some((sibling) => isLiveAt(wall, sibling));
}
