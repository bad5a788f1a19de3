/** The test that `docs/playwright.md` shows. `e2e/stores/fixture.e2e.ts` runs it. */

import { expect, test } from "tabring/playwright";

test("a note that was written offline survives a crash", async ({ tabring }) => {
  const ada = await tabring.device("ada");
  const bob = await tabring.device("bob");
  await tabring.online();

  await ada.setOffline(true);
  await ada.page.getByLabel("Note").fill("Buy a tent");
  await ada.page.getByLabel("Note").press("Enter");
  await expect.poll(() => ada.evaluate((store) => store.unspread.current)).toBe(1);
  await ada.crash();
  await ada.reopen();
  await expect(bob.page.getByRole("listitem")).toHaveCount(0);

  await ada.setOffline(false);
  await tabring.converged();
  await expect(bob.page.getByRole("listitem")).toHaveText(["Buy a tent"]);
});
