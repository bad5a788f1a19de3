/** Builds the entries that members write into the view. Clients only read and merge entries (`membership.ts`). */

import type { Millis, NodeId, Partition } from "../protocol/identifiers.ts";
import { type Member, LEFT_INCARNATION, REMOVED_INCARNATION } from "./membership.ts";

/** The entry for a departed node. It is newer than all earlier ones of that node; of two removals the later wins. */
export function goneEntry(member: Member, standing: "left" | "removed", by: NodeId, at: Millis): Member {
  return {
    ...member,
    incarnation: standing === "left" ? LEFT_INCARNATION : REMOVED_INCARNATION,
    version: Math.max(1, at),
    holders: new Uint8Array(member.holders.length),
    tokens: [],
    departure: { standing, by, at },
  };
}

export function noHolders(partitions: number): Uint8Array {
  return new Uint8Array(Math.max(1, partitions >> 3));
}

export function allHolders(partitions: number): Uint8Array {
  const holders = noHolders(partitions);
  for (let p = 0; p < partitions; p++) holders[p >> 3]! |= 1 << (p & 7);
  return holders;
}

/** A copy of `holders` with one bit changed. */
export function withHolder(holders: Uint8Array, partition: Partition, held: boolean): Uint8Array {
  const copy = holders.slice();
  if (held) copy[partition >> 3]! |= 1 << (partition & 7);
  else copy[partition >> 3]! &= ~(1 << (partition & 7));
  return copy;
}
