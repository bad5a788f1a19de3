/** Files between real tabs: a member, and a light client on plain HTTP, which has no `crypto.subtle`. */

import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { build } from "esbuild";
import { expect, test } from "../../playwright/index.ts";
import type * as filesModule from "../../src/files.ts";
import { briefLaunch } from "../support/browser.ts";
import { TEST_PAGES } from "../support/store-page/build.ts";

/** The global that the bundle below defines in each page. */
declare const bundle: typeof filesModule;

const PLAIN_HOST = "files.test";
/** Three chunks, of which no two are equal. */
const TEXT = Array.from({ length: 100_000 }, (_, index) => index).join();

test.use({
  tabringOptions: { staticFolder: TEST_PAGES, path: "notes/", capacity: 1, timeoutMs: 60_000 },
  launchOptions: briefLaunch(`--host-resolver-rules=MAP ${PLAIN_HOST} 127.0.0.1`),
});

test("a file goes from a member to a page on plain HTTP and back, and survives a reload", async ({ tabring }) => {
  const entryPoints = [fileURLToPath(new URL("../../src/files.ts", import.meta.url))];
  await build({ entryPoints, bundle: true, globalName: "bundle", outfile: join(TEST_PAGES, "files.js") });
  const link = Object.assign(new URL(tabring.link), { hostname: PLAIN_HOST }).href;
  const [ada, phone] = [await tabring.device("ada"), await tabring.device("phone", { link })];
  await tabring.online();
  for (const { page } of [ada, phone]) await page.addScriptTag({ url: "/files.js" });

  await ada.evaluate(async (store, text) => {
    await bundle.files(store, "photos").put("original", new File([text], "a.csv", { type: "text/csv" }));
  }, TEXT);
  const copied = await phone.evaluate(async (store) => {
    const photos = bundle.files(store, "photos");
    const { type, reached } = await photos.put("copy", (await photos.get("original"))!);
    return { type, reached, hasSubtle: "subtle" in crypto };
  });
  expect(copied).toEqual({ type: "text/csv", reached: true, hasSubtle: false });

  // Offline and after a reload, the chunks can only come from the member's IndexedDB.
  await tabring.converged();
  await ada.setOffline(true);
  await ada.page.reload();
  await ada.page.addScriptTag({ url: "/files.js" });
  const text = await ada.evaluate(async (store) => (await bundle.files(store, "photos").get("copy"))?.text());
  expect(text === TEXT).toBe(true);
  expect([...ada.errors, ...phone.errors]).toEqual([]);
});
