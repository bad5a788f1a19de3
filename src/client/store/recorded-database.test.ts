/**
 * The current build on a database of schema 5, including its journal, as written by versions 3 to 6, and on the cache
 * and outbox of versions 4 to 6 (`tool/record/record-database.mjs`).
 */

import "fake-indexeddb/auto";
import { randomBytes } from "node:crypto";
import { readFileSync } from "node:fs";
import { deleteDB, openDB } from "idb";
import { expect, onTestFinished, test } from "vitest";
import { DeviceDatabase } from "../../host/browser/device-database.ts";
import { IndexedDbStorage, rowRange } from "../../host/browser/indexeddb-storage.ts";
import { lightId } from "../../host/browser/light-ids.ts";
import { pageClock as clock } from "../../host/browser/page-clock.ts";
import type { NodeId } from "../../core/dynamo/protocol/identifiers.ts";
import { JOURNAL_LIMITS, Journal } from "../../host/driver/journal.ts";
import { MemoryHub, MemoryTransport } from "../../host/driver/memory-transport.ts";
import { nodeId } from "../../testing/memory-cluster.ts";
import { NO_DISK } from "../open/light-parts.ts";
import {
  expectRecordedBuckets,
  expectRecordedTableKinds,
  expectRecordedTables,
  recordedPartitions,
  resumeWallClockAfter,
} from "../testing/recorded-contents.ts";
import { parseValue } from "../testing/recorded-values.ts";
import { TabringStore } from "./store.ts";
import type { StoreParts } from "./parts.ts";

const databaseName = "tabring/recorded/0";
const deviceName = "tabring/recorded/device";
const STORES_OF_SCHEMA_5 = ["records", "hints", "history", "leaves", "meta", "journal", "bodies", "identity"];

const bytesOf = (base64: string) => new Uint8Array(Buffer.from(base64, "base64"));

/**
 * Creates the databases without the current code, whose schemas may be newer, and sets the wall clock to shortly after
 * the recording. Returns the recorded cursor.
 */
async function createDatabases(version: number): Promise<string> {
  onTestFinished(async () => void (await Promise.all([deleteDB(databaseName), deleteDB(deviceName)])));
  const database = await openDB(databaseName, 5, {
    upgrade: (created) => STORES_OF_SCHEMA_5.forEach((name) => created.createObjectStore(name)),
  });
  const device = await openDB(deviceName, 1, { upgrade: (created) => void created.createObjectStore("values") });
  await database.put("identity", "recorded", "storeId");
  let cursor = "";
  const text = readFileSync(
    new URL(`../../../e2e/recordings/version-${version}-database.tsv`, import.meta.url),
    "utf8",
  );
  for (const line of text.trim().split("\n")) {
    const [store = "", key = "", bytes = "", json] = line.split("\t");
    const value: unknown = json === undefined ? bytesOf(bytes) : parseValue(json);
    if (store === "cursor") cursor = JSON.parse(key) as string;
    else if (store === "closedAt") resumeWallClockAfter(Number(key));
    else await (store === "values" ? device : database).put(store, value, JSON.parse(key) as IDBValidKey);
  }
  database.close();
  device.close();
  return cursor;
}

async function openNode(node: NodeId, hub: MemoryHub, parts: Pick<StoreParts, "storage" | "light" | "device">) {
  const shared = { cluster: "recorded", clock, random: (bytes: number) => new Uint8Array(randomBytes(bytes)) };
  const links = new MemoryTransport(hub, { ...shared, self: node, secret: new Uint8Array(32) });
  const transport = Object.assign(links, { setCut() {}, setServerCut() {}, seedState: "none" as const });
  const store = new TabringStore({ ...shared, ...parts, node, transport, zone: "zone-1" });
  onTestFinished(() => store.close());
  await store.open(undefined);
  return { store, links };
}

async function openOnDatabase(limits: typeof JOURNAL_LIMITS, hub = new MemoryHub()): Promise<TabringStore> {
  const storage = new Journal(new IndexedDbStorage({ databaseName }), clock, limits);
  const { store } = await openNode(nodeId(1), hub, { storage });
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
  return database.count("journal", rowRange(1, Infinity)).finally(() => database.close());
}

test.each([3, 4, 5, 6, 6.1])(
  "a database of version %s keeps its buckets and tables across a checkpoint",
  async (version) => {
    const cursor = await createDatabases(version);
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
    if (version >= 4) await expectRecordedTableKinds(first);
    await expect.poll(rowsInJournal, { timeout: 60_000 }).toBe(0);
    await first.close();

    const second = await openOnDatabase(JOURNAL_LIMITS);
    await expectAllBuckets(second);
    expect((await second.table("stock").get({ isbn: "emma" })).item).toMatchObject({ left: 1 });
    if (version >= 4) expect(await recordedPartitions(second)).toBe(2);
  },
);

test.each([4, 5, 6, 6.1])(
  "the cache and outbox of version %s are read offline, and the outbox drains",
  async (version) => {
    await createDatabases(version);
    const hub = new MemoryHub();
    const parts = { storage: NO_DISK, light: true, device: new DeviceDatabase("recorded") };
    const { store: light, links } = await openNode(lightId("3".repeat(32)), hub, parts);
    const expected = [
      { key: "added", value: "offline", conflict: false },
      { key: "cached", value: "online", conflict: false },
      { key: "edited", value: "online, then offline", conflict: false },
    ];
    let unspread = 0;
    onTestFinished(light.unspread.subscribe((writes) => (unspread = writes)));
    expect(await light.bucket("drafts").list()).toMatchObject(expected.map((entry) => ({ ...entry, local: true })));
    expect(unspread).toBe(3);

    const drafts = (await openOnDatabase(JOURNAL_LIMITS, hub)).bucket("drafts");
    expect((await drafts.list()).map(({ key }) => key)).toEqual(["cached", "deleted", "edited"]);
    links.connect(nodeId(1));
    await expect.poll(() => unspread, { timeout: 60_000 }).toBe(0);
    expect(await drafts.list()).toMatchObject(expected);
  },
);
