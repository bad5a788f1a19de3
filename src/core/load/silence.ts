/**
 * How background work judges a slow link. A link is reliable, so a reply that is overdue while the link's backlog is
 * moving is still queued, and a second request would only queue a second copy behind it.
 */

import type { Environment } from "../protocol/environment.ts";
import type { Millis, NodeId } from "../protocol/identifiers.ts";

/** A backlog is over once it has not been reported for this long. Packet loss can delay a few reports. */
export const BACKLOG_ENDS_MS: Millis = 2_000;
/** How long a link still counts as slow after its last backlog. */
const SLOW_FOR_MS: Millis = 60_000;
/** Above this size, a record takes more than a second at 100 kbit. */
export const LARGE_BYTES = 16_384;
/** A sender of many records waits for acknowledgements while this many bytes are unacknowledged. */
export const PUSHED_BYTES_MAX = 512 * 1_024;

/** How long the peer has been silent about a background request that was sent at `since`. */
export function silentMs(env: Environment, peer: NodeId, since: Millis): Millis {
  return env.now - Math.max(since, env.progressAt(peer, "background"));
}

/** Whether background data is queued on the link to the peer, in either direction. */
export function hasBacklog(env: Environment, peer: NodeId): boolean {
  return silentMs(env, peer, -Infinity) < BACKLOG_ENDS_MS;
}

/** Whether the link has had a backlog lately, so that sending a record twice would be costly. */
export function isSlowLink(env: Environment, peer: NodeId): boolean {
  return env.now - env.progressAt(peer) < SLOW_FOR_MS;
}
