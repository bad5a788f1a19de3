/**
 * Fills a stopped server's data folder in bulk, which is many times faster than requests. It copies the records of one
 * key and one file, which a client has written, to other names, and updates the Merkle sums.
 */

import { join } from "node:path";
import { pathToFileURL } from "node:url";
import type * as DataFolder from "../../src/server/storage/data-folder.ts";
import type { Key } from "../../src/core/dynamo/protocol/identifiers.ts";
import {
  type Digest,
  type Leaf,
  addDigests,
  leafOf,
  recordDigest,
} from "../../src/core/dynamo/repair/merkle-forest.ts";
import { keyOfRecord, positionOf, recordAddress } from "../../src/core/dynamo/ring/address.ts";
import { defaultParameters } from "../../src/core/dynamo/protocol/config.ts";
import { LeafJournal } from "../../src/host/driver/leaf-journal.ts";
import type { StorageWrite } from "../../src/host/driver/ports.ts";
import { decodeRecord } from "../../src/host/wire/record.ts";
import { pathIn } from "../../tool/record/checkout-paths.mjs";

const COMMIT_BYTES = 8 * 1_048_576;
const EVERYTHING = { after: "", before: "\uffff", countMax: 10_000, bytesMax: 1e9 };

export const keyName = (index: number): string => `items/key-${index}`;
export const fileName = (index: number): string => `file-${index}`;

/** Adds the keys and files from number 1 on. The checkout's own package writes them, in its own format. */
export async function fill(checkout: string, dataFolder: string, keys: number, files: number): Promise<void> {
  const module = pathToFileURL(join(checkout, pathIn(checkout, "dist/src/server/storage/data-folder.js"))).href;
  const { openDataFolder } = (await import(module)) as typeof DataFolder;
  const { storage } = await openDataFolder({ dataFolder, dataBytesMax: Number.MAX_SAFE_INTEGER });
  try {
    const sums = new Map<Leaf, Digest>();
    const copies: (StorageWrite & { value: Uint8Array })[] = [];
    for (const [address, value] of (await storage.scan("records", EVERYTHING)).entries) {
      const [original, { set }] = [keyOfRecord(address), decodeRecord(value)];
      const [nameOf, count] = original === keyName(0) ? [keyName, keys] : [fileName, files];
      for (let i = 1; i < count; i++) {
        const key = original.replace(nameOf(0), nameOf(i)) as Key;
        const leaf = leafOf(positionOf(key), defaultParameters.partitions);
        sums.set(leaf, addDigests(sums.get(leaf) ?? 0, recordDigest(key, set)));
        copies.push({ store: "records", key: recordAddress(key, positionOf(key)), value });
      }
    }
    copies.sort((a, b) => (a.key < b.key ? -1 : 1));
    for (let from = 0, to = 0; from < copies.length; from = to) {
      for (let bytes = 0; to < copies.length && bytes < COMMIT_BYTES; to++) bytes += copies[to]!.value.length;
      await storage.commit(copies.slice(from, to), "strict");
    }
    const journal = new LeafJournal(storage, 1);
    await journal.load();
    await storage.commit([journal.row([...sums].map(([leaf, digest]) => ({ leaf, change: "add", digest })))], "strict");
    journal.checkpointIfDue();
    await journal.idle();
  } finally {
    await storage.close();
  }
}
