/**
 * The time left on a table leader's lease. A node reports only whether it has a lease, and a frozen node's report is
 * out of date, so the countdown is computed from the messages that the leader sent and received.
 */

import { defaultConfig } from "../../../../src/core/dynamo/protocol/config.ts";
import type { Millis, NodeId } from "../../../../src/core/dynamo/protocol/identifiers.ts";
import type { VoteCount } from "../../../../src/core/tables/table-request.ts";
import type { Flight, LabNode, LabWorld } from "../worlds/world.ts";

export interface Lease {
  readonly from: Millis;
  readonly until: Millis;
}

/** When the leader sent the last heartbeat that this follower had acknowledged `by` that time. */
function confirmedAt(leader: NodeId, follower: NodeId, flights: readonly Flight[], by: Millis): Millis {
  const last = (topic: Flight["topic"], from: NodeId, to: NodeId, arrivedBy: Millis) =>
    [...flights]
      .reverse()
      .find(
        (flight) =>
          flight.topic === topic &&
          flight.from === from &&
          flight.to === to &&
          (flight.fate === "arrived" || flight.fate === "late") &&
          flight.endedAt! <= arrivedBy,
      );
  const reply = last("append-reply", follower, leader, by);
  return (reply && last("append", leader, follower, reply.sentAt)?.sentAt) ?? -Infinity;
}

/**
 * A lease runs from the last heartbeat that a majority has acknowledged (Raft thesis, 6.4.1). Assumes one vote per
 * voter, as in the lessons, and the voters that the node knows now.
 */
function leaseEnd(id: NodeId, view: VoteCount, flights: readonly Flight[], at: Millis): Millis {
  const confirmed = [...view.reached, ...view.missing]
    .map(({ node }) => (node === id ? at : confirmedAt(id, node, flights, at)))
    .sort((a, b) => b - a);
  return (confirmed[view.needed - 1] ?? -Infinity) + defaultConfig.tableLeaseMs;
}

/** The spans of time in which the node has held a lease since it last began to lead. The last may end in the future. */
export function leasesOf({ id }: LabNode, world: LabWorld): Lease[] {
  const view = world.viewOf(id)?.tables;
  const began = world.trace.filter(({ node, label }) => node === id && label.startsWith("* table leading")).at(-1);
  if (view === undefined || began === undefined) return [];
  const flights = world.flights.filter(({ topic }) => topic === "append" || topic === "append-reply");
  const renewals = flights.flatMap(({ to, endedAt = 0 }) => (to === id && endedAt > began.at ? [endedAt] : []));
  const leases: Lease[] = [];
  for (const at of [began.at, ...renewals]) {
    const until = leaseEnd(id, view, flights, at);
    if (until > at) leases.push({ from: at <= (leases.at(-1)?.until ?? -1) ? leases.pop()!.from : at, until });
  }
  return leases;
}

/** Undefined if the node does not believe that it is the leader. */
export function leaseLeftMs({ id }: LabNode, world: LabWorld): Millis | undefined {
  const view = world.viewOf(id)?.tables;
  if (view?.role !== "leading") return undefined;
  return Math.max(0, leaseEnd(id, view, world.flights, world.now) - world.now);
}

export function leaseWords(node: LabNode, world: LabWorld): string | undefined {
  const leftMs = leaseLeftMs(node, world);
  if (leftMs === undefined) return undefined;
  return leftMs === 0 ? "no lease" : `lease ${(Math.ceil(leftMs / 100) / 10).toFixed(1)} s`;
}
