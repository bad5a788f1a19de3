/** Restores a snapshot as in docs/restoring.md, with guests in three browsers. */

import { existsSync } from "node:fs";
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type Page, expect, test } from "@playwright/test";
import { saveSnapshot } from "../../src/server/storage/snapshot.ts";
import { startServer } from "../../src/server/store-server.ts";
import { inviteLink } from "../../src/client/open/invite.ts";
import { serveStaticFiles } from "../support/static-files.ts";

const add = (page: Page, key: string, item: string) =>
  page.evaluate(
    async ({ key, item }) => {
      await window.edits.store.bucket<string[]>("lists").update(key, (items = []) => [...items, item]);
    },
    { key, item },
  );
const remove = (page: Page, key: string) =>
  page.evaluate(async (key) => void (await window.edits.store.bucket("lists").delete(key)), key);
const keysIn = (page: Page) =>
  page.evaluate(async () => (await window.edits.store.bucket("lists").list()).map(({ key }) => key));
const saved = (page: Page) => page.waitForFunction(() => window.edits.store.unspread.current === 0);

test("three devices bring back the day's work after a restore, but not after a rollback", async ({ browser }) => {
  const folder = await mkdtemp(join(tmpdir(), "tabring-restore-"));
  const [dataFolder, backup, files] = [join(folder, "data"), join(folder, "backup"), await serveStaticFiles()];
  const rollback = join(dataFolder, "tabring.rollback");
  let server = await startServer({ port: 0, dataFolder, capacity: 1 });
  const lists = () => server.store.bucket<string[]>("lists");
  const stored = async () =>
    Object.fromEntries((await lists().list()).map(({ key, value, values = [value] }) => [key, values.join(" | ")]));
  const restore = async (rollsBack: boolean) => {
    await server.close();
    await rm(dataFolder, { recursive: true });
    await saveSnapshot(backup, dataFolder);
    if (rollsBack) await writeFile(rollback, "");
    server = await startServer({ port: Number(server.address.port), dataFolder, capacity: 1 });
    await server.admitGuests();
  };
  const pages = { ada: await browser.newPage(), bob: await browser.newPage(), eve: await browser.newPage() };
  const { ada, bob, eve } = pages;
  try {
    await server.store.setRole("editor", { write: ["lists/"] });
    const grant = await server.store.grant({ role: "editor", expiresMs: 86_400_000 });
    const open = async (page: Page) => {
      await page.goto(inviteLink(grant, `${files.address}edits/index.html`).href);
      await page.waitForFunction(() => "edits" in window && window.edits.store.status.state === "online");
    };
    for (const key of ["old 1", "old 2"]) await lists().put(key, ["old"]);
    await saveSnapshot(dataFolder, backup);
    for (const [name, page] of Object.entries(pages)) {
      await open(page);
      for (const key of [name, "shared"]) await add(page, key, name);
      if (page === ada) await add(page, "brief", name).then(() => remove(page, "old 1"));
      if (page === eve) await remove(page, "brief").then(() => remove(page, "old 2"));
      await saved(page);
    }
    await ada.evaluate(() => window.edits.store.close());
    await ada.goto("about:blank");

    await restore(false);
    const returned = { bob: "bob", eve: "eve", shared: "ada,bob,eve" };
    await expect.poll(stored).toEqual({ ...returned, "old 1": "old" });
    for (const page of [bob, eve]) await saved(page);
    await open(ada);
    await expect.poll(stored).toEqual({ ...returned, ada: "ada" });
    await saved(ada);
    expect(await stored()).toEqual({ ...returned, ada: "ada" });

    await restore(true);
    expect(existsSync(rollback)).toBe(false);
    for (const page of [ada, bob, eve]) await expect.poll(() => keysIn(page)).toEqual(["old 1", "old 2"]);
  } finally {
    await Promise.all([ada, bob, eve].map((page) => page.close()));
    await Promise.all([server.close(), files.close()]);
    await rm(folder, { recursive: true });
  }
});
