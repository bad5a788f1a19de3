/** Measures the CPU time of a whole browser while a lone tab imports a long list, and while it opens it again. */

import { setTimeout as pause } from "node:timers/promises";
import type { Page } from "@playwright/test";
import { until, visit } from "./device.ts";
import { type Rig, addressOf, entriesOf } from "./rig.ts";

const RECORDS = 10_000;
/** Work that a library puts off for less than this still counts. */
const SETTLE_MS = 3_000;

async function cpuMsOf(page: Page, work: () => Promise<unknown>): Promise<number> {
  const session = await page.context().browser()!.newBrowserCDPSession();
  const processes = async () => (await session.send("SystemInfo.getProcessInfo")).processInfo;
  const before = new Map((await processes()).map(({ id, cpuTime }) => [id, cpuTime]));
  await work();
  await until(page, (length) => probe.count === length && globalThis.opened?.list.state !== "loading", RECORDS);
  await pause(SETTLE_MS);
  return (await processes()).reduce((ms, { id, cpuTime }) => ms + 1_000 * (cpuTime - (before.get(id) ?? 0)), 0);
}

export async function importAndReopen(rig: Rig, library: "list" | "pouchdb") {
  await rig.server(0);
  const [device, link] = [await rig.device("home"), addressOf(library)];
  const first = await device.open(link);
  // Playwright passes a string far more cheaply than an array.
  const entries = await first.evaluateHandle(
    (text) => JSON.parse(text) as [string, string][],
    JSON.stringify(entriesOf(RECORDS)),
  );
  await pause(SETTLE_MS / 3);
  const importMs = await cpuMsOf(first, () =>
    entries.evaluate(async (entries) => void (await (await probe.notes).putMany(entries))),
  );
  const second = await device.launch();
  await pause(SETTLE_MS / 3);
  return { importMs, reopenMs: await cpuMsOf(second, () => visit(second, link)) };
}
