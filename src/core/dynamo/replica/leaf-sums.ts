/**
 * Keeps the Merkle forest and the log of recent writes consistent with this node's records, so that anti-entropy
 * compares what is really on disk (paper, section 4.7). Each store of a record also updates the sum of its leaf in the
 * same transaction. The record is appended to the log once it is durable.
 *
 * Without a ring there are no partitions or leaves, so nothing is tracked.
 */

import { assert } from "../../../base/assert.ts";
import type { StoredRecord, Write } from "../protocol/effect.ts";
import type { Key, Position } from "../protocol/identifiers.ts";
import { leafOf, partitionOfLeaf, recordDigest, subtractDigests } from "../repair/merkle-forest.ts";
import type { Digest, Leaf, MerkleForest } from "../repair/merkle-forest.ts";
import type { WriteLog } from "../repair/write-log.ts";

/** The digest of a record that has not been read yet. */
export const UNKNOWN_DIGEST: Digest = -1;

/** The part of a key's state that the sums depend on; see `key-cache.ts`. */
interface Counted {
  readonly key: Key;
  readonly position: Position;
  readonly record: StoredRecord | undefined;
  readonly damaged: boolean;
  digest: Digest;
}

/** The effect of a record store that is in flight. */
export interface LeafChange {
  /** Identifies the store in the forest; undefined without a ring. */
  readonly counted: number | undefined;
  /** The digest of the record being stored; 0 if the record is being removed. */
  readonly digest: Digest;
  /** The change of the leaf's sum, and the write that stores it with the record. */
  readonly delta: Digest;
  readonly writes: readonly Write[];
}

export class LeafSums {
  readonly #forest: MerkleForest;
  readonly #log: WriteLog;
  readonly #partitions: () => number | undefined;

  /** `partitions` returns the number of partitions in the ring, or undefined without a ring. */
  constructor(forest: MerkleForest, log: WriteLog, partitions: () => number | undefined) {
    this.#forest = forest;
    this.#log = log;
    this.#partitions = partitions;
  }

  leafOf({ position }: Counted): Leaf | undefined {
    const partitions = this.#partitions();
    return partitions === undefined ? undefined : leafOf(position, partitions);
  }

  /** The record has been read from the disk. */
  onLoaded(state: Counted): void {
    const leaf = this.leafOf(state);
    const actual = digestOf(state);
    if (leaf !== undefined && state.digest !== UNKNOWN_DIGEST) this.#forest.recount(leaf, state.digest, actual);
    // The leaf's sum still includes the record's digest from before the corruption, which is unknown here.
    if (leaf !== undefined && state.damaged) this.#forest.doubt(leaf);
    state.digest = actual;
  }

  /** The record has changed in memory, and its store begins now. */
  begin(state: Counted): LeafChange {
    assert(state.digest !== UNKNOWN_DIGEST, "a leaf sum is updated without the previous digest");
    const leaf = this.leafOf(state);
    const digest = digestOf(state);
    const delta = subtractDigests(digest, state.digest);
    state.digest = digest;
    if (leaf === undefined) return { counted: undefined, digest, delta, writes: [] };
    const counted = this.#forest.begin(leaf);
    this.#forest.add(leaf, delta);
    return {
      counted,
      digest,
      delta,
      writes: delta === 0 ? [] : [{ store: "leaves", leaf, change: "add", digest: delta }],
    };
  }

  onStored(state: Counted, { counted, digest }: LeafChange): void {
    if (counted !== undefined) this.#forest.end(counted, "stored");
    const leaf = this.leafOf(state);
    const partitions = this.#partitions();
    if (leaf === undefined || partitions === undefined) return;
    if (digest === 0) this.#log.remove(partitionOfLeaf(leaf), state.key);
    else this.#log.append(partitionOfLeaf(leaf), partitions, state.key, digest);
  }

  onFailed(state: Counted, { counted }: LeafChange): void {
    if (counted !== undefined) this.#forest.end(counted, "failed");
    const leaf = this.leafOf(state);
    // The failed store may have reached the disk without being logged, so readers of the log must see a gap.
    if (leaf !== undefined) this.#log.breakOff(partitionOfLeaf(leaf));
  }
}

function digestOf({ key, record }: Counted): Digest {
  return record === undefined ? 0 : recordDigest(key, record.set);
}
