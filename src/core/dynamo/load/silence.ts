/**
 * How timeouts judge a slow link. A link is reliable, so a reply that is overdue while the link's backlog is
 * moving is still queued, and a second request would only queue a second copy behind it.
 */

import type { Config } from "../protocol/config.ts";
import type { Millis, NodeId } from "../protocol/identifiers.ts";
import type { Traffic } from "../protocol/link-progress.ts";

/** The part of a node's environment that these rules read. */
export interface LinkTimes {
  readonly now: Millis;
  readonly config: Pick<Config, "requestTimeoutMs">;
  progressAt(peer: NodeId, ...lanes: Traffic[]): Millis;
}

/** The largest message, 16 MiB, takes 22 minutes at 100 kbit. No wait is extended for longer than this. */
export const BACKLOG_MS_MAX: Millis = 30 * 60_000;
/** A backlog is over once it has not been reported for this long. Packet loss can delay a few reports. */
export const BACKLOG_ENDS_MS: Millis = 2_000;
/** How long a link still counts as slow after its last backlog. */
export const SLOW_FOR_MS: Millis = 60_000;
/** Above this size, a record takes more than a second at 100 kbit. */
export const LARGE_BYTES = 16_384;
/** Sent in place of a digest that a holder does not know yet. A record has this digest as rarely as any other. */
export const UNREAD_DIGEST = 1;
/** A sender of many records waits for acknowledgements while this many bytes are unacknowledged. */
export const PUSHED_BYTES_MAX = 512 * 1_024;

/** How long the peer has been silent about a background request that was sent at `since`. */
export function silentMs(env: LinkTimes, peer: NodeId, since: Millis): Millis {
  return env.now - Math.max(since, env.progressAt(peer, "background"));
}

/** Whether background data is queued on the link to the peer, in either direction. */
export function hasBacklog(env: LinkTimes, peer: NodeId): boolean {
  return silentMs(env, peer, -Infinity) < BACKLOG_ENDS_MS;
}

/** Whether the link has had a backlog lately, so that sending a record twice would be costly. */
export function isSlowLink(env: LinkTimes, peer: NodeId): boolean {
  return env.now - env.progressAt(peer) < SLOW_FOR_MS;
}

/** Whether requests to the peer, or its replies, have made progress at or after `since`. */
export function hasMoved(env: LinkTimes, node: NodeId, since: Millis): boolean {
  return env.progressAt(node, "foreground", "bulk") >= since;
}

/** How long a request that has made progress may be silent before another node is asked. Packet loss causes pauses. */
export function pauseMsMax({ config }: LinkTimes): Millis {
  return config.requestTimeoutMs / 2;
}

/** Whether a request that was sent at `sentAt`, or its reply, may still be on its way over a slow link. */
export function isInTransit(env: LinkTimes, node: NodeId, sentAt: Millis): boolean {
  const at = env.progressAt(node, "foreground", "bulk");
  return at >= sentAt && env.now - at < pauseMsMax(env);
}
