/**
 * The time left on a table leader's lease. A node reports only whether it has a lease, and a frozen node's report is
 * out of date, so the countdown is computed from the messages that the leader sent and received.
 */

import { defaultConfig } from "../../core/protocol/config.ts";
import type { Millis, NodeId } from "../../core/protocol/identifiers.ts";
import type { Flight, LabNode, LabWorld } from "../worlds/world.ts";

/** When the leader sent the last heartbeat that this follower has acknowledged. */
function confirmedAt(leader: NodeId, follower: NodeId, { flights }: LabWorld): Millis {
  const newestFirst = [...flights].reverse();
  const last = (topic: Flight["topic"], from: NodeId, to: NodeId, arrivedBy: Millis) =>
    newestFirst.find(
      (flight) =>
        flight.topic === topic &&
        flight.from === from &&
        flight.to === to &&
        (flight.fate === "arrived" || flight.fate === "late") &&
        flight.endedAt! <= arrivedBy,
    );
  const reply = last("append-reply", follower, leader, Infinity);
  return (reply && last("append", leader, follower, reply.sentAt)?.sentAt) ?? -Infinity;
}

/**
 * A lease runs from the last heartbeat that a majority has acknowledged (Raft thesis, 6.4.1). Undefined if the node
 * does not believe that it is the leader. Assumes one vote per voter, as in the lessons.
 */
export function leaseLeftMs({ id }: LabNode, world: LabWorld): Millis | undefined {
  const view = world.viewOf(id)?.tables;
  if (view?.role !== "leading") return undefined;
  const confirmed = [...view.reached, ...view.missing]
    .map(({ node }) => (node === id ? world.now : confirmedAt(id, node, world)))
    .sort((a, b) => b - a);
  return Math.max(0, confirmed[view.needed - 1]! + defaultConfig.tableLeaseMs - world.now);
}

export function leaseWords(node: LabNode, world: LabWorld): string | undefined {
  const leftMs = leaseLeftMs(node, world);
  if (leftMs === undefined) return undefined;
  return leftMs === 0 ? "no lease" : `lease ${(Math.ceil(leftMs / 100) / 10).toFixed(1)} s`;
}
