/**
 * `node --import tsx tool/record/record-data.mjs TREE FILE`: records the data of an older build. TREE is a checkout of
 * that build with its packages installed. The build writes siblings, a tombstone and hints in a cluster of four nodes,
 * and tables of every kind. FILE receives the contents of the disks, and an archive.
 * `src/client/store/recorded-data.test.ts` opens the result.
 */

import { randomBytes } from "node:crypto";
import { writeFileSync } from "node:fs";
import { resolve } from "node:path";
import { pathToFileURL } from "node:url";
import { writeTableKinds, writeTables } from "./recorded-contents.mjs";
import { pathIn } from "./checkout-paths.mjs";

const [tree, file] = process.argv.slice(2);
if (tree === undefined || file === undefined) {
  console.error("usage: node --import tsx tool/record/record-data.mjs TREE FILE");
  process.exit(2);
}
const older = (path) => import(pathToFileURL(resolve(tree, pathIn(tree, `src/${path}`))).href);
const { TabringStore } = await older("client/store/store.ts");
const { MemoryHub, MemoryTransport } = await older("host/driver/memory-transport.ts");
const { MemoryDisk, MemoryStorage, STORE_NAMES } = await older("host/driver/memory-storage.ts");
const { LeapingClock } = await older("host/driver/leaping-clock.ts");
const { defaultParameters } = await older("core/dynamo/protocol/config.ts");
const { nodeId } = await older("testing/memory-cluster.ts");
const { dynamodbConfig } = await older("dynamodb.ts");

const [clock, hub, stores] = [new LeapingClock(), new MemoryHub(), []];
const disks = [1, 2, 3, 4].map(() => new MemoryDisk());
const shared = { cluster: "recorded", clock, random: (bytes) => new Uint8Array(randomBytes(bytes)) };
for (const [i, disk] of disks.entries()) {
  const node = nodeId(i + 1);
  const transport = new MemoryTransport(hub, { ...shared, self: node, secret: new Uint8Array(32) });
  stores.push(
    new TabringStore({ ...shared, node, transport, storage: new MemoryStorage({ disk }), zone: `zone-${i + 1}` }),
  );
  await stores[i].open(i === 0 ? { ...defaultParameters, partitions: 16 } : undefined);
  transport.connect(nodeId(1));
  await clock.pass(20_000);
}

const [store] = stores;
const put = (key, text) => clock.during(store.put(`notes/${key}`, new TextEncoder().encode(JSON.stringify(text))));
await clock.during(store.setBucket("sessions", { policy: "last-write-wins" }));
await put("cafe\u0301", "open");
await put("both", "tea");
await put("both", "coffee");
await clock.during(store.delete("notes/gone", { context: (await put("gone", "soon")).context }));
const cursor = await clock.during(writeTables(store));
await clock.during(writeTableKinds(store, dynamodbConfig));
await clock.pass(30_000);
await stores[3].close();
for (const key of ["hinted/1", "hinted/2"]) await put(key, "late");

const pieces = [];
const exportAll = async () => {
  for await (const bytes of store.export()) pieces.push(bytes);
};
await clock.during(exportAll());
await Promise.all(stores.map((each) => each.close()));

const rows = [];
for (const [i, disk] of disks.entries()) {
  const storage = new MemoryStorage({ disk });
  await storage.open();
  for (const name of STORE_NAMES) {
    const { entries, done } = await storage.scan(name, { after: "", before: "\uffff", countMax: 1_000, bytesMax: 1e6 });
    if (!done) throw new Error(`The store ${name} of node ${i + 1} is too large to record.`);
    for (const [key, bytes] of entries)
      rows.push(`${i + 1}\t${name}\t${key}\t${Buffer.from(bytes).toString("base64")}\n`);
  }
}
rows.push(`0\tcursor\t${cursor}\t\n`);
rows.push(`0\tarchive\t\t${Buffer.concat(pieces).toString("base64")}\n`);
writeFileSync(file, rows.join(""));
