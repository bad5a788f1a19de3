/** For the inspector: reads the record and the hints of one key from a node's disk. */

import type { ReadRecord, StoredRecord } from "../../core/dynamo/protocol/effect.ts";
import { type Key, MEMBERS_MAX, type NodeId } from "../../core/dynamo/protocol/identifiers.ts";
import { hintAddress, parseHintAddress, positionOf, recordAddress } from "../../core/dynamo/ring/address.ts";
import type { Storage } from "./ports.ts";

const HINTS_READ_BYTES_MAX = 16 * 1_048_576;

/** The record and the hints that a node's local disk holds for one key. */
export interface DiskRecords {
  readonly record: StoredRecord | undefined;
  /** The record is corrupt: its checksum does not match. */
  readonly damaged: boolean;
  readonly hints: readonly { readonly target: NodeId; readonly record: StoredRecord }[];
}

export async function recordsOf(
  storage: Pick<Storage, "read" | "scan">,
  key: Key,
  decoded: (bytes: Uint8Array) => ReadRecord,
): Promise<DiskRecords> {
  const position = positionOf(key);
  const lowest = hintAddress(key, position, "" as NodeId);
  const [[bytes], page] = await Promise.all([
    storage.read([{ store: "records", key: recordAddress(key, position) }]),
    storage.scan("hints", {
      after: lowest,
      // Targets are hexadecimal, so "g" sorts after all of them.
      before: `${lowest}g`,
      countMax: MEMBERS_MAX,
      bytesMax: HINTS_READ_BYTES_MAX,
    }),
  ]);
  const read = bytes === undefined ? undefined : decoded(bytes);
  const hints = page.entries.flatMap(([address, hint]) => {
    const at = parseHintAddress(address);
    const record = at.key === key ? decoded(hint) : "failed";
    return typeof record === "string" ? [] : [{ target: at.target, record }];
  });
  return { record: typeof read === "string" ? undefined : read, damaged: read === "damaged", hints };
}
