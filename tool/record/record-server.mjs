/**
 * `node --import tsx tool/record/record-server.mjs TREE FOLDER`: records a data folder as the server in the checkout
 * TREE writes it with `--keep`. The folder has buckets, tables, roles, revocations, table history, a stream, a user's
 * scopes and quota, and a forgotten key. FOLDER.json receives the server's node id and invite, the grants, and the
 * times that a test needs. FOLDER-browser.tsv receives the databases of a browser with guests of that server.
 * `e2e/node/recorded-folder.test.ts` and `recorded-browser.test.ts` open the results.
 */

import { existsSync, rmSync, truncateSync, writeFileSync } from "node:fs";
import { join, resolve } from "node:path";
import { pathToFileURL } from "node:url";
import { writeBrowser } from "./recorded-browser.mjs";
import {
  writeAccess,
  writeBuckets,
  writeForgotten,
  writeHistory,
  writeStream,
  writeTableKinds,
  writeTables,
  writeUser,
} from "./recorded-contents.mjs";

const [tree, dataFolder] = process.argv.slice(2);
if (tree === undefined || dataFolder === undefined || existsSync(dataFolder)) {
  console.error("usage: node --import tsx tool/record/record-server.mjs TREE FOLDER, where FOLDER does not exist yet");
  process.exit(2);
}
const older = (path) => import(pathToFileURL(resolve(tree, path)).href);
const { startServer } = await older("signaling/store-server.ts");
const { dynamodbConfig } = await older("src/dynamodb.ts");

async function start(options) {
  const started = await startServer({ port: 0, host: "127.0.0.1", capacity: 1, dataFolder, ...options });
  await started.store.ready();
  return started;
}

const first = await start({ forgetAfterMs: 7 * 86_400_000 });
await writeForgotten(first.store);
await writeBuckets(first.store);
await first.store.bucket("filler").put("replaced", "soon");
await first.store.bucket("filler").delete("replaced");
await first.close();

const server = await start();
const { store } = server;
const cursor = await writeTables(store);
await writeTableKinds(store, dynamodbConfig);
const grants = await writeAccess(store);
const moments = await writeHistory(store);
const stream = await writeStream(store, dynamodbConfig);
const user = await writeUser(server, (await older("src/node/index.ts")).openStore);
const library = Object.assign({}, ...(await Promise.all(["src/index.ts", "src/crdt.ts", "src/files.ts"].map(older))));
const { grants: guests, text } = await writeBrowser(server, library);
writeFileSync(`${dataFolder}-browser.tsv`, text);
const { node } = store.status;
const { cluster, secret } = server.invite;
await server.close();
const facts = { node, cluster, secret, cursor, grants, moments, stream, user, guests, closedAt: Date.now() };
writeFileSync(`${dataFolder}.json`, `${JSON.stringify(facts, null, 2)}\n`);
// The server hides its data folder from git, but this folder will be committed.
rmSync(join(dataFolder, ".gitignore"));
// The rest of this file is reserved disk space, which the next start takes again.
truncateSync(join(dataFolder, "tabring.db.end"), 64);
// The page that was left open would keep the process alive.
process.exit(0);
