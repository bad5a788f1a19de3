/** Works out by how much a guest's put would change the bytes that its person stores. */

import { utf8Decode } from "../../../base/bytes.ts";
import { composed } from "../../../base/spellings.ts";
import type { Key } from "../../dynamo/protocol/identifiers.ts";
import type { ClientWrite } from "../../dynamo/protocol/message.ts";
import type { DvvSet, Sibling } from "../../dynamo/replica/dvvset.ts";
import { earlierMint, mint } from "../../dynamo/replica/mint.ts";
import { authorOf, chargesOf, historyChargesOf, newKeyBytes } from "./charges.ts";
import { filesOfUpload } from "./file-parts.ts";
import { personIn } from "../../dynamo/protocol/person.ts";

/** What a file's manifest, and the name and hash of each chunk, need at most. */
const FILE_BYTES = { manifest: 1_024, chunk: 64 };

export interface Growth {
  /** Negative if the put frees space. */
  readonly bytes: number;
  /** The room that must be free for the put to be admitted. If it is 0 or less, the put passes at any usage. */
  readonly needed: number;
  /** Whether the put shrinks the key's values, and costs its writer more only because others had written them. */
  readonly isTakeover?: boolean;
}

/** `write` has its policy and a verified context. `histories` names the buckets whose replaced records are kept. */
export function growthOf(key: Key, write: ClientWrite, before: DvvSet, histories: readonly string[]): Growth {
  // Neither a retry nor a put that only replicates a version adds anything.
  if (write.siblingsMax === 0 || earlierMint(before, write) !== undefined) return { bytes: 0, needed: 0 };
  const person = personIn(write.actor!)!;
  const after = mint(before, write, write.actor!, 0).set;
  const isKept = histories.some((bucket) => composed(key).startsWith(`${composed(bucket)}/`));
  const kept = isKept ? (historyChargesOf(key, before).get(person) ?? 0) : 0;
  const bytes = (chargesOf(key, after).get(person) ?? 0) - (chargesOf(key, before).get(person) ?? 0) + kept;
  const addsWitnesses = after.clock.length > before.clock.length + 1;
  // A tombstone can cost more than the value, for example if the value is another person's.
  if (write.value === null && valuesIn(after) < valuesIn(before) && !addsWitnesses) return { bytes, needed: 0 };
  const isNewUpload = write.value !== null && valuesIn(before) === 0 && filesOfUpload(key).length > 0;
  const shrinks = (isCounted: (sibling: Sibling) => boolean) =>
    valueBytes(after.siblings.filter(isCounted)) < valueBytes(before.siblings.filter(isCounted));
  const isTakeover = shrinks(() => true) && shrinks((sibling) => authorOf(sibling) !== person);
  return { bytes, needed: bytes + (isNewUpload ? announcedBytes(key, write.value) : 0), isTakeover };
}

const valueBytes = (siblings: readonly Sibling[]) => siblings.reduce((sum, { value }) => sum + (value?.length ?? 0), 0);
const valuesIn = ({ siblings }: DvvSet): number => siblings.filter(({ value }) => value !== null).length;

/**
 * An upload starts with a record that states the file's size (`client/files/formats.ts`), so a file that cannot fit is
 * refused before its first chunk. This is a courtesy: a sealed or false record reads as 0, and the chunks are checked
 * anyway.
 */
function announcedBytes(key: Key, record: Uint8Array): number {
  const [, size, chunkBytes] = /"size":(\d{1,15}),"chunkBytes":([1-9]\d{0,15})/.exec(utf8Decode(record) ?? "") ?? [];
  if (size === undefined) return 0;
  const chunks = Math.ceil(Number(size) / Number(chunkBytes));
  return Number(size) + chunks * newKeyBytes(key, FILE_BYTES.chunk) + newKeyBytes(key, FILE_BYTES.manifest);
}
