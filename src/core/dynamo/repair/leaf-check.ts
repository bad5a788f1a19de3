/**
 * Verifies a Merkle leaf's sum after all its records have been read. Used by the scrub and by both sides of a tree
 * exchange.
 *
 * A corrupt record counts as absent. If an intact copy is in memory, that copy is first written back. The write
 * disturbs the observation, so the check is inconclusive and the current sum is kept, which is correct.
 */

import { keyOfRecord } from "../ring/address.ts";
import type { ScannedRecord } from "../protocol/effect.ts";
import type { Key } from "../protocol/identifiers.ts";
import { addDigests, recordDigest } from "./merkle-forest.ts";
import type { Digest, Leaf, MerkleForest, Observation } from "./merkle-forest.ts";

/** Called when a leaf's records sum to `digest` instead of the tracked sum, so cached records may differ from disk. */
export type LeafCorrected = (leaf: Leaf, digest: Digest) => void;

/** A record on disk. Its digest is 0 if it is corrupt. */
export interface ListedRecord {
  readonly key: Key;
  readonly digest: Digest;
}

/** The records found by a scan, in scan order. Undefined if any of them could not be read. */
export function listedRecords(entries: readonly ScannedRecord[]): ListedRecord[] | undefined {
  if (entries.some(({ record }) => record === "failed")) return undefined;
  return entries.map(({ address, record }) => {
    const key = keyOfRecord(address);
    return { key, digest: typeof record === "string" ? 0 : recordDigest(key, record.set) };
  });
}

/** Checks a leaf. `records` must be all of its records, and `observation` must have started before they were read. */
export function checkLeaf(
  forest: MerkleForest,
  leaf: Leaf,
  records: Iterable<ListedRecord>,
  observation: Observation,
  replica: { repairCorrupt(key: Key): void },
  corrected: LeafCorrected,
): void {
  let sum: Digest = 0;
  for (const { key, digest } of records) {
    if (digest === 0) replica.repairCorrupt(key);
    sum = addDigests(sum, digest);
  }
  if (forest.verify(leaf, sum, observation) === "wrong") corrected(leaf, sum);
}
