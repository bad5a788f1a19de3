/**
 * Reads the replica of another tab of this browser, for a new tab that has no records yet. It writes nothing and takes
 * no lock. The other tab goes on writing, so the result may be stale or have gaps, like a cache.
 */

import { horizonOf } from "../../core/dynamo/horizon/horizon.ts";
import type { Key } from "../../core/dynamo/protocol/identifiers.ts";
import { positionOf, recordAddress } from "../../core/dynamo/ring/address.ts";
import { JournalIndex } from "../driver/journal-index.ts";
import { decodeRow } from "../driver/journal-row.ts";
import { META_KEY } from "../driver/node-disk.ts";
import { PACKING_LIMITS, PackedRecords } from "../driver/packed-records.ts";
import type { ReplicaView } from "../driver/ports.ts";
import { TombstoneFilter } from "../driver/tombstone-filter.ts";
import { decodeMeta } from "../wire/node-meta.ts";
import { IndexedDbStorage } from "./indexeddb-storage.ts";
import { clusterSlots, slotDatabaseName } from "./slots.ts";

/** Resolves with undefined if no other slot has a replica that a page may show. Never rejects. */
export async function openNeighbour(namespace: string, ownSlot: number): Promise<ReplicaView | undefined> {
  const slots = await clusterSlots().catch(() => undefined);
  const slot = slots?.get(namespace)?.find((each) => each !== ownSlot);
  if (slot === undefined) return undefined;
  const storage = new IndexedDbStorage({ databaseName: slotDatabaseName(namespace, slot), isReadOnly: true });
  // The database may be of another release, or be deleted meanwhile.
  const replica = await viewOf(storage).catch(() => undefined);
  if (replica === undefined) await storage.close();
  return replica;
}

async function viewOf(storage: IndexedDbStorage): Promise<ReplicaView | undefined> {
  await storage.open();
  // A checkpoint moves records from the journal into pages, so the journal is read before them.
  const [[meta], rows] = await Promise.all([
    storage.read([{ store: "meta", key: META_KEY }]),
    storage.readRows(1, Infinity),
  ]);
  const view = meta && decodeMeta(meta).view;
  // Where deletes are forgotten, only a node can tell whether its records are still valid.
  if (view === undefined || horizonOf(view) !== undefined) return undefined;
  const packed = new PackedRecords(storage, PACKING_LIMITS, () => undefined);
  const index = new JournalIndex(packed);
  await packed.open();
  for (const [number, head] of rows) for (const entry of decodeRow(number, head).entries) index.add(entry);
  return {
    listKeys: async (range) => ((await index.listKeys(range, new TombstoneFilter())) ?? []) as Key[],
    async recordsOf(keys) {
      const small = keys.map((key) => index.peek(key, Infinity));
      const others = keys.filter((_, i) => small[i] === undefined);
      const read = await index.read(
        others.map((key) => ({ store: "records", key: recordAddress(key, positionOf(key)) })),
      );
      let next = 0;
      return small.map((bytes) => bytes ?? read[next++]);
    },
    close: () => storage.close(),
  };
}
