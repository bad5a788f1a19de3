/** The steps of docs/moving.md in real tabs, where another port is another origin. */

import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import { type Page, expect, test } from "@playwright/test";
import { build } from "vite";
import { type ServerOptions, type TabringServer, startServer } from "../../src/server/store-server.ts";
import { inviteLink } from "../../src/client/open/invite.ts";

const PATIENT = { timeout: 120_000, intervals: [100] };
const WRITE_EVERY_MS = 200;

async function visit(page: Page, { invite, address }: TabringServer): Promise<void> {
  await page.goto(inviteLink(invite, address).href);
  await page.waitForFunction(() => window.tabring !== undefined);
  await page.evaluate(() => window.tabring!.store.ready());
}

for (const tableVotes of ["servers", "shared"] as const)
  test(`three writing devices and an offline one move, under "${tableVotes}" @full`, async ({ browser }) => {
    const folder = await mkdtemp(join(tmpdir(), "tabring-move-"));
    const staticFolder = join(folder, "pages");
    const root = fileURLToPath(new URL("../support/invited-page", import.meta.url));
    await build({ root, configFile: false, logLevel: "error", build: { outDir: staticFolder } });
    const servers: TabringServer[] = [];
    const notices: string[] = [];
    const start = async (name: string, options: ServerOptions) => {
      const common = { port: 0, capacity: 1, staticFolder, dataFolder: join(folder, name) };
      servers.push(await startServer({ ...common, onNotice: (text) => notices.push(`${name}: ${text}`), ...options }));
      return servers.at(-1)!;
    };
    const pages = await Promise.all([1, 2, 3, 4].map(async () => (await browser.newContext()).newPage()));
    const [traveller, ...online] = pages as [Page, ...Page[]];
    const stop = new AbortController();
    try {
      const old = await start("old", { tableVotes });
      await old.store.setTable("items", { partition: "key" }, { timeoutMs: 60_000 });
      for (const page of online) await visit(page, old);
      await expect.poll(() => old.store.status.tables?.reached.length, PATIENT).toBe(tableVotes === "shared" ? 4 : 1);
      await visit(traveller, old);
      await traveller.evaluate(async () => {
        window.tabring!.store.faults.cutOff();
        await window.tabring!.store.bucket("notes").put("offline", 1);
      });
      await traveller.goto("about:blank");

      const [keys, items] = [["offline"], [] as string[]];
      let site = old;
      const writers = online.map(async (page, i) => {
        for (let at = old, count = 0; !stop.signal.aborted; count++) {
          if (at !== site) await visit(page, (at = site));
          const key = `${i}-${count}`;
          const isWritten = await page.evaluate(async (name) => {
            const { store } = window.tabring!;
            await store.bucket("notes").put(name, 1);
            // A request may fail while the vote moves. It is then not acknowledged.
            const request = store.table("items").put({ key: name });
            return (await request.catch(() => undefined))?.written;
          }, key);
          keys.push(key);
          if (isWritten === true) items.push(key);
          await setTimeout(WRITE_EVERY_MS);
        }
      });
      const progress = () => expect.poll(() => items.length, PATIENT).toBeGreaterThan(items.length + 9);
      await progress();

      const next = await start("new", { tableVotes: "servers", invite: old.invite });
      await expect.poll(() => notices, PATIENT).toContain("new: This server has all data now.");
      site = next;
      await expect.poll(() => online.every((page) => page.url().startsWith(next.address.href)), PATIENT).toBe(true);
      await progress();
      await visit(traveller, old);
      await expect.poll(async () => (await next.store.bucket("notes").get("offline")).value, PATIENT).toBe(1);
      await visit(traveller, next);
      await old.close();
      await start("old", { leave: true });
      await expect.poll(() => notices.join(), PATIENT).toContain("old: This server is no longer a member");
      await progress();
      stop.abort();
      await Promise.all(writers);

      const listed = await traveller.evaluate(async () => {
        return (await window.tabring!.store.bucket("notes").list()).map(({ key }) => key);
      });
      expect(listed.sort()).toEqual(keys.sort());
      const found = await Promise.all(
        items.map((key) => next.store.table("items").get({ key }, { timeoutMs: 60_000 })),
      );
      expect(found.map(({ item }) => item?.["key"])).toEqual(items);
      expect(await next.store.leftBehind()).toEqual([]);
      expect(next.invite.seeds).toHaveLength(1);
      console.log(`${keys.length} bucket writes and ${items.length} table writes, all readable without a recovery`);
    } finally {
      stop.abort();
      for (const page of pages) await page.context().close();
      for (const server of servers) await server.close();
      await rm(folder, { recursive: true });
    }
  });
