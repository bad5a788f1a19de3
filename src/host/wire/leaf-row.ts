/**
 * The on-disk encoding of changes to Merkle leaf sums: `(leaf set digest)*`, with a checksum like a record's. Each
 * transaction that changes records writes one row. From time to time these rows are merged into checkpoints, which set
 * the sums of a range of leaves.
 */

import { type Digest, type Leaf, LEAVES_MAX } from "../../core/dynamo/repair/merkle-forest.ts";
import { type PlainField, list } from "./fields.ts";
import { readBoolean, readUint, writeBoolean, writeUint } from "./primitives.ts";
import { decodeGuarded, encodeGuarded } from "./record.ts";
import { digest } from "./values.ts";

export interface LeafChange {
  readonly leaf: Leaf;
  readonly change: "add" | "set";
  readonly digest: Digest;
}

/** Hand-written because that is faster than `struct`, and opening a large store reads over 100,000 of these. */
const leafChange: PlainField<LeafChange> = {
  write(encoder, change) {
    writeUint(encoder, change.leaf);
    writeBoolean(encoder, change.change === "set");
    digest.write(encoder, change.digest);
  },
  read: (decoder) => ({
    leaf: readUint(decoder, "a leaf", 0, LEAVES_MAX - 1),
    change: readBoolean(decoder, "whether a sum is set") ? "set" : "add",
    digest: digest.read(decoder),
  }),
};
const leafChanges = list("changes of leaves", LEAVES_MAX, 3, leafChange);

/** Encodes `changes`, in order, into a new buffer. */
export function encodeLeafRow(changes: readonly LeafChange[]): Uint8Array {
  return encodeGuarded(changes, leafChanges);
}

/** @throws MalformedMessageError with the code "damaged" for any invalid input. */
export function decodeLeafRow(bytes: Uint8Array): readonly LeafChange[] {
  return decodeGuarded(bytes, "row of leaf sums", leafChanges);
}
