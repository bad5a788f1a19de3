/**
 * Keeps the Merkle forest and the log of recent writes in step with this node's records, so that anti-entropy
 * compares what is really on the disk (paper, section 4.7). Each store of a record also changes the sum of its
 * leaf, in the same transaction; the log gets the record once it is durable.
 *
 * Without a ring there are no partitions and no leaves: nothing is counted then.
 */

import type { StoredRecord, Write } from "../protocol/effect.ts";
import type { Key, Position } from "../protocol/identifiers.ts";
import { leafOf, partitionOfLeaf, recordDigest, subtractDigests } from "../repair/merkle-forest.ts";
import type { Digest, Leaf, MerkleForest } from "../repair/merkle-forest.ts";
import type { WriteLog } from "../repair/write-log.ts";

/** The digest of a record that has not been read yet. */
export const UNKNOWN_DIGEST: Digest = -1;

/** What is counted of a key; see `key-cache.ts`. */
interface Counted {
  readonly key: Key;
  readonly position: Position;
  readonly record: StoredRecord | undefined;
  readonly damaged: boolean;
  digest: Digest;
}

/** A store of a record that has begun. */
export interface LeafChange {
  /** Names the store in the forest; undefined without a ring. */
  readonly counted: number | undefined;
  /** Of the record that is stored; 0 if it is removed. */
  readonly digest: Digest;
  /** The change of the leaf's sum, to be stored with the record. */
  readonly writes: readonly Write[];
}

export class LeafSums {
  readonly #forest: MerkleForest;
  readonly #log: WriteLog;
  readonly #partitions: () => number | undefined;

  /** `partitions` says how many the ring has; undefined without a ring. */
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
    // The leaf's sum still has the digest from before the damage, which is not known here.
    if (leaf !== undefined && state.damaged) this.#forest.doubt(leaf);
    state.digest = actual;
  }

  /** The record has changed in memory, and its store begins now. */
  begin(state: Counted): LeafChange {
    const leaf = this.leafOf(state);
    const digest = digestOf(state);
    const delta = subtractDigests(digest, state.digest);
    state.digest = digest;
    if (leaf === undefined) return { counted: undefined, digest, writes: [] };
    const counted = this.#forest.begin(leaf);
    this.#forest.add(leaf, delta);
    return { counted, digest, writes: delta === 0 ? [] : [{ store: "leaves", leaf, change: "add", digest: delta }] };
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
    // The store may be on the disk all the same, and the log does not have it: readers of the log must know of
    // the gap.
    if (leaf !== undefined) this.#log.breakOff(partitionOfLeaf(leaf));
  }
}

function digestOf({ key, record }: Counted): Digest {
  return record === undefined ? 0 : recordDigest(key, record.set);
}
