/**
 * Searches for peers that the node wants to link to but that no room lists. Most are closed tabs, so they get no link
 * attempt; the transport dials them when they enter a room. A few may be running, either behind another server or while
 * the server is down. The search therefore sends each peer one signal through members, and a peer that receives it
 * starts the attempt.
 *
 * Limits: MEMBERS_MAX peers. After a burst of 16 signals, one is sent every 2 s while not in a room, and every 20 s
 * while in one.
 */

import { LatestMap } from "../../base/bounded-map.ts";
import { MEMBERS_MAX, type NodeId } from "../../core/dynamo/protocol/identifiers.ts";
import type { Clock } from "../driver/ports.ts";

const BURST = 16;
const WITHOUT_ROOM_MS = 2_000;
const WITH_ROOM_MS = 20_000;

export interface PeerSearchHost {
  readonly clock: Clock;
  isJoined(): boolean;
  /** Sends one signal to the peer through members. False if there is no member to send it through. */
  signal(peer: NodeId): boolean;
}

export class PeerSearch {
  readonly #host: PeerSearchHost;
  readonly #wanted = new Set<NodeId>();
  /** Wanted peers that the node has requested again since they were last signalled. */
  readonly #due = new Set<NodeId>();
  /** Number of signals sent to each peer since its last link. A previously linked peer starts at -1 for priority. */
  readonly #signals = new LatestMap<NodeId, number>(MEMBERS_MAX);
  #allowed = BURST;
  #allowedAtMs: number;
  #stopTimer: (() => void) | undefined;

  constructor(host: PeerSearchHost) {
    this.#host = host;
    this.#allowedAtMs = host.clock.now();
  }

  want(peer: NodeId): void {
    if (this.#wanted.size >= MEMBERS_MAX) this.take(this.#wanted.values().next().value!);
    this.#wanted.add(peer);
    this.#due.add(peer);
    if (this.#stopTimer === undefined) this.resume();
  }

  /** Ends the search for a peer. Returns whether it was wanted. */
  take(peer: NodeId): boolean {
    this.#due.delete(peer);
    return this.#wanted.delete(peer);
  }

  onLinked(peer: NodeId): void {
    this.take(peer);
    this.#signals.set(peer, -1);
    this.resume();
  }

  /** Sends the due signals that the rate limit allows. Call it when the room or the neighbours change. */
  resume(): void {
    this.stop();
    const { clock } = this.#host;
    const everyMs = this.#host.isJoined() ? WITH_ROOM_MS : WITHOUT_ROOM_MS;
    this.#allowed = Math.min(BURST, this.#allowed + (clock.now() - this.#allowedAtMs) / everyMs);
    this.#allowedAtMs = clock.now();
    const signals = (peer: NodeId): number => this.#signals.get(peer) ?? 0;
    for (const peer of [...this.#due].sort((a, b) => signals(a) - signals(b))) {
      if (this.#allowed < 1 || !this.#host.signal(peer)) {
        this.#stopTimer = clock.after(everyMs, () => this.resume());
        return;
      }
      this.#allowed--;
      this.#due.delete(peer);
      this.#signals.set(peer, signals(peer) + 1);
    }
  }

  stop(): void {
    this.#stopTimer?.();
    this.#stopTimer = undefined;
  }
}
