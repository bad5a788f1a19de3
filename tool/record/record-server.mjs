/**
 * `node --import tsx tool/record/record-server.mjs TREE FOLDER`: records a data folder as the server in the checkout
 * TREE writes it with `--keep`. The folder has buckets, tables, roles, revocations, table history, a stream, a user's
 * scopes and quota, a forgotten key, an erased user, and a reaction's receipts and pending changes. It is written as
 * `.tabring`, so 0.5.0 gives it the subfolder `.git`, and 0.6.0 encrypts its secret.
 *
 * - FOLDER.json receives the server's node id and invite, the grants, and the ids and times that a test needs.
 * - FOLDER-browser.tsv receives the databases of a browser with guests of that server.
 * - FOLDER-receipts.tsv receives those of a browser whose writes the server acknowledged after FOLDER was copied.
 *
 * `e2e/node/recorded-folder.test.ts` and `recorded-browser.test.ts` open the results.
 */

import { existsSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join, resolve } from "node:path";
import { pathToFileURL } from "node:url";
import { prepareReceipts, writeBrowser, writeReceipts } from "./recorded-browser.mjs";
import { copyFolder } from "./recorded-folder.mjs";
import { pathIn } from "./checkout-paths.mjs";
import {
  recordedReactions,
  writeAccess,
  writeBuckets,
  writeErasedUser,
  writeForgotten,
  writeHistory,
  writeStream,
  writeTableKinds,
  writeTables,
  writeUser,
} from "./recorded-contents.mjs";

const [tree, folder] = process.argv.slice(2);
if (tree === undefined || folder === undefined || existsSync(folder)) {
  console.error("usage: node --import tsx tool/record/record-server.mjs TREE FOLDER, where FOLDER does not exist yet");
  process.exit(2);
}
const older = (path) => import(pathToFileURL(resolve(tree, pathIn(tree, path))).href);
const { startServer } = await older("src/server/store-server.ts");
const { dynamodbConfig } = await older("src/dynamodb.ts");
const { openStore } = await older("src/node.ts");
const { reactions, writeChanges } = recordedReactions((await older("src/server/reactions/reaction.ts")).reaction);
const dataFolder = join(mkdtempSync(join(tmpdir(), "record-")), ".tabring");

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

const server = await start({ reactions });
const { store } = server;
const cursor = await writeTables(store);
await writeTableKinds(store, dynamodbConfig);
const grants = await writeAccess(store);
const moments = await writeHistory(store);
const stream = await writeStream(store, dynamodbConfig);
const user = await writeUser(server, openStore);
const erasedGrant = await writeErasedUser(server, openStore);
const pendingIds = await writeChanges(store);
const library = Object.assign({}, ...(await Promise.all(["src/index.ts", "src/crdt.ts", "src/files.ts"].map(older))));
const { grants: guests, text } = await writeBrowser(server, library);
writeFileSync(`${folder}-browser.tsv`, text);
guests.later = await prepareReceipts(store, library);
const { node } = store.status;
const { cluster, secret } = server.invite;
await server.close();

copyFolder(dataFolder, folder);

const later = await start();
writeFileSync(`${folder}-receipts.tsv`, await writeReceipts(later.invite, guests.later, library));
await later.close();
rmSync(dirname(dataFolder), { recursive: true });
const facts = { node, cluster, secret, cursor, grants, moments, stream, user, guests, erasedGrant, pendingIds };
writeFileSync(`${folder}.json`, `${JSON.stringify({ ...facts, closedAt: Date.now() }, null, 2)}\n`);
// The page that was left open would keep the process alive.
process.exit(0);
