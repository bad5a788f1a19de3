/** Keys that are too large for one entry of an archive, or of which an export may have read only a part. */

import type { Key } from "../../../core/dynamo/protocol/identifiers.ts";
import { recordDigest } from "../../../core/dynamo/repair/merkle-forest.ts";
import { mayBePart } from "../../../core/dynamo/replica/oversized.ts";
import type { ArchiveRecord } from "../../../host/wire/archive.ts";
import { mergedByKey } from "./bulk-work.ts";

/** An archive marks a part by its size alone, so it needs no new format. */
export const partialKeysIn = (records: readonly ArchiveRecord[]): Key[] =>
  records.filter(({ set }) => mayBePart(set)).map(({ key }) => key);

/**
 * The entries for what several replicas returned. A large key keeps one entry for each distinct reply, because their
 * merge could exceed a chunk, look like a part although it is whole, or shrink until it no longer looks like a part.
 */
export function entriesOf(replies: readonly ArchiveRecord[]): ArchiveRecord[] {
  const merged = mergedByKey(replies);
  const large = new Set(partialKeysIn([...replies, ...merged]));
  const distinct = new Map(
    replies.filter(({ key }) => large.has(key)).map((reply) => [recordDigest(reply.key, reply.set), reply]),
  );
  return [...merged.filter(({ key }) => !large.has(key)), ...distinct.values()];
}
