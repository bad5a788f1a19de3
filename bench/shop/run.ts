/**
 * Measures how long a visitor waits for the shop, in Chromium with a new profile on disk. It reports times and asserts
 * nothing. It uses the last build of the demo, or the one in `--pages`.
 *
 *   npm run bench:shop -- [--tabs 5] [--rounds 3] [--keep] [--pages app/dist] [--timelines]
 */

import { resolve } from "node:path";
import { setTimeout as pause } from "node:timers/promises";
import { parseArgs } from "node:util";
import type { Page } from "@playwright/test";
import { chromiumLaunch } from "../../e2e/support/browser.ts";
import { ChildServer } from "../../src/server/testing/child-server.ts";
import { openDevice } from "../compare/devices.ts";
import { medians, sum } from "../figures.ts";
import { range } from "../items.ts";
import { Scope } from "../scope.ts";
import { type Moment, RECORD_TIMELINE, holdsSince, msIn, timelineOf } from "./timeline.ts";

/** While the tokens are being balanced, a tab that is online returns to "joining" at shorter intervals. */
const STEADY_MS = 3_000;
const POLL_MS = 500;
const WAIT_MS_MAX = 180_000;

const { values } = parseArgs({
  options: {
    tabs: { type: "string", default: "5" },
    rounds: { type: "string", default: "3" },
    keep: { type: "boolean", default: false },
    pages: { type: "string", default: "app/dist" },
    timelines: { type: "boolean", default: false },
  },
});

function countIn(name: "tabs" | "rounds"): number {
  if (!/^[1-9]\d*$/.test(values[name])) throw new Error(`--${name} must be a positive whole number: ${values[name]}`);
  return Number(values[name]);
}

const [tabs, rounds] = [countIn("tabs"), countIn("rounds")];

/** Times from the navigation, until the last of the tabs shows each thing. */
interface Opening {
  readonly addMs: number;
  readonly onlineMs: number;
  /** Summed over the tabs. */
  readonly degradedMs: number;
}

async function measure(pages: readonly Page[], navigate: (page: Page) => Promise<unknown>): Promise<Opening> {
  const members = pages.length + Number(values.keep);
  const isOnline = (shown: Moment) => shown.canAdd && shown.state === "online" && shown.members === members;
  const startedAt = Date.now();
  await Promise.all(pages.map(navigate));
  for (;;) {
    await pause(POLL_MS);
    const timelines = await Promise.all(pages.map(timelineOf));
    const lastAt = (condition: (moment: Moment) => boolean): number =>
      Math.max(...timelines.map((timeline) => holdsSince(timeline, condition) ?? Infinity));
    if (Date.now() - lastAt(isOnline) < STEADY_MS && Date.now() - startedAt < WAIT_MS_MAX) continue;
    if (values.timelines)
      for (const timeline of timelines)
        console.log(
          timeline.map((it) => `${it.atMs - startedAt} ${it.state}/${it.members}${it.canAdd ? "+Add" : ""}`).join(", "),
        );
    return {
      addMs: lastAt(({ canAdd }) => canAdd) - startedAt,
      onlineMs: lastAt(isOnline) - startedAt,
      degradedMs: sum(timelines.map((timeline) => msIn(timeline, "degraded"))),
    };
  }
}

/** Starts a new server and a new browser with `count` empty tabs. */
async function inNewCluster<Result>(count: number, work: (pages: Page[], link: string) => Promise<Result>) {
  const scope = new Scope();
  try {
    const flags = ["--port", "0", "--data", await scope.folder("data"), "--static", resolve(values.pages)];
    const server = await ChildServer.launch(values.keep ? [...flags, "--keep"] : flags);
    scope.defer(() => server.ended("SIGKILL"));
    const browser = await openDevice(await scope.folder("profile"), chromiumLaunch("whole"));
    scope.defer(() => browser.close());
    await browser.addInitScript(RECORD_TIMELINE);
    const pages = await Promise.all(range(0, count).map(() => browser.newPage()));
    // A browser that has just started is busy with itself.
    await pause(STEADY_MS);
    return await work(pages, await server.invite());
  } finally {
    await scope.close();
  }
}

const measured: Record<"first" | "reload" | "together", Opening>[] = [];
for (let round = 0; round < rounds; round++) {
  const alone = await inNewCluster(1, async (pages, link) => {
    const first = await measure(pages, (page) => page.goto(link));
    // A service worker that is still downloading the build would slow the reload down.
    await pages[0]!.evaluate("navigator.serviceWorker.ready.then(() => undefined)");
    await pause(POLL_MS);
    return { first, reload: await measure(pages, (page) => page.reload()) };
  });
  const together = await inNewCluster(tabs, (pages, link) => measure(pages, (page) => page.goto(link)));
  measured.push({ ...alone, together });
}

const row = (name: keyof (typeof measured)[number]) => {
  const { addMs, onlineMs, degradedMs } = medians(measured.map((round) => round[name]));
  return { '"Add" works, ms': addMs, "online with books, ms": onlineMs, "shown as degraded, ms": degradedMs };
};
console.table({
  "one tab, new cluster": row("first"),
  "its reload": row("reload"),
  [`${tabs} tabs at once, new cluster`]: row("together"),
});
