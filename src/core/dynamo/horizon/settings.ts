/**
 * What an operator has decided about forgetting. Like the horizon, it is kept in reserved entries of the view, so that
 * all servers of a cluster follow one decision.
 */

import {
  BUCKETS_MAX,
  type BucketEntry,
  STARTS,
  bucketNamed,
  isReservedEntry,
  reservedEntry,
} from "../membership/buckets.ts";
import type { View } from "../membership/membership.ts";
import { SOLE_SERVER } from "../membership/sole-server.ts";
import type { Millis, NodeId } from "../protocol/identifiers.ts";
import { type Generation, horizonOf } from "./horizon.ts";

export const FORGET_AFTER_MS: Millis = 30 * 86_400_000;
/** With less, a generation would be shorter than a round of gossip. */
export const FORGET_AFTER_MS_MIN: Millis = 30_000;
/** The buckets that can have settings in a cluster that forgets. The rest of the view's entries are reserved. */
export const BUCKETS_BESIDE_HORIZON_MAX = BUCKETS_MAX - 6;

const FORGET_AFTER = "$tabring-forget-after";
const PURGE = "$tabring-purge";
/** A policy is the only text in a bucket entry, so it carries the duration. */
const POLICY_PREFIX = "merge:";

/** How much running time passes before deleted data is forgotten; Infinity if the cluster does not forget. */
export function forgetAfterMsOf(view: Pick<View, "buckets"> | undefined): Millis {
  const policy = bucketNamed(view?.buckets ?? [], FORGET_AFTER)?.properties.policy;
  return Number(policy?.slice(POLICY_PREFIX.length)) || Infinity;
}

export function forgetAfterEntry({ buckets }: View, forgetAfterMs: Millis, setBy: NodeId): BucketEntry {
  const version = (bucketNamed(buckets, FORGET_AFTER)?.version ?? 0) + 1;
  const duration = forgetAfterMs > Number.MAX_SAFE_INTEGER ? "never" : String(Math.round(forgetAfterMs));
  return reservedEntry(FORGET_AFTER, version, setBy, `${POLICY_PREFIX}${duration}`);
}

/** The generation in which an operator last asked for a purge. The purge is done once the floor is above it. */
export function purgeOf(view: Pick<View, "buckets"> | undefined): Generation {
  return bucketNamed(view?.buckets ?? [], PURGE)?.version ?? 0;
}

/** The entries that ask the servers to raise the floor above `since` now. None if that has been asked already. */
export function purgeEntries(view: View | undefined, since: Generation, setBy: NodeId): BucketEntry[] {
  const begun = horizonOf(view)?.begun ?? 0;
  const isNew = purgeOf(view) < since && since <= begun && forgetAfterMsOf(view) < Infinity;
  return isNew ? [reservedEntry(PURGE, begun, setBy)] : [];
}

/**
 * The entry with which a server reports that it could not mark `count` records for the purge that was asked for in
 * `asked`. Its version is below the floor of that purge, so it asks for no further one. A count of 0 means that
 * the server has marked everything, but could not wipe its disk.
 */
export function unpurgedEntry(asked: Generation, count: number, server: NodeId): BucketEntry {
  return reservedEntry(PURGE, asked + 1, server, `${POLICY_PREFIX}${count}`);
}

/** What one of the servers has left in the last purge; undefined if none has left anything. */
export function unpurgedOf(view: Pick<View, "buckets"> | undefined): { server: NodeId; count: number } | undefined {
  const entry = bucketNamed(view?.buckets ?? [], PURGE);
  const count = Number(entry?.properties.policy.slice(POLICY_PREFIX.length));
  return entry !== undefined && count >= 0 ? { server: entry.setBy, count } : undefined;
}

/** The entries of a sole server and of restarts have no reserved place, so they count too. */
export function userBucketsIn(buckets: readonly BucketEntry[]): number {
  return buckets.filter(({ name }) => !isReservedEntry(name) || name === SOLE_SERVER || name === STARTS).length;
}
