/**
 * Tests a guest's outbox and a sealed bucket on plain HTTP, which has IndexedDB but neither Web Locks nor WebCrypto.
 */

import type { Page } from "@playwright/test";
import { type Device, expect, test } from "../../playwright/index.ts";
import { PLAIN_HTTP, overPlainHttp } from "../support/plain-http.ts";
import { TEST_PAGES } from "../support/store-page/build.ts";

const KEYS = Array.from({ length: 100 }, (_, i) => `note-${100 + i}`);
const SEAL = "a".repeat(43);

test.use({
  ...PLAIN_HTTP,
  tabringOptions: { staticFolder: TEST_PAGES, path: "store/", quorum: { partitions: 16 }, timeoutMs: 120_000 },
});

const readAll = (device: Device, name: string, keys: readonly string[]) =>
  device.evaluate(
    async (store, given) => {
      const bucket = store.bucket<string>(given.name, { seal: given.seal });
      const reads = await Promise.all(given.keys.map((key) => bucket.get(key)));
      return reads.map(({ values, clock, author }) => [values, clock.length, author]);
    },
    { name, keys, seal: SEAL },
  );

test("100 sealed offline writes from two tabs arrive once, and a refused one survives a reload @long", async ({
  tabring,
}) => {
  const member = await tabring.device("member");
  await tabring.online().then(() => member.newTab());
  await tabring.online();
  const allow = (patterns: string[]) =>
    member.evaluate((store, write) => store.setRole("pupil", { write, limits: { requestsPerSecond: 10 } }), patterns);
  await allow(["notes/", "exam/"]);
  const guest = await tabring.device("guest", { link: overPlainHttp(await tabring.guestLink({ role: "pupil" })) });
  await tabring.online();
  await readAll(guest, "notes", ["first"]);
  expect(await guest.page.evaluate(() => isSecureContext)).toBe(false);
  const person = await guest.evaluate(({ status }) => status.person);

  const backlog = async (tab: Page) =>
    (await guest.store(tab)).evaluate(({ unspread, refusedWrites }) => [
      unspread.current,
      refusedWrites.current.map(({ key, error }) => `${key} ${error.reason}`),
    ]);
  const putAll = async (tab: Page, name: string, keys: readonly string[]) =>
    (await guest.store(tab)).evaluate(
      async (store, given) => {
        const bucket = store.bucket<string>(given.name, { seal: given.seal });
        await Promise.all(given.keys.map((key) => bucket.put(key, key)));
      },
      { name, keys, seal: SEAL },
    );

  await guest.setOffline(true);
  await guest.page.reload();
  const [first, second] = [guest.page, await guest.newTab()];
  await Promise.all([
    putAll(first, "notes", KEYS.slice(0, 50)),
    putAll(second, "notes", KEYS.slice(50)),
    putAll(first, "exam", ["late"]),
  ]);
  await first.reload();
  expect(await backlog(first)).toEqual([101, []]);
  await allow(["notes/"]);

  await guest.setOffline(false);
  for (const tab of guest.tabs)
    await expect.poll(() => backlog(tab), { timeout: 90_000 }).toEqual([0, ["exam/late rights"]]);
  expect(await readAll(member, "notes", KEYS)).toEqual(KEYS.map((key) => [[key], 1, person]));

  await allow(["exam/"]);
  await first.reload();
  await expect.poll(() => guest.evaluate((store) => store.can("write", "exam/late"))).toBe(true);
  await guest.evaluate((store) => store.refusedWrites.current[0]!.retry());
  await expect.poll(() => backlog(second), { timeout: 90_000 }).toEqual([0, []]);
  expect(await readAll(member, "exam", ["late"])).toEqual([[["late"], 1, person]]);
  expect(guest.errors).toEqual([]);
});
