/** Files between real tabs: a member, and a light client on plain HTTP, which has no `crypto.subtle`. */

import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { build } from "esbuild";
import { expect, test } from "../../playwright/index.ts";
import * as filesModule from "../../src/files.ts";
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

test.beforeAll(async () => {
  const entryPoints = [fileURLToPath(new URL("../../src/files.ts", import.meta.url))];
  await build({ entryPoints, bundle: true, globalName: "bundle", outfile: join(TEST_PAGES, "files.js") });
});

test("a file goes from a member to a page on plain HTTP and back, and survives a reload", async ({ tabring }) => {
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

test("a guest reads its files after an offline reload, and a page without `files` sends its replacement", async ({
  tabring,
}) => {
  const { store: server } = tabring.server;
  await server.setRole("writer", { write: ["/"] });
  const photos = filesModule.files(server, "photos");
  await photos.put("shown", new Blob([TEXT]));
  const phone = await tabring.device("phone", { link: await tabring.guestLink({ role: "writer" }) });
  const reload = async () => {
    await phone.page.reload();
    await phone.page.addScriptTag({ url: "/files.js" });
  };
  const put = (text: string) =>
    phone.evaluate((store, content) => bundle.files(store, "photos").put("own", new Blob([content])), text);
  const read = (name: string) =>
    phone.evaluate(async (store, file) => (await bundle.files(store, "photos").get(file))?.text(), name);
  await reload();
  await tabring.online();
  await read("shown");
  expect(await put("first")).toMatchObject({ reached: true });
  expect(await phone.evaluate((store) => store.unspread.current)).toBe(0);

  await phone.setOffline(true);
  expect(await put(`${TEXT}!`)).toMatchObject({ reached: false, local: true });
  await reload();
  expect([(await read("shown")) === TEXT, (await read("own")) === `${TEXT}!`]).toEqual([true, true]);
  expect(await (await photos.get("own"))?.text()).toBe("first");

  await phone.page.reload();
  await phone.setOffline(false);
  await expect.poll(() => phone.evaluate((store) => store.unspread.current), { timeout: 60_000 }).toBe(0);
  expect((await (await photos.get("own"))?.text()) === `${TEXT}!`).toBe(true);
  expect([(await photos.versions("own")).length, phone.errors]).toEqual([1, []]);
});

test("an upload that is cancelled halfway leaves nothing, also after a reload", async ({ tabring }) => {
  const ada = await tabring.device("ada");
  await tabring.online();
  await ada.page.addScriptTag({ url: "/files.js" });
  const outcome = await ada.evaluate((store) => {
    const abort = new AbortController();
    const onProgress = ({ loaded }: filesModule.FileProgress) => loaded > 0 && abort.abort();
    const blob = new Blob([new Uint8Array(10_000_000)]);
    const put = bundle.files(store, "photos").put("huge", blob, { signal: abort.signal, onProgress });
    return put.then(() => "stored", String);
  });
  expect(outcome).toContain("AbortError");
  await ada.page.reload();
  await ada.page.addScriptTag({ url: "/files.js" });
  await tabring.converged();
  expect(await ada.evaluate((store) => bundle.files(store, "photos").list())).toEqual([]);
  expect(ada.errors).toEqual([]);
});

test("a file whose page reloads before it has read the Blob arrives whole", async ({ tabring }) => {
  const { store: server } = tabring.server;
  const limits = { valueBytes: 2 ** 19, bytesPerSecond: 2 ** 26 };
  await server.setRole("writer", { write: ["/"], limits });
  const phone = await tabring.device("phone", { link: await tabring.guestLink({ role: "writer" }) });
  await tabring.online();
  await phone.page.addScriptTag({ url: "/files.js" });
  await phone.setOffline(true);
  const size = await phone.evaluate(async (store, text) => {
    const blob = new Blob(Array.from({ length: 20 }, () => text));
    // The page never gets to read a chunk.
    blob.slice = () => ({ arrayBuffer: () => new Promise(() => undefined) }) as Blob;
    bundle
      .files(store, "photos")
      .put("large", blob)
      .catch(() => undefined);
    return blob.size;
  }, TEXT);
  const isHandedOver = async () => {
    const [name] = await caches.keys();
    return name !== undefined && (await (await caches.open(name)).keys()).length > 0;
  };
  await expect.poll(() => phone.page.evaluate(isHandedOver)).toBe(true);
  await phone.page.reload();
  await phone.setOffline(false);

  const photos = filesModule.files(server, "photos");
  await expect.poll(() => photos.list(), { timeout: 120_000 }).toMatchObject([{ name: "large", size }]);
  expect((await (await photos.get("large"))?.text()) === TEXT.repeat(20)).toBe(true);
  await expect.poll(() => phone.page.evaluate(isHandedOver)).toBe(false);
  expect(phone.errors).toEqual([]);
});
