/**
 * `node --import tsx tool/record/record-pages.mjs TREE NAME [--alone]`: records whole browsers as `openStore` of the
 * checkout TREE leaves them, with the nodes' identities. NAME.json receives the invite and the member's node id.
 *
 * - With `--alone`, NAME-member.tsv receives a browser whose only tab has created its cluster.
 * - Otherwise NAME receives the folder of a keeping server, and NAME-member.tsv and NAME-light.tsv receive a member and
 *   a light client of that server. Each has made further writes while the server was stopped.
 *
 * `e2e/node/recorded-pages.test.ts` opens the results.
 */

import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join, resolve } from "node:path";
import { pathToFileURL } from "node:url";
import { pageGlobals, readDatabases } from "../../e2e/support/recorded-browser.ts";
import { pathIn } from "./checkout-paths.mjs";
import { copyFolder } from "./recorded-folder.mjs";

const [tree, name, flag] = process.argv.slice(2);
if (tree === undefined || name === undefined) {
  console.error("usage: node --import tsx tool/record/record-pages.mjs TREE NAME [--alone]");
  process.exit(2);
}
const older = (path) => import(pathToFileURL(resolve(tree, pathIn(tree, path))).href);
const { openStore, newCluster } = await older("src/index.ts");

async function recordAlone() {
  Object.assign(globalThis, pageGlobals());
  const invite = { ...newCluster(), seeds: [] };
  const store = await openStore({ ...invite, found: true });
  await store.ready();
  const put = (key, text) => store.put(`notes/${key}`, new TextEncoder().encode(JSON.stringify(text)));
  await store.setBucket("sessions", { policy: "last-write-wins" });
  await put("cafe\u0301", "open");
  await put("both", "tea");
  await put("both", "coffee");
  await store.delete("notes/gone", { context: (await put("gone", "soon")).context });
  const { node } = store.status;
  await store.close();
  writeFileSync(`${name}-member.tsv`, await readDatabases());
  return { ...invite, member: node };
}

async function recordWithServer() {
  const { startServer } = await older("src/server/store-server.ts");
  const dataFolder = join(mkdtempSync(join(tmpdir(), "record-")), ".tabring");
  const server = await startServer({ port: 0, host: "127.0.0.1", keep: true, dataFolder });
  await server.store.ready();
  const { cluster, secret, seeds } = server.invite;
  const browsers = { member: { options: {} }, light: { options: { light: true, cache: true } } };
  for (const [role, browser] of Object.entries(browsers)) {
    Object.assign(globalThis, (browser.globals = pageGlobals()));
    const page = await openStore({ cluster, secret, seeds, ...browser.options });
    await page.ready();
    for (const key of ["cached", "deleted", "edited"]) await page.bucket(role).put(key, "online");
    while (page.status.partitionsJoining > 0) await new Promise((resolve) => page.on("status", resolve));
    browser.node = page.status.node;
    await page.close();
  }
  const { node } = server.store.status;
  await server.close();
  copyFolder(dataFolder, name);
  rmSync(dirname(dataFolder), { recursive: true });

  for (const [role, { globals, options }] of Object.entries(browsers)) {
    Object.assign(globalThis, globals);
    const page = await openStore({ cluster, secret, seeds, ...options });
    await page.bucket(role).update("edited", (text) => `${text}, then offline`);
    await page.bucket(role).delete("deleted");
    await page.bucket(role).put("added", "offline");
    await page.close();
    writeFileSync(`${name}-${role}.tsv`, await readDatabases());
  }
  return { cluster, secret, node, member: browsers.member.node };
}

const facts = await (flag === "--alone" ? recordAlone() : recordWithServer());
writeFileSync(`${name}.json`, `${JSON.stringify({ ...facts, closedAt: Date.now() }, null, 2)}\n`);
// The page clock's MessageChannel would keep the process alive.
process.exit(0);
