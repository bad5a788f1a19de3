/** Tabs open one after another. Measures when each shows a key and when it has joined, in Tabring and in y-webrtc. */

import type { Page } from "@playwright/test";
import { startLibraryServer } from "../compare/start-server.ts";
import { type RatioRow, medians, ratioRow } from "../figures.ts";
import { Items, keyOf, range } from "../items.ts";
import { type Joiner, buildJoinPage } from "../join/pages.ts";
import type { Timeline, Visit } from "../join/timeline.ts";
import { profile, profileTable } from "../profile.ts";
import type { Job } from "../rounds.ts";
import { Scope } from "../scope.ts";
import { startSeed } from "../systems.ts";
import { Tabs } from "../tabs.ts";

const JOINERS: readonly Joiner[] = ["tabring", "y-webrtc"];
const TABS = 8;
/** With 1,000 keys, y-webrtc's first message is too large for a data channel, and it never synchronizes. */
const KEYS = 200;
/** The reported newcomers, as arguments of `slice` on all tabs. */
const GROUPS = { "tab 2": [1, 2], "tabs 5 to 8": [4, 8] } as const;
const HEADLINES = { shown: "show a key", joined: "have joined" } as const;
const WAITING = { polling: 100, timeout: 60_000 };

const ENTRIES = range(0, KEYS).map((key): [string, string] => [
  keyOf(key),
  new TextDecoder().decode(Items.of({ isText: true }).next(key)),
]);

/** The medians of the rounds. */
export interface JoinRow extends Timeline {
  readonly kind: "join";
  readonly system: Joiner;
  readonly tabs: string;
}

/** A new browser and server for one round of one system. */
interface Room {
  readonly tabs: Tabs;
  readonly server: unknown;
}

async function inRoom<Result>(
  job: Job,
  system: Joiner,
  builtFolder: string,
  work: (room: Room) => Promise<Result>,
): Promise<Result> {
  const scope = new Scope();
  job.tabs.scope.defer(() => scope.close());
  const tabs = Object.assign(new Tabs(scope, builtFolder), { usesSqlite: job.plan.sqlite });
  const startServer = async (): Promise<unknown> => {
    if (system === "tabring") return startSeed(tabs);
    const server = startLibraryServer(system, await scope.folder("data"));
    scope.defer(() => server.stop());
    return server.address;
  };
  const result = await work({ tabs, server: await startServer() });
  job.tabs.browserVersion = tabs.browserVersion;
  await scope.close();
  return result;
}

/** The fragment of the next tab's address. Each tab follows another key. */
function nextVisit({ tabs, server }: Room): string {
  const earlierTabs = tabs.pages.length;
  const [key, value] = ENTRIES[earlierTabs]!;
  return `#${encodeURIComponent(JSON.stringify({ server, earlierTabs, key, value } satisfies Visit))}`;
}

const timelineOf = (page: Page): Promise<Timeline> => page.evaluate(() => newcomer.timeline);

async function settle({ tabs }: Room): Promise<void> {
  for (const page of tabs.pages) {
    const library = await page.evaluateHandle(() => newcomer.library);
    await page.waitForFunction(
      ([opened, all]) => opened.isSettled(all),
      [library, tabs.pages.length] as const,
      WAITING,
    );
  }
  await tabs.quiet();
}

/** The first tab writes the keys. Each further tab opens when all earlier ones have settled. */
async function openTabs(room: Room, count: number): Promise<Timeline[]> {
  const timelines: Timeline[] = [];
  for (const tab of range(0, count)) {
    const page = await room.tabs.add(nextVisit(room));
    if (tab === 0)
      await page.evaluate(async (entries) => void (await (await newcomer.library).write(entries)), ENTRIES);
    timelines.push(await timelineOf(page));
    await settle(room);
  }
  return timelines;
}

/** A profiler does not survive a navigation, so the last tab starts as an empty page, and then imports the script. */
async function printProfiles(room: Room): Promise<void> {
  const { tabs } = room;
  await openTabs(room, TABS - 1);
  const page = await tabs.add(`empty.html${nextVisit(room)}`);
  await tabs.quiet();
  const earlier = await profile(tabs.pages[0]!, tabs.builtFolder, async () => {
    const own = await profile(page, tabs.builtFolder, () =>
      page.evaluate(`import("/page.js").then(() => newcomer.timeline)`),
    );
    console.log(profileTable(`Tab ${TABS}, until it has joined`, own));
    await settle(room);
  });
  console.log(profileTable(`The first tab, until the ring has settled with tab ${TABS}`, earlier));
}

async function printScripts(page: Page): Promise<void> {
  const lines = await page.evaluate(() =>
    (performance.getEntriesByType("resource") as PerformanceResourceTiming[]).map(
      ({ name, startTime, responseEnd, decodedBodySize }) =>
        [startTime, responseEnd, decodedBodySize / 1_000].map((each) => each.toFixed(0).padStart(7)).join("") +
        `  ${new URL(name).pathname}`,
    ),
  );
  console.log([`The requests of tab ${TABS}: start and end in ms, and kB`, ...lines].join("\n"));
}

export async function* join(job: Job): AsyncGenerator<JoinRow | RatioRow> {
  const { tabs, plan, progress } = job;
  progress("building the pages");
  (await import("../compare/libraries.ts")).installLibraries();
  const folders = {
    tabring: await buildJoinPage(tabs.scope, "tabring", plan.sources ? "sources" : "package"),
    "y-webrtc": await buildJoinPage(tabs.scope, "y-webrtc", "package"),
  };
  const rounds: Record<Joiner, Timeline[][]> = { tabring: [], "y-webrtc": [] };
  for (const round of range(1, plan.rounds + 1))
    for (const system of round % 2 === 1 ? JOINERS : JOINERS.toReversed())
      await inRoom(job, system, folders[system], async (room) => {
        const timelines = await openTabs(room, TABS);
        rounds[system].push(timelines);
        const times = timelines.slice(1).map(({ shown, joined }) => `${shown.toFixed(0)} / ${joined.toFixed(0)}`);
        progress(`${system}, round ${round}, ms until shown / joined: ${times.join(", ")}`);
        if (plan.profile && system === "tabring" && round === plan.rounds) await printScripts(room.tabs.pages.at(-1)!);
      });

  for (const [group, [from, before]] of Object.entries(GROUPS)) {
    const roundsOf = (system: Joiner): Timeline[] => rounds[system].map((all) => medians(all.slice(from, before)));
    for (const system of JOINERS) yield { kind: "join", system, tabs: group, ...medians(roundsOf(system)) };
    for (const step of ["shown", "joined"] as const) {
      const times = (system: Joiner): number[] => roundsOf(system).map((timeline) => timeline[step]);
      yield ratioRow(
        `ms until newcomers ${HEADLINES[step]}, ${group}`,
        times("tabring"),
        "y-webrtc",
        times("y-webrtc"),
      );
    }
  }
  if (!plan.profile) return;
  progress("profiling");
  await inRoom(job, "tabring", await buildJoinPage(tabs.scope, "tabring", "profile"), printProfiles);
}
