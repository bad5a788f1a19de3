/**
 * Creates a new group. The founder begins as its only voter, and the group then gets its other voters like any group.
 * Each attempt has a new random number, so no group is ever founded twice.
 */

import type { GroupSeed } from "../group-host.ts";
import type { Replica } from "../raft/replica.ts";
import { SILENCE_MS } from "../raft/slow-links.ts";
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
  // An abandoned copy would start again from nothing, so one that is making progress is left to finish.
  const isMoving = (): boolean => host.now - (host.partitions!.replicatedAt?.(group) ?? -Infinity) < SILENCE_MS;
  for (let deadline = host.now + COPYING_MS_MAX; host.now < deadline;) {
    if (isMoving()) deadline = Math.max(deadline, host.now + SILENCE_MS);
    yield { at: host.now + POLL_MS };
    if (isEstablished()) return true;
  }
  return false;
}
