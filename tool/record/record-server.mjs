/**
 * `node --import tsx tool/record/record-server.mjs TREE FOLDER`: records a data folder as the server in the checkout
 * TREE writes it with `--keep`. The log has a compacted part and later entries, for both buckets and tables.
 * FOLDER.json receives the server's node id and invite. `e2e/node/recorded-folder.test.ts` opens the result.
 */

import { existsSync, rmSync, writeFileSync } from "node:fs";
import { join, resolve } from "node:path";
import { pathToFileURL } from "node:url";
import { writeBuckets, writeTables } from "./recorded-contents.mjs";

const [tree, dataFolder] = process.argv.slice(2);
if (tree === undefined || dataFolder === undefined || existsSync(dataFolder)) {
  console.error("usage: node --import tsx tool/record/record-server.mjs TREE FOLDER, where FOLDER does not exist yet");
  process.exit(2);
}
const { startServer } = await import(pathToFileURL(resolve(tree, "signaling/store-server.ts")).href);

let isCompacted = false;
const onNotice = (text) => (isCompacted ||= /compact/i.test(text));
const server = await startServer({ port: 0, host: "127.0.0.1", capacity: 1, dataFolder, onNotice });
const { store } = server;
await store.ready();
await writeBuckets(store);
const filler = store.bucket("filler");
while (!isCompacted) await filler.put("replaced", "x".repeat(4_000));
await filler.delete("replaced");
const cursor = await writeTables(store);
const { cluster, secret } = server.invite;
writeFileSync(
  `${dataFolder}.json`,
  `${JSON.stringify({ node: store.status.node, cluster, secret, cursor }, null, 2)}\n`,
);
await server.close();
// The server hides its data folder from git, but this folder will be committed.
rmSync(join(dataFolder, ".gitignore"));
