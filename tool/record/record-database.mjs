/**
 * `node --import tsx tool/record/record-database.mjs TREE FILE`: records a tab's database as the checkout TREE writes
 * it, using an in-memory IndexedDB. The database has checkpointed data, pending journal entries, and a journal entry
 * with a separate payload. FILE receives every object store except `identity`, whose key cannot be exported.
 * `src/store/recorded-database.test.ts` opens the result.
 */

import "fake-indexeddb/auto";
import { randomBytes } from "node:crypto";
import { writeFileSync } from "node:fs";
import { resolve } from "node:path";
import { setTimeout as pause } from "node:timers/promises";
import { pathToFileURL } from "node:url";
import { openDB } from "idb";
import { writeBuckets, writeTables } from "./recorded-contents.mjs";

const [tree, file] = process.argv.slice(2);
if (tree === undefined || file === undefined) {
  console.error("usage: node --import tsx tool/record/record-database.mjs TREE FILE");
  process.exit(2);
}
const older = (path) => import(pathToFileURL(resolve(tree, "src", path)).href);
const { TabringStore } = await older("store.ts");
const { MemoryHub, MemoryTransport } = await older("driver/memory-transport.ts");
const { JOURNAL_LIMITS, Journal } = await older("driver/journal.ts");
const { IndexedDbStorage } = await older("browser/indexeddb-storage.ts");
const { pageClock: clock } = await older("browser/page-clock.ts");
const { defaultParameters } = await older("core/protocol/config.ts");

const [node, databaseName] = ["1".padStart(32, "0"), "recorded"];
const shared = { cluster: "recorded", clock, random: (bytes) => new Uint8Array(randomBytes(bytes)) };

async function open(limits) {
  const transport = new MemoryTransport(new MemoryHub(), { ...shared, self: node, secret: new Uint8Array(32) });
  const storage = new Journal(new IndexedDbStorage({ databaseName }), clock, limits);
  const store = new TabringStore({ ...shared, node, transport, storage, zone: "zone-1" });
  await store.open({ ...defaultParameters, partitions: 16 });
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
await store.close();

const lines = [];
for (const name of [...database.objectStoreNames].filter((each) => each !== "identity"))
  for (const key of await database.getAllKeys(name))
    lines.push(`${name}\t${JSON.stringify(key)}\t${Buffer.from(await database.get(name, key)).toString("base64")}\n`);
writeFileSync(file, `${lines.join("")}cursor\t${JSON.stringify(cursor)}\t\n`);
database.close();
