/**
 * What a node's stored state needs after its log has lost acknowledged writes.
 *
 * Records need nothing: an old version is replaced when it is merged with a newer one, and a node never reuses an actor
 * after a restart (`src/core/replica/mint.ts`). What has to go is every claim that the disk is complete.
 */

import { crc32 } from "../../src/base/crc32.ts";
import { TabringError } from "../../src/base/errors.ts";
import { COVERED_ADDRESS } from "../../src/core/backup/history-ledger.ts";
import type { NodeMeta } from "../../src/core/protocol/effect.ts";
import type { Key } from "../../src/core/protocol/identifiers.ts";
import { type Digest, type Leaf, addDigests, leafOf, recordDigest } from "../../src/core/repair/merkle-forest.ts";
import { keyOfRecord, parseHintAddress, parseHistoryAddress } from "../../src/core/ring/address.ts";
import { positionOf, recordAddress } from "../../src/core/ring/address.ts";
import { DISK_PREFIX } from "../../src/core/tables/table-disk.ts";
import { LeafJournal } from "../../src/driver/leaf-journal.ts";
import { type MemoryDisk, MemoryStorage } from "../../src/driver/memory-storage.ts";
import { META_KEY } from "../../src/driver/node-disk.ts";
import type { StorageWrite } from "../../src/driver/ports.ts";
import { decodeMeta, decodeRecord, encodeMeta } from "../../src/wire/record.ts";
import { decodeTableRow, encodeTableRow } from "../../src/wire/table-row.ts";
import type { WriteCheck } from "./log-salvage.ts";

const TABLE_STATE_KEY = `${DISK_PREFIX}state`;
const TABLE_KEY = /^table\/\d+\/[a-z-]+(\/\d+)?$/;

/** The node's values have a checksum of their own (`src/wire/record.ts`), and an address begins with its key's hash. */
export const checkWrite: WriteCheck = ({ store, key, value }) => {
  const isAddressOf = (name: Key) => key.startsWith(recordAddress(name, positionOf(name)));
  if (store === "meta" && key !== META_KEY && !TABLE_KEY.test(key)) return "unsound";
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
export function nodeStateOf(disk: MemoryDisk): NodeMeta | undefined {
  const bytes = disk.stores.meta.get(META_KEY);
  return bytes && unlessCorrupt(() => decodeMeta(bytes));
}

/** `mayHaveTables`: whether the lost writes may have included rows of tables. */
export function writesAfterLoss(disk: MemoryDisk, mayHaveTables: boolean): StorageWrite[] {
  const state = nodeStateOf(disk);
  return [
    // With its positions in the logs of its peers, the node would not ask for the lost writes again.
    { store: "meta", key: META_KEY, value: state === undefined ? null : encodeMeta(withoutPositions(state)) },
    // Without this row the history counts as complete only from now on, so `rewind` does not rely on it.
    { store: "history", key: COVERED_ADDRESS, value: null },
    ...disk.stores.leaves.keys().map((key): StorageWrite => ({ store: "leaves", key, value: null })),
    ...(state?.view === undefined ? [] : [leafSums(disk, state.view.parameters.partitions)]),
    ...(mayHaveTables ? [doubtfulTables(disk)] : []),
  ];
}

function withoutPositions({ caughtUp: _, ...state }: NodeMeta): NodeMeta {
  return state;
}

/** The stored sums may include lost records. Anti-entropy would then find the trees equal and repair nothing. */
function leafSums(disk: MemoryDisk, partitions: number): StorageWrite {
  const sums = new Map<Leaf, Digest>();
  for (const address of disk.stores.records.keys()) {
    const record = unlessCorrupt(() => decodeRecord(disk.stores.records.get(address)!));
    if (record === undefined) continue;
    const leaf = leafOf(address, partitions);
    sums.set(leaf, addDigests(sums.get(leaf) ?? 0, recordDigest(keyOfRecord(address), record.set)));
  }
  return new LeafJournal(new MemoryStorage()).row([...sums].map(([leaf, digest]) => ({ leaf, change: "set", digest })));
}

/**
 * The node may have lost votes and entries that it promised, so it must neither vote nor lead. Its rows stay, because a
 * recovery may have no better copy. If the state itself is lost, an empty row stands in for it: the tables take that
 * for a damaged disk, whereas no row at all would mean that they never existed.
 */
function doubtfulTables(disk: MemoryDisk): StorageWrite {
  const row = disk.stores.meta.get(TABLE_STATE_KEY);
  const text = row && decodeTableRow(row);
  const doubtful = text === undefined ? "{}" : JSON.stringify({ ...(JSON.parse(text) as object), isDoubtful: true });
  return { store: "meta", key: TABLE_STATE_KEY, value: encodeTableRow(doubtful) };
}

function unlessCorrupt<Value>(decode: () => Value): Value | undefined {
  try {
    return decode();
  } catch (error) {
    if (error instanceof TabringError && error.code === "damaged") return undefined;
    throw error;
  }
}
