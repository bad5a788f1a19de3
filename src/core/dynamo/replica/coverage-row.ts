/**
 * The row that says which buckets keep history on this node, and from when each has no gaps. It has the form of a
 * record with one version, whose dot counts the run that wrote it.
 */

import { utf8Decode, utf8Encode } from "../../../base/bytes.ts";
import { crc32 } from "../../../base/crc32.ts";
import type { StoredRecord } from "../protocol/effect.ts";
import type { Actor, Millis, OperationId } from "../protocol/identifiers.ts";

/** Sorts before every address, because addresses begin with eight digits. */
export const COVERED_ADDRESS = "0";
const NOBODY = "0".repeat(48) as Actor;
const NO_OPERATION = "0".repeat(32) as OperationId;

export interface BucketCoverage {
  readonly bucket: string;
  readonly keepMs: Millis;
  readonly from: Millis;
}

export function coverageRow(incarnation: number, buckets: readonly BucketCoverage[]): StoredRecord {
  const dot = { actor: NOBODY, counter: incarnation };
  // JSON has no Infinity.
  const value = utf8Encode(JSON.stringify(buckets.map((each) => ({ ...each, keepMs: String(each.keepMs) }))));
  const sibling = { dots: [dot], operation: NO_OPERATION, at: 0, value, checksum: crc32(value) };
  return { set: { clock: [dot], siblings: [sibling] }, minted: undefined };
}

export function bucketsIn(row: StoredRecord): BucketCoverage[] {
  const value = row.set.siblings[0]!.value!;
  const buckets = JSON.parse(utf8Decode(value)!) as (Omit<BucketCoverage, "keepMs"> & { keepMs: string })[];
  return buckets.map((each) => ({ ...each, keepMs: Number(each.keepMs) }));
}

export const runOf = (row: StoredRecord): number | undefined => row.set.clock[0]?.counter;
