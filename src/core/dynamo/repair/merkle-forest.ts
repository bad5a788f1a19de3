/**
 * Merkle trees over this node's records, one per non-empty partition (paper, section 4.7). Each leaf covers an equal
 * part of the ring, so its records are adjacent on disk. Two replicas compare their roots and descend only where
 * the digests differ, so finding a few differing keys among millions takes a few small messages.
 *
 * A tree node's digest is the sum, modulo 2^52, of the digests of all records below it. A write therefore changes one
 * number per level, and a restart only has to read the leaves. Unlike the paper's hash of hashes, sums are not
 * resistant to forged records, but members are trusted anyway. Two different trees collide with probability 2^-52.
 *
 * Limits: 585 numbers per non-empty partition; a few concurrent observations.
 */

import { assert } from "../../../base/assert.ts";
import { HASH52_END, hash52 } from "../../../base/hash52.ts";
import type { DvvSet } from "../replica/dvvset.ts";
import { pointOf } from "../ring/address.ts";
import { type Key, PARTITIONS_MAX, type Partition } from "../protocol/identifiers.ts";

/** 0 if there are no records. */
export type Digest = number;
/** The index of a leaf among all leaves of the ring. */
export type Leaf = number;

export const FANOUT = 8;
/**
 * The level of the leaves. Nodes are named by level and index: level 0 has the roots, whose index is the
 * partition, and node i has the children 8i to 8i + 7.
 */
export const DEPTH = 3;
export const LEAVES_PER_PARTITION = FANOUT ** DEPTH;
export const LEAVES_MAX = PARTITIONS_MAX * LEAVES_PER_PARTITION;

/** The number of nodes on each level. Precomputed, because exponentiation would dominate the cost of an update. */
const WIDTHS = [1, FANOUT, FANOUT ** 2, FANOUT ** 3] as const;
/** Where each level starts in the array of a tree. */
const OFFSETS = [0, 1, 1 + FANOUT, 1 + FANOUT + FANOUT ** 2] as const;
const NUMBERS = 1 + FANOUT + FANOUT ** 2 + FANOUT ** 3;

export function addDigests(a: Digest, b: Digest): Digest {
  const sum = a + b;
  return sum >= HASH52_END ? sum - HASH52_END : sum;
}

export function subtractDigests(a: Digest, b: Digest): Digest {
  return a >= b ? a - b : a - b + HASH52_END;
}

/**
 * Two records of one key have equal digests exactly when `dvvset.ts` considers them equal. The digest covers their dots
 * and operation ids, which identify the values. Never 0.
 */
export function recordDigest(key: Key, set: DvvSet): Digest {
  let text: string = key;
  for (const { actor, counter } of set.clock) text += `\n${actor}${counter}`;
  for (const { dots, operation } of set.siblings) {
    text += `\n${operation}`;
    for (const { actor, counter } of dots) text += ` ${actor}${counter}`;
  }
  return hash52(text) || 1;
}

/** The leaf of a position on a ring with `partitions` partitions. */
export function leafOf(position: string, partitions: number): Leaf {
  return Math.floor(pointOf(position) * partitions * LEAVES_PER_PARTITION);
}

export function partitionOfLeaf(leaf: Leaf): Partition {
  return Math.floor(leaf / LEAVES_PER_PARTITION);
}

/** Records which leaves change while a reader is scanning them from disk. */
export interface Observation {
  readonly disturbed: Set<Leaf>;
}

export class MerkleForest {
  readonly #trees = new Map<Partition, Float64Array>();
  /** Writes in flight, oldest first. */
  readonly #stores = new Map<number, Leaf>();
  #begun = 0;
  #total: Digest = 0;
  /** The number of writes in flight in each leaf. */
  readonly #pending = new Map<Leaf, number>();
  /** For each partition, how often since startup the sums included something that turned out not to be on disk. */
  readonly #failures = new Map<Partition, number>();
  readonly #doubtful = new Set<Leaf>();
  readonly #observations = new Set<Observation>();

  /** The total number of trees, writes in flight, suspect leaves and observations. */
  get size(): number {
    return this.#trees.size + this.#stores.size + this.#doubtful.size + this.#observations.size;
  }

  get memory(): unknown {
    const leaves = [...this.#trees.keys()].sort((a, b) => a - b).flatMap((partition) => this.leavesOf(partition));
    return {
      leaves,
      stores: [...this.#stores.values()],
      failures: this.#failures,
      doubtful: this.#doubtful,
      observations: this.#observations,
    };
  }

  digest(level: number, index: number): Digest {
    const partition = Math.floor(index / WIDTHS[level]!);
    return this.#trees.get(partition)?.[place(level, index, partition)] ?? 0;
  }

  /** The sum of all roots. */
  get total(): Digest {
    return this.#total;
  }

  root(partition: Partition): Digest {
    return this.digest(0, partition);
  }

  /** The sums of `count` equal parts of the ring. `count` is a power of two up to LEAVES_PER_PARTITION. */
  sums(count: number, partitions: number): Digest[] {
    const level = WIDTHS.findIndex((width) => width * partitions >= count);
    const nodes = WIDTHS[level]! * partitions;
    const sums = Array<Digest>(count).fill(0);
    for (let index = 0; index < nodes; index++) {
      const part = Math.floor((index * count) / nodes);
      sums[part] = addDigests(sums[part]!, this.digest(level, index));
    }
    return sums;
  }

  /** The digests of a node's children, in order. Undefined for a child that is not settled. */
  children(level: number, index: number): (Digest | undefined)[] {
    return Array.from({ length: FANOUT }, (_, i) => {
      const child = index * FANOUT + i;
      return this.isSettled(level + 1, child) ? this.digest(level + 1, child) : undefined;
    });
  }

  /** Whether the node's digest is durable: no leaf below it has a write in flight or is suspect. */
  isSettled(level: number, index: number): boolean {
    const width = FANOUT ** (DEPTH - level);
    for (const leaf of this.#pending.keys()) if (Math.floor(leaf / width) === index) return false;
    for (const leaf of this.#doubtful) if (Math.floor(leaf / width) === index) return false;
    return true;
  }

  /** The leaves of a partition whose digest is not 0, in order. */
  leavesOf(partition: Partition): { readonly leaf: Leaf; readonly digest: Digest }[] {
    const tree = this.#trees.get(partition);
    if (tree === undefined) return [];
    const leaves: { leaf: Leaf; digest: Digest }[] = [];
    for (let i = 0; i < LEAVES_PER_PARTITION; i++) {
      const digest = tree[OFFSETS[DEPTH] + i]!;
      if (digest !== 0) leaves.push({ leaf: partition * LEAVES_PER_PARTITION + i, digest });
    }
    return leaves;
  }

  /** A record of the leaf was added, removed or changed. `delta` is its new digest minus the old one. */
  add(leaf: Leaf, delta: Digest): void {
    if (delta === 0) return;
    this.#total = addDigests(this.#total, delta);
    const partition = partitionOfLeaf(leaf);
    let tree = this.#trees.get(partition);
    if (tree === undefined) {
      tree = new Float64Array(NUMBERS);
      this.#trees.set(partition, tree);
    }
    let index = leaf;
    for (let level = DEPTH; level >= 0; level--) {
      const at = place(level, index, partition);
      tree[at] = addDigests(tree[at]!, delta);
      index = Math.floor(index / FANOUT);
    }
    if (tree[0] === 0 && tree.every((digest) => digest === 0)) this.#trees.delete(partition);
  }

  /** Replaces the digest of a leaf. */
  set(leaf: Leaf, digest: Digest): void {
    this.add(leaf, subtractDigests(digest, this.digest(DEPTH, leaf)));
  }

  /** Called when a write of a record in this leaf starts. Returns the write's number, to pass to `end`. */
  begin(leaf: Leaf): number {
    this.#stores.set(++this.#begun, leaf);
    this.#pending.set(leaf, (this.#pending.get(leaf) ?? 0) + 1);
    for (const { disturbed } of this.#observations) disturbed.add(leaf);
    return this.#begun;
  }

  /** Called when the write is durable, or has failed and may be partly on disk. */
  end(store: number, outcome: "stored" | "failed"): void {
    const leaf = this.#stores.get(store);
    if (leaf === undefined) return;
    this.#stores.delete(store);
    const left = this.#pending.get(leaf)! - 1;
    if (left > 0) this.#pending.set(leaf, left);
    else this.#pending.delete(leaf);
    assert(this.#pending.size <= this.#stores.size, "a leaf is pending without a write in flight");
    if (outcome === "stored") return;
    this.#fail(leaf);
    this.doubt(leaf);
  }

  /** Corrects the sum when a record that was reread differs from the one that was counted. */
  recount(leaf: Leaf, counted: Digest, actual: Digest): void {
    if (counted === actual) return;
    this.add(leaf, subtractDigests(actual, counted));
    this.#fail(leaf);
  }

  #fail(leaf: Leaf): void {
    const partition = partitionOfLeaf(leaf);
    this.#failures.set(partition, this.failuresIn(partition) + 1);
  }

  /** The number of the most recently started write. */
  get begun(): number {
    return this.#begun;
  }

  /** Whether this write and all earlier ones have finished. */
  settledUpTo(store: number): boolean {
    for (const oldest of this.#stores.keys()) return oldest > store;
    return true;
  }

  /**
   * A counter that increases whenever the partition's sums included something that was not on disk. Any conclusion
   * drawn from its earlier digests is then invalid.
   */
  failuresIn(partition: Partition): number {
    return this.#failures.get(partition) ?? 0;
  }

  /**
   * Marks a leaf as suspect ("in doubt"): its sum in memory may differ from the records on disk, or from the sum that
   * is stored in each record's transaction. This happens after a failed write, or when the disk has lost data.
   */
  doubt(leaf: Leaf): void {
    this.#doubtful.delete(leaf);
    this.#doubtful.add(leaf);
  }

  /** The leaf that has been suspect the longest, skipping leaves with a write in flight. */
  get doubtful(): Leaf | undefined {
    for (const leaf of this.#doubtful) if (!this.#pending.has(leaf)) return leaf;
    return undefined;
  }

  /** Whether any leaf of the partition is suspect. */
  isDoubtful(partition: Partition): boolean {
    for (const leaf of this.#doubtful) if (partitionOfLeaf(leaf) === partition) return true;
    return false;
  }

  get doubts(): number {
    return this.#doubtful.size;
  }

  /** Starts recording which leaves change. Call this before reading the disk, and `close` afterwards. */
  observe(): Observation {
    const observation = { disturbed: new Set(this.#pending.keys()) };
    this.#observations.add(observation);
    return observation;
  }

  close(observation: Observation): void {
    this.#observations.delete(observation);
  }

  /**
   * Verifies a leaf after all its records have been read. `actual` is the sum of their digests.
   *
   *   right      The sum matches, and the leaf was not suspect.
   *   wrong      The sum in memory has been corrected. The caller must correct the stored sum.
   *   disturbed  A write to the leaf overlapped the read, so the result is inconclusive.
   */
  verify(leaf: Leaf, actual: Digest, observation: Observation): "right" | "wrong" | "disturbed" {
    if (observation.disturbed.has(leaf)) return "disturbed";
    const counted = this.digest(DEPTH, leaf);
    const right = counted === actual && !this.#doubtful.has(leaf);
    this.#doubtful.delete(leaf);
    if (right) return "right";
    this.recount(leaf, counted, actual);
    return "wrong";
  }
}

function place(level: number, index: number, partition: Partition): number {
  return OFFSETS[level]! + index - partition * WIDTHS[level]!;
}
