/** Runs a failing test of an application with a login, and opens its trace as `tabring trace` does. */

import { execFile } from "node:child_process";
import { readFile } from "node:fs/promises";
import { createRequire } from "node:module";
import { fileURLToPath } from "node:url";
import { expect, test } from "@playwright/test";
import { serveTrace } from "../../cli/trace.ts";
import { buildTraceViewer } from "../../tool/package/trace-viewer.ts";
import { assertAccessible } from "../support/lab-page.ts";

const PLAYWRIGHT = createRequire(import.meta.url).resolve("@playwright/test/cli");
const PROJECT = fileURLToPath(new URL("../support/login-page", import.meta.url));

test("the package's viewer opens a failed test on its keys, with its server and guests @long", async ({ page }) => {
  const [folder, results] = [test.info().outputPath("viewer"), test.info().outputPath("run")];
  const args = [PLAYWRIGHT, "test", "-c", PROJECT, "--reporter", "list", "--timeout", "120000", "--output", results];
  const output = await new Promise<string>((resolve) => execFile(process.execPath, args, (_, text) => resolve(text)));
  const [, file] = /npx tabring trace "(.+)"/.exec(output) ?? [];
  expect(file, output).toBeDefined();
  await buildTraceViewer(folder);
  const served = await serveTrace(folder, await readFile(file!), 0);
  try {
    const errors: Error[] = [];
    await page.on("pageerror", (error) => errors.push(error)).goto(served.address);
    await expect(page.getByTestId("lab-key")).toHaveValue("notes/late");
    await expect(page.getByTestId("lab-trace-outbox")).toHaveText("Ada has a pending write of notes/late.");
    await expect(page.getByTestId("lab-omission")).toHaveCount(0);
    expect(await page.evaluate(() => window.tabringLab!.scene.nodes.map(({ name }) => name).sort())).toEqual([
      "ada",
      "bob",
      "server",
    ]);
    await expect(page.locator('a[href^="#/lab"]')).toHaveCount(0);
    await assertAccessible(page);

    const keys = page.getByTestId("lab-trace-keys");
    await expect(keys.getByRole("option")).toHaveText(["notes/late", "notes/early", "settings/title"]);
    await keys.selectOption("settings/title");
    await expect(page.getByTestId("lab-walk").getByRole("row", { name: /Server / })).toContainText("1 version");
    await keys.selectOption("notes/early");
    await page.getByRole("tab", { name: "Request" }).click();
    await expect(page.getByTestId("lab-request")).toContainText(/put\s+notes\/early at Ada, ok/);

    // The build leaves out some panels, and none of those may be on offer.
    for (const place of await page.locator("[data-place]").all()) {
      await place.click();
      for (const tab of await page.getByRole("tab").all()) {
        await tab.click();
        await expect(page.locator("#panel")).not.toHaveText(/^\s*(Opening…)?\s*$/);
      }
    }
    expect(errors).toEqual([]);
  } finally {
    served.close();
  }
});
