/**
 * Connects the published fixture, `tabring/playwright`, to the test pages and to the helpers of `tabs.ts`. Tests in
 * real tabs use this fixture unless they need something from `disk-cluster.ts`.
 */

import { type Browser, test } from "@playwright/test";
import type { DeviceOptions, Tabring, TabringOptions } from "../../playwright/fixture-api.ts";
import { FixtureCluster } from "../../playwright/fixture-cluster.ts";
// The server would load its code for tables during the first request, which times out if Playwright must compile it.
import "../../src/host/driver/table-start.ts";
import { TEST_PAGES } from "./store-page/build.ts";
import { Tabs } from "./tabs.ts";

/** The options for tabs that show the shop. The trace is off, because recording it slows every tab down. */
export const SHOP: TabringOptions = { staticFolder: TEST_PAGES, path: "#/shop", trace: "off" };
/** The options for tabs that run only a store, which is faster. */
export const STORE: TabringOptions = { ...SHOP, path: "store/" };

export type SharedTabring = Tabring & Pick<FixtureCluster, "dispose">;

/** Opens the fixture in `beforeAll`, for the tests of a file that share one cluster. Call `dispose` in `afterAll`. */
export function openShared(browser: Browser, options: TabringOptions): Promise<SharedTabring> {
  return FixtureCluster.open(options, { browser, baseURL: undefined, step: (title, body) => test.step(title, body) });
}

/** Creates a device with one tab, without waiting for its store. Further tabs open the same link by default. */
export async function openDevice(
  tabring: Tabring,
  options: DeviceOptions & { readonly link?: string } = {},
): Promise<Tabs> {
  const device = await tabring.device(`device-${tabring.devices.length + 1}`, options);
  const tabs = new Tabs(device.context, options.link ?? tabring.link);
  // The page has loaded already, so only the device has seen its first errors.
  tabs.adopt(device.page).uncaught.push(...device.errors.map((error) => error.stack ?? String(error)));
  return tabs;
}
