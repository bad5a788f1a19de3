/**
 * `tabring/playwright`: Playwright fixtures that give each test a server and any number of devices, and control the
 * network between them. They work on an application's own pages, which need not expose their store.
 */

import { writeFile } from "node:fs/promises";
import { dirname, relative } from "node:path";
import {
  type PlaywrightTestArgs,
  type PlaywrightTestOptions,
  type PlaywrightWorkerArgs,
  type PlaywrightWorkerOptions,
  type TestType,
  test as base,
} from "@playwright/test";
import type { Tabring, TabringOptions } from "./fixture-api.ts";
import { FixtureCluster } from "./fixture-cluster.ts";
import { tabringOptionsOf } from "./fixture-options.ts";

export { expect } from "@playwright/test";
export type * from "./fixture-api.ts";

/** The fixtures that {@link test} adds. Pass this type to `defineConfig` to set `tabringOptions` there. */
export interface TabringFixtures {
  /** An option for `test.use` or the configuration's `use`. A later value replaces an earlier one as a whole. */
  tabringOptions: TabringOptions;
  /** The test's server, devices and network. */
  tabring: Tabring;
}

/**
 * Playwright's `test` with the fixture `tabring` and the option `tabringOptions`. It works with `extend` and
 * `mergeTests`.
 *
 * ```ts
 * test.use({ tabringOptions: { staticFolder: "dist", capacity: 1 } });
 *
 * test("two devices meet", async ({ tabring }) => {
 *   await tabring.device("ada");
 *   await tabring.device("bob");
 *   await tabring.converged();
 * });
 * ```
 */
export const test: TestType<
  PlaywrightTestArgs & PlaywrightTestOptions & TabringFixtures,
  PlaywrightWorkerArgs & PlaywrightWorkerOptions
> = base.extend<TabringFixtures>({
  tabringOptions: [{}, { option: true }],

  tabring: async ({ browser, baseURL, proxy, launchOptions, connectOptions, tabringOptions }, use, testInfo) => {
    const { configFile } = testInfo.config;
    const options = tabringOptionsOf(tabringOptions, configFile ? dirname(configFile) : process.cwd());
    const networkFlag = launchOptions.args?.find((flag) => /^--(proxy|host)-/.test(flag));
    const cluster = await FixtureCluster.open(options, {
      browser,
      baseURL,
      hasOwnNetwork: (proxy ?? launchOptions.proxy ?? connectOptions ?? networkFlag) !== undefined,
      step: (title, body) => base.step(title, body, { box: true }),
    });
    await use(cluster);
    const unfinished = cluster.endWaits();
    try {
      const hasFailed = testInfo.status !== testInfo.expectedStatus || unfinished !== undefined;
      const outcome = { title: testInfo.title, error: (unfinished ?? testInfo.error)?.message };
      const trace = hasFailed || options.trace === "on" ? await cluster.traceText(outcome) : undefined;
      if (trace !== undefined) {
        const path = testInfo.outputPath("tabring-trace.jsonl");
        await writeFile(path, trace);
        await testInfo.attach("tabring-trace", { path, contentType: "application/jsonl" });
        // Reporters print a text attachment under the error.
        const body = `npx tabring trace "${relative(process.cwd(), path)}"`;
        await testInfo.attach("To open the Tabring trace, run", { body, contentType: "text/plain" });
      }
    } finally {
      await cluster.dispose();
    }
    if (unfinished !== undefined) throw unfinished;
  },
});
