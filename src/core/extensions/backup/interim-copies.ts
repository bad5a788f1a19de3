/**
 * Remembers the partitions in whose quorums this node has counted without holding them. That happens while no member
 * holds a partition, because its holders are dormant or removed. Its owners then acknowledge writes in their place.
 *
 * If such an owner then leaves the quorum, it can have acknowledged writes that no quorum member has, until it has
 * become a holder or has handed them over (`dynamo/transfer/partition-release.ts`). An export must not overlook these.
 *
 * Limits: the set is kept in memory, so an export can miss such a write between a restart and the hand-over.
 */

import { holds, memberOf } from "../../dynamo/membership/membership.ts";
import type { Environment } from "../../dynamo/protocol/environment.ts";
import type { Partition } from "../../dynamo/protocol/identifiers.ts";
import type { MerkleForest } from "../../dynamo/repair/merkle-forest.ts";

export class InterimCopies {
  readonly #env: Environment;
  readonly #forest: Pick<MerkleForest, "root">;
  readonly #partitions = new Set<Partition>();

  constructor(env: Environment, forest: Pick<MerkleForest, "root">) {
    this.#env = env;
    this.#forest = forest;
  }

  get memory(): unknown {
    return this.#partitions;
  }

  onRing(): void {
    const { ring, self } = this.#env;
    const own = ring && memberOf(ring.view, self);
    if (ring === undefined || own === undefined) return;
    for (const partition of ring.view.claims.keys())
      if (holds(own, partition)) this.#partitions.delete(partition);
      else if (ring.owns(self, partition) && this.#counts(partition)) this.#partitions.add(partition);
      else if (!this.isOutsideQuorum(partition)) this.#partitions.delete(partition);
  }

  onHandedOver(partition: Partition): void {
    if (!this.#counts(partition)) this.#partitions.delete(partition);
  }

  /** Whether this node has counted in the partition's quorums without holding it, has left them, and has records. */
  isOutsideQuorum(partition: Partition): boolean {
    return this.#partitions.has(partition) && !this.#counts(partition) && this.#forest.root(partition) !== 0;
  }

  #counts(partition: Partition): boolean {
    return this.#env.ring!.preferenceList(partition).counted.includes(this.#env.self);
  }
}
