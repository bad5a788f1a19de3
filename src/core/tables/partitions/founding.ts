/**
 * Creates a new group. The founder begins as its only voter, and the group then gets its other voters like any group.
 * Each attempt has a new random number, so no group is ever founded twice.
 */

import type { GroupSeed } from "../group-host.ts";
import type { Replica } from "../replica.ts";
import type { Task } from "./tasks.ts";

const POLL_MS = 20;
const COPYING_MS_MAX = 30_000;

export const newGroupNumber = ({ host }: Replica): number => 1 + host.random(2 ** 32);

/** The `order` of a leader's report number `sequence`. */
export const orderOf = ({ era, term }: Replica, sequence: number): string =>
  [era, ...[term, sequence].map((number) => String(number).padStart(16, "0"))].join(" ");

/** Returns true once the group's data is on the disks of its own voters, and false if that takes too long. */
export function* found({ host }: Replica, group: number, seed: GroupSeed): Task<boolean> {
  const isEstablished = host.partitions!.found(group, seed);
  for (const deadline = host.now + COPYING_MS_MAX; host.now < deadline;) {
    yield { at: host.now + POLL_MS };
    if (isEstablished()) return true;
  }
  return false;
}
