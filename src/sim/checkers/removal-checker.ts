/**
 * Checks automatic removals (core/membership/auto-removal.ts), using the nodes' trace events. A node may remove a
 * silent member only if, by its own clock, it was awake for all of `removeAfterMs`, did not reach the member in that
 * time, and reaches more than half of the members that intend to stay.
 *
 * Limit: one entry for each pair of nodes that were ever linked.
 */

import type { Effect } from "../../core/protocol/effect.ts";
import type { NodeEvent } from "../../core/protocol/event.ts";
import type { Millis, NodeId } from "../../core/dynamo/protocol/identifiers.ts";
import { memberOf, stays } from "../../core/dynamo/membership/membership.ts";
import { InvariantViolation } from "./invariant.ts";
import type { Simulator } from "../world/simulator.ts";

/** What a node has observed since its last start. Times are on the node's own clock. */
interface Row {
  /** The time of the node's start or of its last clock jump, whichever is later. */
  awakeSince: Millis;
  /** When the node last reached each peer; Infinity while the peer is reachable. */
  readonly reachedAt: Map<NodeId, Millis>;
  /** Like `reachedAt`, but for routes through other members. */
  readonly routedAt: Map<NodeId, Millis>;
}

export class RemovalChecker {
  readonly #simulator: Simulator;
  readonly #rows = new Map<NodeId, Row>();

  constructor(simulator: Simulator) {
    this.#simulator = simulator;
  }

  onStep(node: NodeId, event: NodeEvent, effects: readonly Effect[]): void {
    const { at } = event;
    if (event.kind === "started") this.#rows.set(node, { awakeSince: at, reachedAt: new Map(), routedAt: new Map() });
    const row = this.#rows.get(node);
    if (row === undefined) return;
    for (const effect of effects) {
      if (effect.kind !== "note") continue;
      const { note } = effect;
      if (note.what === "clock-jump") row.awakeSince = at;
      else if (note.what === "peer-up") row.reachedAt.set(note.peer, Infinity);
      else if (note.what === "peer-suspect") row.reachedAt.set(note.peer, at);
      else if (note.what === "peer-down" && row.reachedAt.get(note.peer) === Infinity) row.reachedAt.set(note.peer, at);
      else if (note.what === "member-live") row.routedAt.set(note.peer, Infinity);
      else if (note.what === "member-absent") row.routedAt.set(note.peer, at);
      else if (note.what === "grace-over") this.#evaluate(node, note.node, row, at);
    }
  }

  #evaluate(by: NodeId, node: NodeId, { awakeSince, reachedAt, routedAt }: Row, at: Millis): void {
    const lastOf = (peer: NodeId) => Math.max(reachedAt.get(peer) ?? -Infinity, routedAt.get(peer) ?? -Infinity);
    const simulator = this.#simulator;
    const { removeAfterMs } = simulator.configOf(by);
    const name = `${simulator.nameOf(by)} removes ${simulator.nameOf(node)}`;
    const ensure = (holds: boolean, why: string): void => {
      if (!holds) throw new InvariantViolation("departure", `${name} ${why}`);
    };
    ensure(at - awakeSince >= removeAfterMs, `after being awake for only ${at - awakeSince} ms`);
    const silentMs = at - lastOf(node);
    ensure(silentMs >= removeAfterMs, `after only ${silentMs} ms of silence`);
    const staying = (simulator.viewOf(by)?.members ?? []).filter(stays);
    const up = staying.filter((member) => member.node === by || lastOf(member.node) === Infinity).length;
    // The removed member counts as staying, unless it was already leaving.
    const known = simulator.diskOf(by).meta?.view;
    const before = known === undefined ? undefined : memberOf(known, node);
    const of = staying.length + (before === undefined || stays(before) ? 1 : 0);
    ensure(2 * up > of, `with only ${up} of ${of} members up`);
  }
}
