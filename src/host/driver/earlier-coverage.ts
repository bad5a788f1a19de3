/**
 * Reads the coverage row of releases up to 0.6.0, which does not name its buckets. The row's only version has no value.
 * Its time applies to all buckets, and its operation id is a hash of their names. Nothing is written for the
 * conversion: the node replaces the row at each start anyway.
 */

import { toHex, utf8Encode } from "../../base/bytes.ts";
import { md5Of } from "../../base/md5.ts";
import { spellingsOf } from "../../base/spellings.ts";
import type { Config } from "../../core/dynamo/protocol/config.ts";
import type { StoredRecord } from "../../core/dynamo/protocol/effect.ts";
import type { OperationId } from "../../core/dynamo/protocol/identifiers.ts";
import { coverageRow, runOf } from "../../core/dynamo/replica/coverage-row.ts";

export const namesItsBuckets = (row: StoredRecord): boolean => Boolean(row.set.siblings[0]?.value);

export const hashOfNames = (buckets: readonly string[]): OperationId =>
  toHex(md5Of(utf8Encode(JSON.stringify(buckets.flatMap(spellingsOf).sort())))) as OperationId;

/** The hash cannot be reversed, so an earlier row covers the buckets of `history` if it was written for just those. */
export function currentCoverage(row: StoredRecord, history: Config["history"]): StoredRecord {
  if (namesItsBuckets(row)) return row;
  const [version] = row.set.siblings;
  const covered = version?.operation === hashOfNames(Object.keys(history)) ? Object.entries(history) : [];
  const buckets = covered.map(([bucket, { keepMs }]) => ({ bucket, keepMs, from: version!.at }));
  return coverageRow(runOf(row) ?? 0, buckets);
}
