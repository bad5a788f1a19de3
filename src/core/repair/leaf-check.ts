/**
 * Checks the sum of a Merkle leaf after all its records were read. The scrub does this, and both sides of a
 * tree exchange.
 *
 * A damaged record counts as none. If a sound copy is in memory, it is stored again first. That store
 * disturbs the observation, so nothing is concluded and the present sum stays, which is right.
 */

import { keyOfRecord } from "../ring/address.ts";
import type { ScannedRecord } from "../protocol/effect.ts";
import type { Key } from "../protocol/identifiers.ts";
import { addDigests, recordDigest } from "./merkle-forest.ts";
import type { Digest, Leaf, MerkleForest, Observation } from "./merkle-forest.ts";

/** The leaf's records add up to `digest`, not to what was counted, so records in memory may differ from the disk's. */
export type LeafCorrected = (leaf: Leaf, digest: Digest) => void;

/** A record on the disk. Its digest is 0 if it is damaged. */
export interface ListedRecord {
  readonly key: Key;
  readonly digest: Digest;
}

/** The records that a scan has found, in its order. Undefined if one of them could not be read. */
export function listedRecords(entries: readonly ScannedRecord[]): ListedRecord[] | undefined {
  if (entries.some(({ record }) => record === "failed")) return undefined;
  return entries.map(({ address, record }) => {
    const key = keyOfRecord(address);
    return { key, digest: typeof record === "string" ? 0 : recordDigest(key, record.set) };
  });
}

/** Checks a leaf. `records` are all its records, and `observation` is open since before they were read. */
export function checkLeaf(
  forest: MerkleForest,
  leaf: Leaf,
  records: Iterable<ListedRecord>,
  observation: Observation,
  replica: { mendDamaged(key: Key): void },
  corrected: LeafCorrected,
): void {
  let sum: Digest = 0;
  for (const { key, digest } of records) {
    if (digest === 0) replica.mendDamaged(key);
    sum = addDigests(sum, digest);
  }
  if (forest.verify(leaf, sum, observation) === "wrong") corrected(leaf, sum);
}
