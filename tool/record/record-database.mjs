/**
 * `node --import tsx tool/record/record-database.mjs TREE FILE`: records a tab's database as the checkout TREE writes
 * it, using an in-memory IndexedDB. The database has checkpointed data, pending journal entries, and a journal entry
 * with a separate payload. A light client of the same browser then fills the cache, and writes to the outbox while the
 * member is closed. FILE receives every object store of both databases except `identity`, whose key cannot be exported.
 * A line has the store, the key as JSON, and either the value's bytes in base64 or, in a fourth column, its JSON.
 * `src/client/store/recorded-database.test.ts` opens the result.
 */

import "fake-indexeddb/auto";
import { randomBytes } from "node:crypto";
import { writeFileSync } from "node:fs";
import { resolve } from "node:path";
import { setTimeout as pause } from "node:timers/promises";
import { pathToFileURL } from "node:url";
import { openDB } from "idb";
import { formatValue } from "../../src/client/testing/recorded-values.ts";
import { writeBuckets, writeTableKinds, writeTables } from "./recorded-contents.mjs";
import { pathIn } from "./checkout-paths.mjs";

const [tree, file] = process.argv.slice(2);
if (tree === undefined || file === undefined) {
  console.error("usage: node --import tsx tool/record/record-database.mjs TREE FILE");
  process.exit(2);
}
const older = (path) => import(pathToFileURL(resolve(tree, pathIn(tree, `src/${path}`))).href);
const { TabringStore } = await older("client/store/store.ts");
const { MemoryHub, MemoryTransport } = await older("host/driver/memory-transport.ts");
const { JOURNAL_LIMITS, Journal } = await older("host/driver/journal.ts");
const { IndexedDbStorage } = await older("host/browser/indexeddb-storage.ts");
const { pageClock: clock } = await older("host/browser/page-clock.ts");
const { defaultParameters } = await older("core/dynamo/protocol/config.ts");
const { DeviceDatabase } = await older("host/browser/device-database.ts");
const { lightId } = await older("host/browser/light-ids.ts");
const { NO_DISK } = await older("client/open/light-parts.ts");
const { dynamodbConfig } = await older("dynamodb.ts");

const [node, databaseName] = ["1".padStart(32, "0"), "recorded"];
const shared = { cluster: "recorded", clock, random: (bytes) => new Uint8Array(randomBytes(bytes)) };
const hub = new MemoryHub();
const transportOf = (self) => new MemoryTransport(hub, { ...shared, self, secret: new Uint8Array(32) });

async function open(limits) {
  const transport = transportOf(node);
  const storage = new Journal(new IndexedDbStorage({ databaseName }), clock, limits);
  const store = new TabringStore({ ...shared, node, transport, storage, zone: "zone-1" });
  // The only member is a quorum, so it can take the outbox by itself.
  await store.open({ ...defaultParameters, r: 1, w: 1, partitions: 16 });
  await store.ready();
  return store;
}

const folding = await open({ ...JOURNAL_LIMITS, foldAfterMs: 0 });
await folding.bucket("folded").put("kept", "from a fold");
await folding.bucket("folded").put("replaced", "from a fold");
await folding.bucket("folded").put("deleted", "from a fold");
const database = await openDB(databaseName);
// Wait for the checkpoint, which removes every journal entry except the sentinel.
while ((await database.count("journal")) > 1) await pause(100);
await folding.close();

const store = await open(JOURNAL_LIMITS);
await store.bucket("folded").update("replaced", () => "from the journal");
await store.bucket("folded").update("deleted", () => "from the journal");
await store.bucket("folded").delete("deleted");
await store.bucket("large").put("body", "x".repeat(JOURNAL_LIMITS.bodyFromBytes));
await writeBuckets(store);
const cursor = await writeTables(store);
await writeTableKinds(store, dynamodbConfig);
for (const key of ["cached", "edited", "deleted"]) await store.bucket("drafts").put(key, "online");

const [self, device] = [lightId("2".repeat(32)), new DeviceDatabase(shared.cluster)];
const transport = transportOf(self);
const light = new TabringStore({
  ...shared,
  node: self,
  transport,
  storage: NO_DISK,
  zone: "light",
  light: true,
  device,
});
await light.open(undefined);
transport.connect(node);
await light.ready();
const drafts = light.bucket("drafts");
for (const key of ["cached", "edited", "deleted"]) await drafts.get(key);
await store.close();
await drafts.update("edited", (text) => `${text}, then offline`);
await drafts.delete("deleted");
await drafts.put("added", "offline");
await light.close();

const base64 = (bytes) => Buffer.from(bytes).toString("base64");
const columnsOf = (value) => (value instanceof Uint8Array ? base64(value) : `\t${formatValue(value)}`);

const lines = [];
for (const each of [database, await openDB(`tabring/${shared.cluster}/device`)]) {
  for (const name of [...each.objectStoreNames].filter((other) => other !== "identity"))
    for (const key of await each.getAllKeys(name))
      lines.push(`${name}\t${JSON.stringify(key)}\t${columnsOf(await each.get(name, key))}\n`);
  each.close();
}
writeFileSync(file, `${lines.join("")}closedAt\t${Date.now()}\t\ncursor\t${JSON.stringify(cursor)}\t\n`);
// The page clock's MessageChannel would keep the process alive.
process.exit(0);
