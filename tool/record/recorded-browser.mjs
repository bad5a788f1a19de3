/**
 * Runs an older build's `openStore` for pages on an in-memory IndexedDB, and leaves two guests with writes in every
 * state of the outbox. One has a login and closes its page. The other has a shared link, and its page is still open
 * when the databases are read, as after a crash. A guest in a second browser has receipts of acknowledged writes.
 * `e2e/node/recorded-browser.test.ts` verifies the result.
 */

import "fake-indexeddb/auto";
import { IDBFactory } from "fake-indexeddb";
import { PageSocket } from "../../e2e/support/page-socket.ts";
import { readDatabases } from "../../e2e/support/recorded-browser.ts";

let dropsReplies = false;
class LossySocket extends PageSocket {
  emit(event, ...rest) {
    return !(dropsReplies && event === "message") && super.emit(event, ...rest);
  }
}

/**
 * `library` has the older build's exports of `tabring`, `tabring/crdt` and `tabring/files`. Returns the grants, and the
 * text of the databases.
 */
export async function writeBrowser(server, library) {
  Object.assign(globalThis, { window: new EventTarget(), document: new EventTarget(), WebSocket: LossySocket });
  globalThis.navigator ??= {};
  const grants = {};
  for (const name of ["login", "link"]) {
    const { grant, page } = await writeGuest(name, server, library);
    grants[name] = grant;
    if (name === "login") await page.close();
  }
  return { grants, text: await readDatabases() };
}

/** Writes what the guest of `writeReceipts` will change, and returns its grant. */
export async function prepareReceipts(store, { add, counter, record }) {
  await store.setRole("later", { write: ["lists", "counts", "cards", "files"].map((bucket) => `later-${bucket}/`) });
  for (const key of ["deleted", "edited"]) await store.bucket("later-lists").put(key, ["bread"]);
  await store.bucket("later-counts", counter()).update("visits", add(10));
  await store.bucket("later-cards", record()).put("tent", { title: "Tent", column: "todo" });
  return (await store.grant({ role: "later", expiresMs: 86_400_000 })).grant;
}

/** Makes acknowledged writes in a new browser, and returns the text of its databases. Call `writeBrowser` first. */
export async function writeReceipts({ cluster, seeds }, grant, { openStore, add, counter, record, files }) {
  globalThis.indexedDB = new IDBFactory();
  const page = await openStore({ cluster, seeds, grant });
  await page.ready();
  const lists = page.bucket("later-lists");
  await lists.put("added", ["tea"]);
  await lists.update("edited", (items = []) => [...items, "tea"]);
  await lists.delete("deleted");
  await page.bucket("later-counts", counter()).update("visits", add(1));
  await page.bucket("later-cards", record()).update("tent", (card) => ({ ...card, column: "done" }));
  await files(page, "later-files").put("receipt", new Blob(["paid"]));
  for await (const count of page.unspread) if (count === 0) break;
  await page.close();
  return readDatabases();
}

/** The guest's role and buckets are named after it. */
async function writeGuest(name, { store, invite }, { openStore, add, counter, record, files }) {
  const lists = (at) => at.bucket(`${name}-lists`);
  const counts = (at) => at.bucket(`${name}-counts`, counter());
  const cards = (at) => at.bucket(`${name}-cards`, record());
  const write = ["lists", "counts", "cards", "files"].map((bucket) => `${name}-${bucket}/`);
  await store.setRole(name, { write: [...write, `${name}-locked/`] });
  const { grant } = await store.grant({ role: name, expiresMs: 86_400_000, ...(name === "login" && { user: "cyd" }) });
  const open = (seeds) => openStore({ cluster: invite.cluster, seeds, grant: name === "login" ? () => grant : grant });
  const cached = ["cached", "contested", "deleted", "edited"];
  for (const key of [...cached, "guessed", "guessed-create", "unconfirmed"]) await lists(store).put(key, ["bread"]);
  for (const key of ["unconfirmed", "unsent"]) await counts(store).update(key, add(10));
  await cards(store).put("tent", { title: "Tent", column: "todo" });

  let page = await open(invite.seeds);
  await page.ready();
  for (const key of cached) await lists(page).get(key);
  await cards(page).get("tent");
  await page.close();

  page = await open([]);
  for (const key of ["discarded", "retried"]) await page.bucket(`${name}-locked`).put(key, `to be ${key}`);
  await page.close();
  await store.setRole(name, { write });
  page = await open(invite.seeds);
  for await (const refused of page.refusedWrites) if (refused.length === 2) break;

  // The server stores these writes, but the page never learns that. Known keys are written without a read.
  for (const live of [lists(page).live("unconfirmed"), counts(page).live("unconfirmed")])
    await new Promise((resolve) => live.subscribe((value) => value !== undefined && resolve()));
  await lists(page).get("unconfirmed");
  dropsReplies = true;
  await Promise.all([counts(page).update("unconfirmed", add(1)), lists(page).put("unconfirmed", ["tea"])]);
  await page.close();
  dropsReplies = false;
  await lists(store).update("unconfirmed", (items) => [...items, "milk"]);

  page = await open([]);
  await lists(page).put("added", ["tea"]);
  await lists(page).delete("deleted");
  for (const key of ["contested", "edited", "guessed", "guessed-new"])
    for (const item of ["tea", "jam"]) await lists(page).update(key, (items = []) => [...items, item]);
  await lists(page).create("guessed-create", ["tea"]);
  await counts(page).update("unsent", add(1));
  await cards(page).update("tent", (card) => ({ ...card, column: "done" }));
  await files(page, `${name}-files`).put("receipt", new Blob(["paid"]));

  await lists(store).update("contested", (items) => [...items, "milk"]);
  await cards(store).update("tent", (card) => ({ ...card, title: "Large tent" }));
  return { grant, page };
}
