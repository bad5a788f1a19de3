/**
 * The current build on a database of schema 5, including its journal, as written by version 3
 * (`tool/record/record-database.mjs`).
 */

import "fake-indexeddb/auto";
import { randomBytes } from "node:crypto";
import { readFileSync } from "node:fs";
import { deleteDB, openDB } from "idb";
import { expect, onTestFinished, test } from "vitest";
import { IndexedDbStorage, rowRange } from "../browser/indexeddb-storage.ts";
import { pageClock as clock } from "../browser/page-clock.ts";
import { JOURNAL_LIMITS, Journal } from "../driver/journal.ts";
import { MemoryHub, MemoryTransport } from "../driver/memory-transport.ts";
import { STORAGE_ROW } from "../driver/ports.ts";
import { nodeId } from "../memory-cluster.ts";
import { expectRecordedBuckets, expectRecordedTables } from "../testing/recorded-contents.ts";
import { TabringStore } from "../store.ts";

const databaseName = "tabring/recorded/0";
const STORES_OF_SCHEMA_5 = ["records", "hints", "history", "leaves", "meta", "journal", "bodies", "identity"];

/** Creates the database without the current code, whose schema may be newer. Returns the recorded cursor. */
async function createDatabase(): Promise<string> {
  const database = await openDB(databaseName, 5, {
    upgrade: (created) => STORES_OF_SCHEMA_5.forEach((name) => created.createObjectStore(name)),
  });
  await database.put("identity", "recorded", "storeId");
  let cursor = "";
  const text = readFileSync(new URL("../sim/older-builds/version-3-database.tsv", import.meta.url), "utf8");
  for (const line of text.trim().split("\n")) {
    const [store = "", key = "", bytes = ""] = line.split("\t");
    if (store === "cursor") cursor = JSON.parse(key) as string;
    else await database.put(store, new Uint8Array(Buffer.from(bytes, "base64")), JSON.parse(key) as string | number);
  }
  database.close();
  return cursor;
}

async function openOnDatabase(limits: typeof JOURNAL_LIMITS): Promise<TabringStore> {
  const node = nodeId(1);
  const shared = { cluster: "recorded", clock, random: (bytes: number) => new Uint8Array(randomBytes(bytes)) };
  const links = new MemoryTransport(new MemoryHub(), { ...shared, self: node, secret: new Uint8Array(32) });
  const transport = Object.assign(links, { setCut() {}, setServerCut() {}, seedState: "none" as const });
  const storage = new Journal(new IndexedDbStorage({ databaseName }), clock, limits);
  const store = new TabringStore({ ...shared, node, transport, storage, zone: "zone-1" });
  onTestFinished(() => store.close());
  await store.open(undefined);
  await store.ready();
  return store;
}

async function expectAllBuckets(store: TabringStore): Promise<void> {
  await expectRecordedBuckets(store);
  expect(await store.bucket("folded").list()).toMatchObject([
    { key: "kept", value: "from a fold", conflict: false },
    { key: "replaced", value: "from the journal", conflict: false },
  ]);
  expect((await store.bucket("large").get("body")).value).toBe("x".repeat(16_384));
}

async function rowsInJournal(): Promise<number> {
  const database = await openDB(databaseName);
  return database.count("journal", rowRange(STORAGE_ROW + 1, Infinity)).finally(() => database.close());
}

test("a database of version 3 keeps its buckets and tables, before and after a checkpoint", async () => {
  onTestFinished(() => deleteDB(databaseName));
  const cursor = await createDatabase();
  expect(await rowsInJournal()).toBeGreaterThan(5);
  // Simulate pages that close at successively later points while the key index is being built.
  for (const pages of [0, 1]) {
    const storage = new IndexedDbStorage({ databaseName });
    await storage.open();
    if (pages > 0) await storage.listKeys({ from: "", before: "~", reverse: false, countMax: 1 });
    storage.abandon();
  }
  const first = await openOnDatabase({ ...JOURNAL_LIMITS, foldAfterMs: 0 });
  await expectAllBuckets(first);
  await expectRecordedTables(first, cursor);
  await expect.poll(rowsInJournal, { timeout: 60_000 }).toBe(0);
  await first.close();

  const second = await openOnDatabase(JOURNAL_LIMITS);
  await expectAllBuckets(second);
  expect((await second.table("stock").get({ isbn: "emma" })).item).toMatchObject({ left: 1 });
});
