/** Tests that real tabs on two devices are named in order of arrival. */

import { expect, test } from "../../playwright/index.ts";
import { SHOP, openDevice } from "../support/devices.ts";
import type { Tab } from "../support/tabs.ts";

test.use({ tabringOptions: SHOP });

const ownName = ({ page }: Tab) => page.getByTestId("node-id").locator("[data-name]");

test("tabs on two devices are A, B, C, D, and keep their names after a close, a cut and a reload", async ({
  tabring,
}) => {
  const laptop = await openDevice(tabring);
  const a = laptop.tabs[0]!;
  await expect(ownName(a)).toHaveText("A");
  const phone = await openDevice(tabring);
  const b = phone.tabs[0]!;
  await expect(ownName(b)).toHaveText("B");

  const together = await Promise.all([laptop.openTab(), phone.openTab()]);
  const names = () => Promise.all(together.map((tab) => ownName(tab).innerText()));
  await expect.poll(async () => (await names()).sort()).toEqual(["C", "D"]);
  for (const tab of [a, b, ...together])
    for (const { page } of [a, b]) {
      const drawn = page.locator(`[data-testid=ring-node][data-node="${await tab.node()}"]`);
      await expect(drawn.getByText(await ownName(tab).innerText(), { exact: true }).first()).toBeAttached();
    }

  const before = await names();
  await laptop.closeTab(a);
  await b.cutOff();
  await b.reload();
  await expect(ownName(b)).toHaveText("B");
  expect(await names()).toEqual(before);
});
