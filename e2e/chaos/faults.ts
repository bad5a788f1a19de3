/** The faults of a chaos run, for the runner of `tabring/playwright`. They act on whole processes and disks. */

import { setTimeout as pause } from "node:timers/promises";
import { FaultRunner, type Injection, type Lane, type NamedFault } from "../../playwright/fault-runner.ts";
import { unreachable } from "../../src/base/assert.ts";
import type { NodeId } from "../../src/core/dynamo/protocol/identifiers.ts";
import type { Tab } from "../support/tabs.ts";
import type { LogFile } from "./history.ts";
import type { Stage } from "./stage.ts";

/** Process faults, which are injected one at a time. */
const PROCESS_FAULTS = ["closed tab", "crashed tab", "killed browser", "sleeping browser"] as const;
/** Link, disk and timing faults, which are injected concurrently with the process faults. */
const OTHER_FAULTS = ["frozen tab", "partition", "full disk", "server restart"] as const;
export type Fault = (typeof PROCESS_FAULTS)[number] | (typeof OTHER_FAULTS)[number] | "wiped disk" | "visitor";

/** Long enough to stand out from a browser's normal delays, and for a store to try another node. */
const FREEZE_MS = 1_500;
const FREEZES = 4;

/** After each fault, the next one in its lane waits for `recovery`. */
export function chaosRunner(seed: number, minutes: number, log: LogFile, recovery?: () => Promise<void>): FaultRunner {
  return new FaultRunner({
    seed,
    durationMs: minutes * 60_000,
    faultMs: (prng) => prng.between(2_000, 6_000),
    onBegin: ({ name }) => log.note("fault", { fault: name }),
    onEnd: () => recovery?.(),
  });
}

/** The `first` faults come before the other process faults. */
export function lanesOf(stage: Stage, first: readonly Fault[]): Lane[] {
  const named = (fault: Fault): NamedFault => [fault, (injection) => inject(fault, stage, injection)];
  return [{ first: first.map(named), faults: PROCESS_FAULTS.map(named) }, { faults: OTHER_FAULTS.map(named) }];
}

async function inject(fault: Fault, stage: Stage, { prng, hold }: Injection): Promise<void> {
  const tab = prng.pick(stage.tabs)!;
  const browser = stage.browserOf(tab);
  switch (fault) {
    case "closed tab":
      stage.leave([tab]);
      await browser.closeTab(tab);
      await hold();
      return stage.fill();
    case "crashed tab":
      stage.leave([tab]);
      await browser.crashTab(tab);
      await hold();
      return stage.fill();
    case "killed browser":
      stage.leave(browser.tabs);
      await browser.kill();
      await hold();
      return stage.fill();
    case "sleeping browser":
      browser.sleep();
      await hold();
      return browser.wake();
    case "wiped disk":
      return stage.wipe(tab);
    case "visitor":
      return stage.visit(hold);
    case "frozen tab":
      for (let i = 0; i < FREEZES; i++) {
        await whileOpen(stage, [tab], () => freeze(tab));
        await pause(FREEZE_MS);
      }
      return;
    case "partition": {
      const tabs = prng.shuffled(stage.tabs);
      const border = prng.between(1, tabs.length - 1);
      const [left, right] = [tabs.slice(0, border), tabs.slice(border)];
      const ids = new Map<Tab, NodeId>();
      const idsOf = (side: readonly Tab[]): NodeId[] => side.flatMap((each) => ids.get(each) ?? []);
      await whileOpen(stage, tabs, async (each) => void ids.set(each, await each.node()));
      await whileOpen(stage, left, (each) => each.cut(idsOf(right)));
      await whileOpen(stage, right, (each) => each.cut(idsOf(left)));
      await hold();
      return whileOpen(stage, tabs, (each) => each.heal());
    }
    case "full disk":
      await whileOpen(stage, [tab], (each) => fillDisk(each, true));
      await hold();
      return whileOpen(stage, [tab], (each) => fillDisk(each, false));
    case "server restart":
      await stage.stopServer();
      await hold();
      return stage.startServer(prng.chance(0.5));
    default:
      return unreachable(fault);
  }
}

/** Applies `act` to the tabs, ignoring errors from tabs that a concurrent fault has removed. */
async function whileOpen(stage: Stage, tabs: readonly Tab[], act: (tab: Tab) => Promise<void>): Promise<void> {
  await Promise.all(
    tabs.map((tab) =>
      act(tab).catch((error: unknown) => {
        if (stage.tabs.includes(tab)) throw error;
      }),
    ),
  );
}

function fillDisk(tab: Tab, full: boolean): Promise<void> {
  return tab.page.evaluate((full) => window.tabring!.store.faults.fillDisk(full), full);
}

/** Freezes a page with a modal dialog. No script runs until it is dismissed, but the browser keeps the links open. */
async function freeze({ page }: Tab): Promise<void> {
  const [dialog] = await Promise.all([
    page.waitForEvent("dialog", { timeout: 0 }),
    page.evaluate(() => void setTimeout(() => alert("Nothing runs in this page."))),
  ]);
  await pause(FREEZE_MS);
  await dialog.dismiss();
}
