/**
 * Adjusts a node's stored state after its disk has lost acknowledged writes.
 *
 * Records need no adjustment: an old version is superseded when it is merged with a newer one, and a node never reuses
 * an actor after a restart (`src/core/dynamo/replica/mint.ts`). But all metadata that claims that the disk is complete
 * must be removed.
 */

import { crc32 } from "../../base/crc32.ts";
import { TabringError } from "../../base/errors.ts";
import { COVERED_ADDRESS } from "../../core/dynamo/replica/history-ledger.ts";
import type { NodeMeta } from "../../core/dynamo/protocol/effect.ts";
import type { Key } from "../../core/dynamo/protocol/identifiers.ts";
import { type Digest, type Leaf, addDigests, leafOf, recordDigest } from "../../core/dynamo/repair/merkle-forest.ts";
import { keyOfRecord, parseHintAddress, parseHistoryAddress } from "../../core/dynamo/ring/address.ts";
import { positionOf, recordAddress } from "../../core/dynamo/ring/address.ts";
import { DISK_PREFIX } from "../../core/tables/raft/table-disk.ts";
import { LeafJournal } from "../../host/driver/leaf-journal.ts";
import { MemoryStorage } from "../../host/driver/memory-storage.ts";
import { ACCESS_KEY, META_KEY } from "../../host/driver/node-disk.ts";
import type { StorageWrite } from "../../host/driver/ports.ts";
import { decodeMeta, encodeMeta } from "../../host/wire/node-meta.ts";
import { decodeRecord } from "../../host/wire/record.ts";
import { decodeTableRow, encodeTableRow } from "../../host/driver/table-row.ts";
import { SECRETS_KEY } from "../node/secret-change.ts";
import { type Readable, pagesOf } from "./database.ts";

/** Verifies a write without the checksum that the disk keeps for it. */
export type WriteCheck = (write: StorageWrite) => "sound" | "unsound" | "unverifiable";

const TABLE_KEY = /^table\/\d+\/[a-z-]+(\/\d+)?$/;

/**
 * Each stored value has its own checksum (`src/host/wire/record.ts`), and each address begins with the hash of its key.
 */
export const checkWrite: WriteCheck = ({ store, key, value }) => {
  const isAddressOf = (name: Key) => key.startsWith(recordAddress(name, positionOf(name)));
  if (store === "meta" && ![META_KEY, ACCESS_KEY, SECRETS_KEY].includes(key) && !TABLE_KEY.test(key)) return "unsound";
  if (store === "leaves" && !/^(row|stretch) \d+$/.test(key)) return "unsound";
  if (store !== "meta" && store !== "leaves" && !(store === "history" && key === COVERED_ADDRESS)) {
    const parse = { records: keyOfRecord, hints: hintKey, history: historyKey }[store];
    if (!/^[0-9a-f]{8}/.test(key) || !isAddressOf(parse(key))) return "unsound";
  }
  if (value === null) return "unverifiable";
  const view = new DataView(value.buffer, value.byteOffset, value.length);
  return value.length > 5 && view.getUint32(1, true) === crc32(value, 0, 5) ? "sound" : "unsound";
};

const hintKey = (address: string): Key => parseHintAddress(address).key;
const historyKey = (address: string): Key => parseHistoryAddress(address).key;

/** The node's own state; undefined if it is missing or corrupt. */
export async function nodeStateOf(disk: Readable): Promise<NodeMeta | undefined> {
  const [bytes] = await disk.read([{ store: "meta", key: META_KEY }]);
  return bytes && unlessCorrupt(() => decodeMeta(bytes));
}

/** Returns the writes that adjust the state. Set `mayHaveTables` if the lost writes may have included table data. */
export async function writesAfterLoss(disk: Readable, mayHaveTables: boolean): Promise<StorageWrite[]> {
  const state = await nodeStateOf(disk);
  const leaves: StorageWrite[] = [];
  for await (const page of pagesOf(disk, "leaves"))
    for (const [key] of page) leaves.push({ store: "leaves", key, value: null });
  const tables = mayHaveTables ? await stateKeys(disk) : [];
  return [
    // If the node kept its positions in its peers' logs, it would not request the lost writes again.
    { store: "meta", key: META_KEY, value: state === undefined ? null : encodeMeta(withoutPositions(state)) },
    // Without this marker, the history counts as complete only from now on, so `rewind` does not rely on older history.
    { store: "history", key: COVERED_ADDRESS, value: null },
    ...leaves,
    ...(state?.view === undefined ? [] : [await leafSums(disk, state.view.parameters.partitions)]),
    ...(await Promise.all(tables.map((key) => markTablesUntrusted(disk, key)))),
  ];
}

function withoutPositions({ caughtUp: _, ...state }: NodeMeta): NodeMeta {
  return state;
}

/** Recomputes the Merkle leaf sums. Sums that include lost records would hide the loss from anti-entropy. */
async function leafSums(disk: Readable, partitions: number): Promise<StorageWrite> {
  const sums = new Map<Leaf, Digest>();
  for await (const page of pagesOf(disk, "records"))
    for (const [address, bytes] of page) {
      const record = unlessCorrupt(() => decodeRecord(bytes));
      if (record === undefined) continue;
      const leaf = leafOf(address, partitions);
      sums.set(leaf, addDigests(sums.get(leaf) ?? 0, recordDigest(keyOfRecord(address), record.set)));
    }
  return new LeafJournal(new MemoryStorage()).row([...sums].map(([leaf, digest]) => ({ leaf, change: "set", digest })));
}

/** The state rows of group 0 and of each partition that has any row on this disk. */
async function stateKeys(disk: Readable): Promise<string[]> {
  const prefixes = new Set<string>([DISK_PREFIX]);
  for await (const page of pagesOf(disk, "meta", "table/", "table0"))
    for (const [key] of page) prefixes.add(/^table\/\d+\//.exec(key)?.[0] ?? DISK_PREFIX);
  return [...prefixes].map((prefix) => `${prefix}state`);
}

/**
 * Marks the table replica as untrusted. The node may have lost votes and log entries that it acknowledged, so it must
 * neither vote nor lead. Its data is kept, because a recovery may find no better copy. If the state row itself is lost,
 * an empty row is written: the tables treat an empty row as a corrupt disk, whereas a missing row would mean that they
 * never existed.
 */
async function markTablesUntrusted(disk: Readable, key: string): Promise<StorageWrite> {
  const [row] = await disk.read([{ store: "meta", key }]);
  const text = row && decodeTableRow(row);
  const untrusted = text === undefined ? "{}" : JSON.stringify({ ...(JSON.parse(text) as object), isDoubtful: true });
  return { store: "meta", key, value: encodeTableRow(untrusted) };
}

export function unlessCorrupt<Value>(decode: () => Value): Value | undefined {
  try {
    return decode();
  } catch (error) {
    if (error instanceof TabringError && error.code === "damaged") return undefined;
    throw error;
  }
}
