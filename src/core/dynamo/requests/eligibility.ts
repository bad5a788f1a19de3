/**
 * Decides whether this node may store records of a key, serve reads of it, and coordinate requests for it. While
 * ownership changes, former owners and new owners may each do only some of these.
 */

import type { ClusterMerge } from "../membership/cluster-merge.ts";
import type { LocalMembership } from "../membership/local-membership.ts";
import type { Environment } from "../protocol/environment.ts";
import type { Key, Partition } from "../protocol/identifiers.ts";
import type { PartitionRelease } from "../transfer/partition-release.ts";
import type { ForwardedRequest } from "./forwarded-request.ts";

type Membership = Pick<LocalMembership, "unopened">;
type Release = Pick<PartitionRelease, "isClosing">;
type Merge = Pick<ClusterMerge, "isApart">;

/** A fenced node may have missed deletes that the cluster has forgotten, so it serves nothing until it has checked. */
interface Fence {
  readonly isFenced: boolean;
}

export class Eligibility {
  readonly #env: Environment;
  readonly #membership: Membership;
  readonly #release: Release;
  readonly #merge: Merge;
  readonly #fence: Fence;

  constructor(env: Environment, membership: Membership, release: Release, merge: Merge, fence: Fence) {
    this.#env = env;
    this.#membership = membership;
    this.#release = release;
    this.#merge = merge;
    this.#fence = fence;
  }

  /** See `Environment.mayStore`. */
  mayStore(key: Key): boolean {
    const { ring, self } = this.#env;
    if (ring === undefined || this.#release.isClosing(ring.partitionOf(key))) return false;
    if (this.#fence.isFenced) return false;
    const list = ring.listOf(key);
    return list.owners.includes(self) || list.counted.includes(self);
  }

  /** See `Environment.mayAnswer`. */
  mayAnswer(key: Key): boolean {
    const { ring } = this.#env;
    return ring !== undefined && this.answersFor(ring.partitionOf(key));
  }

  answersFor(partition: Partition): boolean {
    const { ring, self } = this.#env;
    if (ring?.preferenceList(partition).counted.includes(self) !== true || this.#merge.isApart(partition)) return false;
    if (this.#fence.isFenced) return false;
    return !this.#release.isClosing(partition) && !this.#membership.unopened.has(partition);
  }

  /** Whether this node can coordinate the request as a quorum member rather than as a fallback. */
  mayCoordinate({ kind, key }: ForwardedRequest): boolean {
    const { ring, self } = this.#env;
    if (ring?.listOf(key).counted.includes(self) !== true || !this.mayStore(key)) return false;
    return kind === "put" || this.mayAnswer(key);
  }
}
