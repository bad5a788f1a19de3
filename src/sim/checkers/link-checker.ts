/**
 * Checks rings that are too large for a full mesh of links (`core/extensions/overlay`):
 * - A routed message passes no member twice, and is accepted only by the incarnation that it is addressed to.
 * - A member keeps one link slot free, so that a new node can connect.
 * - In a settled cluster, no member considers a stopped node up. The convergence checker verifies the converse.
 * - No node begins a round of reaping while it routes messages.
 */

import { isServer } from "../../core/dynamo/membership/membership.ts";
import type { Effect } from "../../core/protocol/effect.ts";
import type { NodeEvent } from "../../core/protocol/event.ts";
import type { Epoch, NodeId } from "../../core/dynamo/protocol/identifiers.ts";
import type { Simulator } from "../world/simulator.ts";
import { InvariantViolation } from "./invariant.ts";
import { noted } from "./noted.ts";

/**
 * The most consecutive checks in which a node may have no free link slot. This is long enough for the links of new
 * nodes to expire and for dead links to be closed.
 */
const FULL_CHECKS_MAX = 30;

export class LinkChecker {
  readonly #simulator: Simulator;
  /** The epochs that each node announced before its latest restart, and its current epoch. */
  readonly #starts = new Map<NodeId, { readonly earlier: Set<Epoch>; present: Epoch | undefined }>();
  /** The nodes that have not reported the end of their start. `inspect` shows only the end of a batch of events. */
  readonly #starting = new Set<NodeId>();
  readonly #fullChecks = new Map<NodeId, number>();

  constructor(simulator: Simulator) {
    this.#simulator = simulator;
  }

  /** Expects the original step, in which routed messages are still wrapped. */
  onStep(node: NodeId, event: NodeEvent, effects: readonly Effect[]): void {
    const starts = this.#starts.get(node);
    if (event.kind === "started") {
      const earlier = starts?.earlier ?? new Set<Epoch>();
      if (starts?.present !== undefined) earlier.add(starts.present);
      this.#starts.set(node, { earlier, present: undefined });
      if (this.#simulator.inspect(node)?.phase === "starting") this.#starting.add(node);
    } else if (event.kind === "message-received" && event.message.kind === "routed") {
      const { to, epoch, message } = event.message;
      const isStale = to === node && starts?.earlier.has(epoch) === true && epoch !== starts.present;
      if (isStale && !noted(effects, "late-dropped") && !this.#starting.has(node))
        this.#complain(node, `accepted a routed ${message.kind} addressed to an epoch from before its restart`);
    }
    if (noted(effects, "phase")) this.#starting.delete(node);
    for (const effect of effects) {
      if (effect.kind !== "send") continue;
      const { message } = effect;
      if (message.kind === "liveness" && starts !== undefined)
        starts.present ??= message.entries.find((entry) => entry.node === node)?.epoch;
      else if (message.kind === "routed" && [message.sender.node, ...message.relays].includes(effect.to))
        this.#complain(node, `sent a routed ${message.message.kind} to a member that was already on its route`);
      else if (message.kind === "reap-watch-request" && this.#simulator.isRouting(node))
        this.#complain(node, "began to reap tombstones while routed messages may be in flight");
    }
  }

  /** Call this about once a second. */
  check(): void {
    const simulator = this.#simulator;
    for (const node of simulator.nodes) {
      const config = simulator.configOf(node);
      const isAwake = simulator.stateOf(node) === "running" && !simulator.isThrottled(node);
      const isFull = isAwake && !isServer(config) && simulator.network.linksOf(node) >= config.linksMax;
      const checks = isFull && simulator.isRouting(node) ? (this.#fullChecks.get(node) ?? 0) + 1 : 0;
      this.#fullChecks.set(node, checks);
      if (checks > FULL_CHECKS_MAX) this.#complain(node, "keeps no link free for a joining node");
    }
  }

  checkAtRest(): void {
    const simulator = this.#simulator;
    for (const node of simulator.running.filter((each) => simulator.isRouting(each)))
      for (const { node: peer, reachability, linked } of simulator.inspect(node)?.peers ?? [])
        if (reachability === "up" && !linked && !simulator.running.includes(peer))
          this.#complain(node, `considers ${simulator.nameOf(peer)} up, but that node is not running`);
  }

  #complain(node: NodeId, what: string): never {
    throw new InvariantViolation("links", `${this.#simulator.nameOf(node)} ${what}`);
  }
}
