/**
 * A process of the simulator's pool that runs its seeds in Chromium, which needs 60% of the time of Node 20 and writes
 * the same transcripts. Its argument is the path of `seed-order.ts`, which may lie in a mutant's copy of the source.
 */

import { writeFile } from "node:fs/promises";
import { getPriority } from "node:os";
import { type Page, chromium } from "@playwright/test";
import { build } from "esbuild";
import type { SeedOrder, SeedReport } from "../../src/sim/seed-order.ts";
import { chromiumLaunch } from "./browser.ts";

declare const simulator: { runOrder(order: SeedOrder): SeedReport };

async function openSimulator(entry: string): Promise<Page> {
  const { outputFiles } = await build({
    entryPoints: [entry],
    bundle: true,
    globalName: "simulator",
    write: false,
    tsconfigRaw: {},
  });
  const { args = [], ...launch } = chromiumLaunch();
  const browser = await chromium.launch({
    ...launch,
    args: [...args, "--js-flags=--min-semi-space-size=64"],
    // The pool has the only time limit, and ends this process by a signal. The browser ends with its pipe.
    timeout: 0,
    handleSIGTERM: false,
  });
  const page = await browser.newPage();
  await page.addScriptTag({ content: outputFiles[0]!.text });
  // Linux divides the processor by sessions, and the browser has its own. Other systems lack the file.
  const { processInfo } = await (await browser.newBrowserCDPSession()).send("SystemInfo.getProcessInfo");
  await writeFile(`/proc/${processInfo[0]!.id}/autogroup`, String(getPriority())).catch(() => undefined);
  return page;
}

const opening = openSimulator(process.argv[2]!);

async function answer(order: SeedOrder): Promise<void> {
  process.send?.(await (await opening).evaluate((given) => simulator.runOrder(given), order));
}

process.on("message", (order: SeedOrder) => void answer(order));
for (const end of ["disconnect", "SIGTERM"]) process.on(end, () => process.exit());
