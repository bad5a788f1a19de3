/** Runs the React example in Vite's development server, with the installed package and its Vite plugin. */

import { cpSync, mkdtempSync, readFileSync, renameSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect } from "@playwright/test";
import { expectOnline, test } from "./fixtures.ts";
import { outside } from "./folders.ts";

test("after ten hot reloads, a React app in StrictMode is still a single online member", async ({ npx, open }) => {
  const folder = mkdtempSync(outside("tarball", "edited-"));
  cpSync(outside("tarball", "examples"), folder, { recursive: true });
  const file = join(folder, "form", "App.tsx");
  const source = readFileSync(file, "utf8");
  const { invite } = await npx(join(folder, "form"), "vite", "--config", "../vite.config.ts", "--port", "0");
  const alone = await open("laptop", new URL("/", invite).href);
  const invited = await open("tablet", invite);
  const tabs = [alone.page, invited.page];
  const identities = () =>
    Promise.all([alone, invited].map((each) => each.evaluate(({ status }) => [status.node, performance.timeOrigin])));
  const before = await identities();

  for (let edit = 1; edit <= 10; edit++) {
    // Every other edit makes React remount the components, including the provider.
    const reset = edit % 2 === 0 ? "// @refresh reset\n" : "";
    writeFileSync(join(folder, "edit"), reset + source.replace('"Address"', `"Address ${edit}"`));
    renameSync(join(folder, "edit"), file);
    for (const tab of tabs) await tab.getByLabel(`Address ${edit}`).fill(`${edit} Elm Street`);
    for (const tab of tabs) await expect(tab.getByText("Saved.")).toBeVisible();
  }

  expect(await identities(), "the same nodes, and no page was loaded again").toEqual(before);
  await expectOnline(alone, 1);
  await expectOnline(invited, 2); // The development server keeps data too.
  await expect((await alone.newTab(invite)).getByLabel("Address")).toHaveValue("10 Elm Street");
});
