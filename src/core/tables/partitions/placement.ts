/**
 * Spreads the groups of partitions over the nodes. Servers take turns by the group's slot. Tabs come and go too often
 * for that, since every change would move copies, so a group's tabs are chosen once, when it is created.
 */

import type { NodeId } from "../../dynamo/protocol/identifiers.ts";
import type { GroupHost, GroupMember } from "../group-host.ts";
import type { Descriptor } from "./descriptor.ts";

/** Three voters and a learner. */
const COPIES = 4;

const rotated = <T>(all: readonly T[], by: number): T[] => all.map((_, i) => all[(i + by) % all.length]!);

/** Consecutive slots get different first tabs, and no tab in common while there are enough. */
export function tabsFor(slot: number, host: GroupHost): NodeId[] {
  const present = host.members().filter(({ node, isLeaving }) => !isLeaving && host.reachable(node));
  const tabs = present.filter(({ isServer }) => !isServer).map(({ node }) => node);
  const starts = [...tabs.keys()].sort((a, b) => (a % COPIES) - (b % COPIES) || a - b);
  return rotated(tabs, starts[slot % tabs.length] ?? 0).slice(0, COPIES);
}

/** The members that should hold the group, best first. The first of them that votes should lead it. */
export function preferredFor(descriptor: Descriptor | undefined, eligible: readonly GroupMember[]): GroupMember[] {
  if (descriptor === undefined) return [];
  const servers = eligible.filter(({ isServer }) => isServer);
  const tabs = descriptor.tabs.flatMap((tab) => eligible.filter(({ node }) => node === tab));
  return [...rotated(servers, descriptor.slot), ...tabs];
}
