/** A teacher's link and a pupil's link in one browser, on the browser's own IndexedDB and channels. */

import type { Page } from "@playwright/test";
import { expect, test } from "../../playwright/index.ts";
import { TEST_PAGES } from "../support/store-page/build.ts";

test.use({ tabringOptions: { staticFolder: TEST_PAGES, path: "store/", capacity: 1 } });

test("a pupil's link neither reads, sends nor deletes what a teacher's link keeps", async ({ tabring }) => {
  const server = tabring.server.store;
  await server.setRole("teacher", { write: ["grades/", "class/"] });
  await server.setRole("pupil", { write: ["class/"] });
  await server.bucket("grades").put("ada", "D");
  const [teacher, pupil] = [await tabring.guestLink({ role: "teacher" }), await tabring.guestLink({ role: "pupil" })];
  const browser = await tabring.device("browser", { link: teacher });
  const put = async (tab: Page, name: string, key: string) =>
    (await browser.store(tab)).evaluate(
      (store, at) =>
        store
          .bucket(at.name)
          .put(at.key, "A", { timeoutMs: 3_000 })
          .then(() => undefined),
      { name, key },
    );
  await browser.evaluate(async (store) => void (await store.bucket("grades").list()));
  await browser.setOffline(true);
  await put(browser.page, "class", "plan");

  const first = await browser.reopen(pupil);
  await expect(browser.evaluate((store) => store.bucket("grades").get("ada", { timeoutMs: 500 }))).rejects.toThrow(
    "Nothing was",
  );
  await expect(put(first, "grades", "ada")).rejects.toThrow("Nothing was");
  await browser.setOffline(false);
  const second = await browser.newTab(pupil);
  await tabring.converged();
  await browser.setOffline(true);
  await put(second, "class", "joke");
  await expect(browser.evaluate((store) => store.signOut({ timeoutMs: 100 }))).rejects.toThrow("1 unsent");
  const other = await browser.store(second);
  await browser.evaluate((store) => store.signOut({ discardUnsent: true }));
  await expect
    .poll(() => other.evaluate(({ status, unspread }) => [status.signedOut, unspread.current]))
    .toEqual([true, 0]);
  expect(await server.bucket("class").list()).toEqual([]);

  await browser.reopen(teacher);
  expect(await browser.evaluate(async (store) => (await store.bucket("grades").get("ada")).value)).toBe("D");
  await browser.newTab(pupil);
  await browser.setOffline(false);
  await tabring.converged();
  expect(await server.bucket("class").list()).toMatchObject([{ key: "plan" }]);
  expect([(await server.bucket("grades").get("ada")).values, browser.errors]).toEqual([["D"], []]);
});
