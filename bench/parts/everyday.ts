/** The README's calls with every default, beside y-webrtc with y-indexeddb: three tabs that show one live list. */

import { setTimeout as pause } from "node:timers/promises";
import type { Page } from "@playwright/test";
import { Room } from "../everyday/room.ts";
import { median, medians, sum } from "../figures.ts";
import { range } from "../items.ts";
import { type Joiner, buildJoinPage } from "../join/pages.ts";
import type { Layout } from "../plan.ts";
import { profile, profileTable } from "../profile.ts";
import type { Job } from "../rounds.ts";
import { Scope } from "../scope.ts";
import { type Tabs, totalOf } from "../tabs.ts";

const SYSTEMS: readonly Joiner[] = ["tabring", "y-webrtc"];
const FIRST_PAGE = 50;
const PUTS = 15;
const PUT_PAUSE_MS = 50;
/** y-indexeddb slows down as its document grows, and takes more than four minutes for 20,000 single puts. */
const SUSTAINED_MAX = 4_000;
/** Tabring checkpoints the journal of its last visit a second after it has opened. */
const CHECKPOINT_MS = 1_500;
/** Chromium keeps unused databases open for two seconds. */
const DATABASES_CLOSED_MS = 4_000;

export interface EverydayFigures {
  readonly reloadMs: number;
  readonly furtherTabMs: number;
  readonly firstPageMs: number;
  readonly heapMb: number;
  readonly storedMb: number;
  readonly putMs: number;
  readonly fillMs: number;
  readonly atOnceMs: number;
  readonly byPutsMs: number;
  readonly storedPerSecond: number;
  /** Of all browsers, until the reloaded tab is up to date and all tabs are idle. */
  readonly reloadCpuMs: number;
}

/** The figures that get new tabs, because their writes would change what the other tabs load and store. */
type OwnFigure = "atOnceMs" | "byPutsMs" | "storedPerSecond";

export interface EverydayRow extends EverydayFigures {
  readonly kind: "everyday";
  readonly system: Joiner;
  readonly layout: Layout;
  readonly items: number;
}

async function cpuMsOf([browser, ...others]: readonly Tabs[], work: () => Promise<unknown>): Promise<number> {
  if (browser === undefined) return work().then(() => 0);
  const { result, cpu } = await browser.timed(() => cpuMsOf(others, work));
  return sum([result, 1_000 * totalOf(cpu)]);
}

/** Returns the milliseconds until the tab showed its list, once all tabs are idle again. */
async function visit(room: Room, page: Page, limit?: number): Promise<number> {
  await room.visit(page, limit);
  const ms = await room.msUntilShown(page);
  await room.settle();
  return ms;
}

async function putMsOf(writer: Page, reader: Page): Promise<number> {
  const begun: number[] = [];
  for (const put of range(0, PUTS)) {
    begun.push(await writer.evaluate((title) => listPage.retitle(title), `put ${put}`));
    await pause(PUT_PAUSE_MS);
    await reader.waitForFunction((title) => listPage.titledAt.has(title), `put ${put}`, { polling: PUT_PAUSE_MS });
  }
  const shown = new Map(await reader.evaluate(() => [...listPage.titledAt]));
  return median(begun.map((at, put) => shown.get(`put ${put}`)! - at));
}

/** The milliseconds until the last tab shows all items that the first one writes. */
async function fillMsOf({ pages }: Room, how: "fill" | "fillAtOnce" | "fillByPuts"): Promise<number> {
  const begunAt = await pages[0]!.evaluate((name) => listPage[name](), how);
  return (await pages.at(-1)!.evaluate(() => listPage.shownAt)) - begunAt;
}

/** The rate of single puts of new items, until the disks of all tabs have them. */
async function storedPerSecondOf({ pages }: Room, items: number): Promise<number> {
  const count = Math.min(items, SUSTAINED_MAX);
  const begunAt = await pages[0]!.evaluate((count) => listPage.sustain(count), count);
  const storedAt = await Promise.all(pages.map((page) => page.evaluate(() => listPage.storedAt)));
  return (1_000 * count) / (Math.max(...storedAt) - begunAt);
}

/** A profiler does not survive a navigation, so the tab starts as an empty page, and then imports the script. */
async function printProfile(room: Room, page: Page, title: string): Promise<void> {
  await page.goto(room.addressOf("empty.html"));
  const { builtFolder } = room.browsers[0]!;
  const shown = await profile(page, builtFolder, () =>
    page.evaluate(`import("/page.js").then(() => listPage.shownAt)`),
  );
  console.log(profileTable(`${title}, until it shows the list`, shown));
  console.log(profileTable(`${title}, from then on`, await profile(page, builtFolder, () => room.settle())));
}

/**
 * Chromium's estimate includes LevelDB's log, and so all recent writes, until the origin's databases have been closed
 * and opened again. Leaves the browser's tabs empty.
 */
async function storedBytesOf(room: Room, { pages }: Tabs): Promise<number> {
  for (const page of pages) await page.goto(room.addressOf("empty.html"));
  await pause(DATABASES_CLOSED_MS);
  return pages[0]!.evaluate(async () => {
    await indexedDB.databases();
    return (await navigator.storage.estimate()).usage ?? Number.NaN;
  });
}

/** Yields after each step, so that the systems take turns, and other load on the machine affects both alike. */
async function* figuresOf(
  room: Room,
  system: Joiner,
  { plan, progress }: Job,
): AsyncGenerator<void, Omit<EverydayFigures, OwnFigure>> {
  const [writer, page, browser] = [room.pages[0]!, room.pages.at(-1)!, room.browsers.at(-1)!];
  const fillMs = await fillMsOf(room, "fill");
  progress(`${system}: all items shown after ${fillMs.toFixed(0)} ms`);
  await room.settle();
  yield;
  const putMs = await putMsOf(writer, page);
  yield;
  // Each tab reloads once, so that both libraries have compacted their logs, as on any later day.
  for (const each of room.pages) await visit(room, each);
  await pause(CHECKPOINT_MS);
  await room.settle();

  const rounds: Pick<EverydayFigures, "reloadMs" | "reloadCpuMs" | "firstPageMs">[] = [];
  for (const round of range(1, plan.rounds + 1)) {
    yield;
    const firstPageMs = await visit(room, page, FIRST_PAGE);
    yield;
    let reloadMs = Number.NaN;
    const reloadCpuMs = await cpuMsOf(room.browsers, async () => (reloadMs = await visit(room, page)));
    rounds.push({ reloadMs, reloadCpuMs, firstPageMs });
    progress(
      `${system}, round ${round}: ${reloadMs.toFixed(0)} ms for the list, ${firstPageMs.toFixed(0)} for its start`,
    );
  }
  yield;
  const heapMb = (await browser.memoryBytes(page)) / 1e6;
  const isProfiled = plan.profile && system === "tabring";
  if (isProfiled) await printProfile(room, page, "A reload");
  const further = await room.addTab();
  if (isProfiled) await printProfile(room, further, "A further tab");
  const furtherTabMs = isProfiled ? Number.NaN : await visit(room, further);
  yield;
  // The tabs of a browser share y-indexeddb's database, but each has its own replica in Tabring.
  const storedMb = (await storedBytesOf(room, browser)) / (system === "tabring" ? browser.pages.length : 1) / 1e6;
  return { ...medians(rounds), furtherTabMs, heapMb, storedMb, putMs, fillMs };
}

export async function* everyday(job: Job): AsyncGenerator<EverydayRow> {
  const { tabs, plan, progress } = job;
  const folders = new Map<Joiner, string>();
  for (const system of SYSTEMS.filter((each) => plan.systems.includes(each))) {
    progress(`building the page of ${system}`);
    if (system !== "tabring") (await import("../compare/libraries.ts")).installLibraries();
    const source = system !== "tabring" ? "package" : plan.profile ? "profile" : plan.sources ? "sources" : "package";
    folders.set(system, await buildJoinPage(tabs.scope, system, source, "everyday"));
  }
  for (const layout of plan.layouts)
    for (const items of plan.items) {
      progress(`${layout}, ${items} items`);
      const scope = new Scope();
      tabs.scope.defer(() => scope.close());
      const turns = new Map<Joiner, ReturnType<typeof figuresOf>>();
      for (const [system, folder] of folders) {
        const room = await Room.open(scope, system, folder, layout, items);
        tabs.browserVersion = room.browsers[0]!.browserVersion;
        turns.set(system, figuresOf(room, system, job));
      }
      const figures = new Map<Joiner, Omit<EverydayFigures, OwnFigure>>();
      while (turns.size > 0)
        for (const [system, steps] of turns) {
          const { done, value } = await steps.next();
          if (done === true && turns.delete(system)) figures.set(system, value);
        }
      await scope.close();
      for (const [system, folder] of folders) {
        const inNewTabs = async (measure: (room: Room) => Promise<number>): Promise<number> => {
          const own = new Scope();
          tabs.scope.defer(() => own.close());
          return measure(await Room.open(own, system, folder, layout, items)).finally(() => own.close());
        };
        const atOnceMs = await inNewTabs((room) => fillMsOf(room, "fillAtOnce"));
        const byPutsMs = await inNewTabs((room) => fillMsOf(room, "fillByPuts"));
        progress(
          `${system}: ${atOnceMs.toFixed(0)} ms for all calls at once, ${byPutsMs.toFixed(0)} for a loop of puts`,
        );
        const storedPerSecond = await inNewTabs((room) => storedPerSecondOf(room, items));
        progress(`${system}: ${storedPerSecond.toFixed(0)} puts a second on all disks`);
        yield { kind: "everyday", system, layout, items, ...figures.get(system)!, atOnceMs, byPutsMs, storedPerSecond };
      }
    }
}
