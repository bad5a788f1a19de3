/**
 * How the tables wait for slow links. These times only delay retries, timeouts and elections. A lease still counts from
 * when its round was first sent, so no link can lengthen it.
 */

import type { Millis, NodeId } from "../../dynamo/protocol/identifiers.ts";
import type { Traffic } from "../../dynamo/protocol/link-progress.ts";

/** A message counts as still queued until its link has reported no progress for this long. */
export const QUEUED_MS: Millis = 2_500;
/** After progress, a request has at least this long before it times out. */
export const SILENCE_MS: Millis = 5_000;
/** The lanes of every message except the pages of snapshots. */
export const REQUEST_LANES: readonly Traffic[] = ["foreground", "bulk"];

/** All times are -Infinity while every link keeps up. */
export interface SlowLinks {
  /** See `Environment.progressAt`. */
  progressAt(node: NodeId, lanes: readonly Traffic[]): Millis;
  /** When requests between this node and any member last made progress. */
  readonly movedAt: Millis;
  /** When a member, or this node itself, last asked this node to keep waiting. */
  readonly toldAt: Millis;
  keepWaiting(node: NodeId): void;
}

const NO_SLOW_LINKS: SlowLinks = {
  progressAt: () => -Infinity,
  movedAt: -Infinity,
  toldAt: -Infinity,
  keepWaiting: () => undefined,
};

export const linksOf = (host: { readonly links?: SlowLinks }): SlowLinks => host.links ?? NO_SLOW_LINKS;
