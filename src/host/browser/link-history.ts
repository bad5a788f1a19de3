/**
 * Records how recent links to each peer ended, so that the same failure is not repeated forever. Only consecutive links
 * that lasted less than 15 s and ended for the same reason are counted. Limit: 1,024 peers.
 */

import { MEMBERS_MAX, type NodeId } from "../../core/dynamo/protocol/identifiers.ts";
import { PING_AFTER_MS } from "../wire/link.ts";
import type { PeerLink } from "./peer-link.ts";

const BRIEF_MS = 15_000;
const REPEATS = 3;
const STAY_AWAY_MS = 60_000;
const TURNED_AWAY = "goodbye: disconnected";

interface Endings {
  readonly reason: string;
  readonly count: number;
  readonly link: PeerLink["kind"];
  readonly atMs: number;
}

export class LinkHistory {
  readonly #peers = new Map<NodeId, Endings>();

  ended({ peer, kind, upAtMs }: Pick<PeerLink, "peer" | "kind" | "upAtMs">, reason: string, nowMs: number): void {
    const before = this.#peers.get(peer);
    this.#peers.delete(peer);
    // An idle link is found to be silent only after its first ping.
    if (nowMs - upAtMs >= BRIEF_MS + (reason === "silent" ? PING_AFTER_MS : 0)) return;
    if (this.#peers.size >= MEMBERS_MAX) this.#peers.clear();
    const count = before?.reason === reason && before.link === kind ? before.count + 1 : 1;
    this.#peers.set(peer, { reason, count, link: kind, atMs: nowMs });
  }

  /** A tab that has enough guests ignores further ones, so a guest counts a failed attempt as being turned away. */
  attemptFailed(peer: NodeId, nowMs: number): void {
    this.ended({ peer, kind: this.#peers.get(peer)?.link ?? "webrtc", upAtMs: nowMs }, TURNED_AWAY, nowMs);
  }

  /**
   * True if data channels to the peer keep opening and then going silent. Some networks pass only the first packets, or
   * only small ones.
   */
  stalls(peer: NodeId): boolean {
    return this.#repeated(peer, "silent")?.link === "webrtc";
  }

  /**
   * True if the peer keeps dropping new links, as a tab does once it has enough light clients. Backing off keeps a
   * large audience from redialling it constantly.
   */
  turnsAway(peer: NodeId, nowMs: number): boolean {
    return nowMs < (this.#repeated(peer, TURNED_AWAY)?.atMs ?? -Infinity) + STAY_AWAY_MS;
  }

  #repeated(peer: NodeId, reason: string): Endings | undefined {
    const endings = this.#peers.get(peer);
    return endings?.reason === reason && endings.count >= REPEATS ? endings : undefined;
  }
}
