/**
 * A reserved entry of the view tells devices that a keeping server has restarted. A server cannot always tell that its
 * disk is an older copy, so after every restart the devices check that it has their writes
 * (`client/offline/receipts.ts`).
 */

import { BUCKETS_BESIDE_HORIZON_MAX, userBucketsIn } from "../horizon/settings.ts";
import type { Config } from "../protocol/config.ts";
import type { Millis, NodeId } from "../protocol/identifiers.ts";
import { BUCKET_VERSION_MAX, type BucketEntry, STARTS, bucketNamed, reservedEntry } from "./buckets.ts";
import type { View } from "./membership.ts";

/** A policy is the only text in a bucket entry. */
const POLICY_PREFIX = "merge:";
const SECONDS_MAX = 2 ** 32 - 2 ** 24;

/** A start is numbered by its wall-clock time in seconds, so that a restored server does not reuse a number. */
export interface Starts {
  /** The latest restart, the latest one from a known backup, and the latest rollback. Each is 0 if there was none. */
  readonly latest: number;
  readonly restored: number;
  readonly rolledBack: number;
}

export const latestStartOf = (view: Pick<View, "buckets"> | undefined): number =>
  bucketNamed(view?.buckets ?? [], STARTS)?.version ?? 0;

export function startsOf(view: View | undefined): Starts {
  const text = bucketNamed(view?.buckets ?? [], STARTS)?.properties.policy.slice(POLICY_PREFIX.length);
  const [restored = 0, rolledBack = 0] = text?.split("-").map(Number) ?? [];
  return { latest: latestStartOf(view), restored, rolledBack };
}

/** What keeps a server from announcing its restart, if anything. */
export function restartObstacle(
  view: View,
  {
    writesProtocol = Infinity,
    startsFrom,
  }: { readonly writesProtocol?: number | undefined } & Pick<Config, "startsFrom">,
): "protocol" | "buckets" | undefined {
  // Builds before protocol 5 would list the entry as a bucket. Only a known restore is worth that.
  if (writesProtocol < 5 && startsFrom === undefined) return "protocol";
  // A view has room for only so many entries, and a merge would drop the settings of the last buckets.
  return latestStartOf(view) === 0 && userBucketsIn(view.buckets) >= BUCKETS_BESIDE_HORIZON_MAX ? "buckets" : undefined;
}

/** The entries that announce the restart of a keeping server. */
export function restartEntries(view: View, config: Config, self: NodeId, wall: Millis): BucketEntry[] {
  if (restartObstacle(view, config) !== undefined) return [];
  const before = startsOf(view);
  const seconds = Math.min(SECONDS_MAX, Math.floor(wall / 1_000));
  const latest = Math.min(BUCKET_VERSION_MAX, Math.max(before.latest + 1, seconds));
  const restored = config.startsFrom === "backup" ? latest : before.restored;
  const rolledBack = config.startsFrom === "rollback" ? latest : before.rolledBack;
  return [reservedEntry(STARTS, latest, self, `${POLICY_PREFIX}${restored}-${rolledBack}`)];
}
