/**
 * Anti-entropy (paper, section 4.7): schedules when this node compares Merkle trees and with which peer, so that a
 * write reaches every replica even if no hint or read repair delivers it. `recent-writes.ts` first fetches what can be
 * had more cheaply, then `tree-exchange.ts` compares the trees. States of a peer's turn:
 *
 *   catching up  A peer that has reconnected is asked for its changes; any other peer only for its log position.
 *   resting      Only after a reconnect: the peer is catching up too, so the trees would still differ.
 *   comparing    One exchange covers all partitions that both nodes hold. The next turn waits for it to finish.
 *
 * No turn begins while a link to a member has a backlog, because it would find the queued records missing.
 *
 * Limits: one turn at a time. If nothing differs, a turn costs two requests, regardless of the number of keys.
 */

import type { Millis, NodeId, Partition } from "../protocol/identifiers.ts";
import { REST_STEP_MS } from "../membership/idle-pace.ts";
import { holds, memberOf } from "../membership/membership.ts";
import type { Environment } from "../protocol/environment.ts";
import { BACKLOG_ENDS_MS } from "../load/silence.ts";
import type { RecentWrites } from "./recent-writes.ts";
import type { TreeExchange } from "./tree-exchange.ts";

/** The delay before comparing with a reconnected peer, so that hints are delivered first. */
const AFTER_LINK_UP_MS = 2_000;
/** How long catching up usually takes. Comparing earlier would duplicate its work. */
const REST_MS = 1_000;
/** The delay before the next reconnected peer's turn, if the previous peer's log was sufficient. */
const NEXT_RECONNECTED_MS = 100;
/** How long this node leaves it to a peer that has caught up from this node's log to start the comparison. */
const LEFT_TO_PEER_MS = 10_000;
/** The longest pause for backlogs, so that a slow member cannot keep this node from comparing with the others. */
const PAUSE_MS_MAX = 600_000;

interface Turn {
  readonly peer: NodeId;
  /** Whether the peer's link has come up since its last turn. */
  readonly hasReconnected: boolean;
  state: "catching up" | "resting" | "comparing";
  /** Whether the peer's log was enough to catch up. */
  covered: boolean;
}

export class AntiEntropy {
  readonly #env: Environment;
  readonly #recent: Pick<RecentWrites, "start">;
  readonly #exchange: Pick<TreeExchange, "start">;
  /** Peers in round-robin order. Peers that have not had a turn yet come last. */
  readonly #peersInOrder = new Set<NodeId>();
  /** Peers whose link came up since their last turn. */
  readonly #reconnected = new Set<NodeId>();
  /** When each peer was last sent everything that it requested from this node's log. */
  readonly #servedAt = new Map<NodeId, Millis>();
  #turn: Turn | undefined;
  #dueAt: Millis = Infinity;
  #pausedSince: Millis | undefined;

  constructor(env: Environment, recent: Pick<RecentWrites, "start">, exchange: Pick<TreeExchange, "start">) {
    this.#env = env;
    this.#recent = recent;
    this.#exchange = exchange;
  }

  get memory(): unknown {
    const times = { servedAt: this.#servedAt, dueAt: this.#dueAt, pausedSince: this.#pausedSince };
    return { turns: this.#peersInOrder, back: this.#reconnected, turn: this.#turn, ...times };
  }

  get size(): number {
    return this.#peersInOrder.size;
  }

  /** Called when the node starts serving requests. */
  start(): void {
    // The random delay keeps nodes that started together from comparing at the same moments.
    this.#setTimer(this.#env.now + this.#env.random.below(this.#env.config.antiEntropyMs));
  }

  onPeerUp(peer: NodeId): void {
    const others = [...this.#peersInOrder].filter((other) => other !== peer);
    this.#peersInOrder.clear();
    for (const node of [peer, ...others]) this.#peersInOrder.add(node);
    this.#reconnected.add(peer);
    const soon = this.#env.now + AFTER_LINK_UP_MS;
    if (this.#dueAt > soon) this.#setTimer(soon);
  }

  onPeerDown(peer: NodeId): void {
    this.#peersInOrder.delete(peer);
    this.#reconnected.delete(peer);
    this.#servedAt.delete(peer);
    if (this.#turn?.peer === peer && this.#turn.state === "resting") this.#turn = undefined;
  }

  onTimer(): void {
    if (this.#isIdle()) return this.#setTimer(this.#env.now + REST_STEP_MS);
    this.#setTimer(this.#env.now + this.#env.config.antiEntropyMs);
    if (this.#pausesForBacklog()) return;
    if (this.#turn?.state === "resting") {
      this.#compare(this.#turn);
      return;
    }
    if (this.#turn !== undefined) return;
    for (const peer of this.#nextPeers()) {
      const partitions = this.#sharedPartitions(peer);
      if (partitions.length === 0) continue;
      const turn: Turn = { peer, hasReconnected: this.#reconnected.delete(peer), state: "catching up", covered: false };
      this.#turn = turn;
      if (!this.#recent.start(peer, partitions, turn.hasReconnected)) this.#compare(turn);
      // If the turn ended synchronously, continue with the next peer.
      if (this.#turn !== undefined) return;
    }
  }

  /** Called when catching up from `peer` has ended. `covered` is true if its log was sufficient. */
  onCaughtUp(peer: NodeId, covered: boolean): void {
    const turn = this.#turn;
    if (turn?.peer !== peer || turn.state !== "catching up") return;
    turn.covered = covered;
    if (!turn.hasReconnected) this.#compare(turn);
    else {
      turn.state = "resting";
      this.#setTimer(this.#env.now + REST_MS);
    }
  }

  /**
   * Called when the peer was sent all changes that it requested. It will catch up, then compare trees with this node.
   */
  onServed(peer: NodeId): void {
    this.#servedAt.set(peer, this.#env.now);
  }

  onEnded(peer: NodeId): void {
    const turn = this.#turn;
    if (turn?.peer !== peer) return;
    this.#turn = undefined;
    const soon = this.#env.now + NEXT_RECONNECTED_MS;
    if (turn.covered && this.#reconnected.size > 0 && this.#dueAt > soon) this.#setTimer(soon);
  }

  #pausesForBacklog(): boolean {
    const { ring, now } = this.#env;
    const isBusy = ring?.view.members.some(({ node }) => now - this.#env.progressAt(node) < BACKLOG_ENDS_MS) === true;
    this.#pausedSince = isBusy ? (this.#pausedSince ?? now) : undefined;
    return this.#pausedSince !== undefined && now - this.#pausedSince < PAUSE_MS_MAX;
  }

  /** True while all links are idle. The next turn then waits to share a wake-up with other upkeep (`idle-pace.ts`). */
  #isIdle(): boolean {
    if (this.#turn !== undefined || this.#peersInOrder.size === 0) return false;
    return [...this.#peersInOrder].every((peer) => this.#env.rests?.(peer, this.#env.now - 2 * REST_STEP_MS) === true);
  }

  #compare(turn: Turn): void {
    const { peer, hasReconnected, covered } = turn;
    // If both nodes compared the same trees at once, each differing record would be sent twice.
    const isLeftToPeer =
      hasReconnected && !covered && this.#env.now - (this.#servedAt.get(peer) ?? -Infinity) < LEFT_TO_PEER_MS;
    const partitions = this.#sharedPartitions(peer);
    turn.state = "comparing";
    const begun =
      !isLeftToPeer &&
      this.#env.reachable(peer) &&
      partitions.length > 0 &&
      this.#exchange.start(peer, partitions, "both", { kind: "anti-entropy" });
    if (!begun && this.#turn === turn) this.onEnded(peer);
  }

  #setTimer(at: Millis): void {
    this.#dueAt = at;
    this.#env.timers.set("anti-entropy", at);
  }

  /** Yields the other reachable members in round-robin order, moving each to the back of the queue. */
  *#nextPeers(): Generator<NodeId> {
    for (const { node } of this.#env.ring?.view.members ?? [])
      if (node !== this.#env.self && this.#env.reachable(node)) this.#peersInOrder.add(node);
    for (const node of [...this.#peersInOrder]) {
      this.#peersInOrder.delete(node);
      if (!this.#env.reachable(node)) continue;
      this.#peersInOrder.add(node);
      yield node;
    }
  }

  #sharedPartitions(peer: NodeId): Partition[] {
    const { ring, self } = this.#env;
    const own = ring === undefined ? undefined : memberOf(ring.view, self);
    const theirs = ring === undefined ? undefined : memberOf(ring.view, peer);
    if (ring === undefined || own === undefined || theirs === undefined) return [];
    const common: Partition[] = [];
    for (let p = 0; p < ring.view.claims.length; p++) if (holds(own, p) && holds(theirs, p)) common.push(p);
    return common;
  }
}
