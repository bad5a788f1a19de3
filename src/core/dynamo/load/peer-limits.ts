/**
 * Rate-limits each peer's requests, so that one runaway tab cannot monopolize this node. Each peer has one token bucket
 * per kind of work, refilled by this node's clock (DynamoDB, ATC 2022, sections 4.1 to 4.3). When a bucket is empty,
 * the message is refused immediately, never queued:
 *
 *   requests     client requests forwarded for coordination. The peer tries the next node, and coordinates the request
 *                itself if all refuse, so the limit never fails a write
 *   background   repaired, released and hinted records, and pages of transfers and archives. The sender retries
 *   figures      statistics and sizes. These are never retried, so a transfer must not use up their tokens
 *   views        membership requests from light clients. An additional bucket limits all light clients together
 *
 * The defaults are several times a tab's normal rate. Limits: four buckets for each of PEERS_MAX peers. The shared
 * bucket is not fair: if it is set below the light clients' regular polls, one of them can be refused for a long time.
 */

import { TokenBucket } from "../../../base/token-bucket.ts";
import { MEMBERS_MAX, type NodeId } from "../protocol/identifiers.ts";
import type { Message } from "../protocol/message.ts";
import type { Environment } from "../protocol/environment.ts";

/** Beyond this, the least recently active peer's buckets are evicted. They have probably refilled anyway. */
const PEERS_MAX = MEMBERS_MAX;

export type LimitedWork = "requests" | "background" | "figures" | "views";

/**
 * The bucket that a message is charged to. Undefined if the message is never limited, which applies to three kinds:
 *
 * - Replica reads and writes for a coordinated request. The coordinator already admitted the request, refusing part of
 *   it creates more work than it saves, and a put must not miss W because of a rate limit.
 * - Pings, probes, gossip and releases. Membership and failure detection depend on them, and silence would look like a
 *   failure.
 * - Replies, because this node requested them.
 */
export function limitedWork(message: Message): LimitedWork | undefined {
  switch (message.kind) {
    case "coordinate-get":
    case "coordinate-put":
      return "requests";
    case "replica-put":
      return message.purpose === "write" ? undefined : "background";
    case "hint-offer":
    case "transfer-request":
    case "archive-request":
    case "follow-request":
    case "follow-renew":
      return "background";
    case "statistics-request":
    case "sizes-request":
      return "figures";
    case "view-request":
      return "views";
    default:
      return undefined;
  }
}

export class PeerLimits {
  readonly #env: Environment;
  /** Ordered by last message, oldest first. */
  readonly #peers = new Map<NodeId, Partial<Record<LimitedWork, TokenBucket>>>();
  /**
   * Shared by all light clients, so that many views going stale at once cost a member a bounded amount of work (ATC
   * 2022, section 4.4). Created on the first request.
   */
  #views: TokenBucket | undefined;

  constructor(env: Environment) {
    this.#env = env;
  }

  get size(): number {
    return this.#peers.size;
  }

  get memory(): unknown {
    const peers = [...this.#peers].map(([peer, { requests, background, figures, views }]) => ({
      peer,
      requests: requests?.memory,
      background: background?.memory,
      figures: figures?.memory,
      views: views?.memory,
    }));
    return { peers, views: this.#views?.memory };
  }

  /** Returns false if the peer has exceeded its limit, in which case the message must be refused. */
  admits(peer: NodeId, message: Message): boolean {
    const work = limitedWork(message);
    if (work === undefined) return true;
    const { perSecond, burst } = this.#limitOf(work);
    if (perSecond === Number.POSITIVE_INFINITY) return true;
    const buckets = this.#peers.get(peer) ?? {};
    this.#peers.delete(peer);
    this.#peers.set(peer, buckets);
    const [longestSilent] = this.#peers.keys();
    if (this.#peers.size > PEERS_MAX && longestSilent !== undefined) this.#peers.delete(longestSilent);
    const bucket = (buckets[work] ??= new TokenBucket(perSecond, burst, this.#env.now));
    if (bucket.tryTake(1, this.#env.now) && (work !== "views" || this.#takesView())) return true;
    this.#env.note({ what: "peer-limited", peer, message: message.kind });
    return false;
  }

  #takesView(): boolean {
    const { config, now } = this.#env;
    this.#views ??= new TokenBucket(config.viewsPerSecond, config.viewsBurst, now);
    return this.#views.tryTake(1, now);
  }

  #limitOf(work: LimitedWork): { readonly perSecond: number; readonly burst: number } {
    const { config } = this.#env;
    const limits = {
      requests: { perSecond: config.peerRequestsPerSecond, burst: config.peerRequestsBurst },
      background: { perSecond: config.peerBackgroundPerSecond, burst: config.peerBackgroundBurst },
      views: { perSecond: config.peerViewsPerSecond, burst: config.peerViewsBurst },
    };
    return limits[work === "figures" ? "background" : work];
  }
}
