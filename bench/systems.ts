/** Opens the systems under test in tabs, starts their servers, and connects the tabs. */

import { mkdir, writeFile } from "node:fs/promises";
import { join } from "node:path";
import type { Page } from "@playwright/test";
import { PEERS, type PeerName } from "./compare/peers.ts";
import { startLibraryServer } from "./compare/start-server.ts";
import type { OpenStoreOptions } from "../src/index.ts";
import { parseInvite } from "../src/client/open/invite.ts";
import { ChildServer } from "../src/server/testing/child-server.ts";
import type { SystemName } from "./page.ts";
import { type Tabs, call } from "./tabs.ts";

export const TABS = 3;
const LINKING = { polling: 50, timeout: 60_000 };

/** The system that a measurement is about. Tabring shares its tabs with the baseline. */
export type Subject = "tabring" | PeerName;

/** Opens three tabs, and returns the names of the systems that run in them. */
export async function openSystems(tabs: Tabs, subject: Subject): Promise<readonly SystemName[]> {
  await tabs.grow(TABS);
  if (subject !== "tabring") {
    await openPeer(tabs, subject);
    return [subject];
  }
  await openBaseline(tabs);
  await joinTabring(tabs, await startSeed(tabs));
  return ["tabring", "floor"];
}

/** Opens the baseline in three tabs, each of which stores every key. */
export async function openBaseline(tabs: Tabs): Promise<void> {
  await tabs.grow(TABS);
  await tabs.all("openBaseline");
  await link(tabs.pages, "floor");
}

/** Opens `of` tabs with a sharded baseline, in which three of the tabs own each key. */
export async function openShardedBaseline(tabs: Tabs, of: number): Promise<void> {
  await tabs.grow(of);
  await Promise.all(tabs.pages.map((page, tab) => call(page, "openBaseline", { tab, of })));
  await link(tabs.pages, "floor");
}

/** Starts a server that provides signaling and a seed node that stores no data. Returns the options to join it. */
export async function startSeed({ scope }: Pick<Tabs, "scope">): Promise<OpenStoreOptions> {
  const data = await scope.folder("data");
  const server = await ChildServer.launch(["--port", "0", "--data", data]);
  scope.defer(() => server.ended("SIGKILL"));
  server.process.stderr?.pipe(process.stderr);
  const invite = await server.invite();
  return { ...parseInvite(invite)!, seeds: [`ws://${new URL(invite).host}/signal`] };
}

function waitFor(page: Page, condition: (count: number) => boolean, count: number): Promise<unknown> {
  return page.waitForFunction(condition, count, LINKING).catch(async (cause: unknown) => {
    throw new Error(`The ring did not settle. One tab sees: ${await call(page, "ringInWords")}`, { cause });
  });
}

/** Opens a store in each tab, and waits until the ring has settled. */
export async function joinTabring(tabs: Tabs, options: OpenStoreOptions): Promise<void> {
  for (const [earlier, page] of tabs.pages.entries()) {
    await call(page, "openTabring", options);
    // If many tabs negotiate their links at once on a small machine, some time out and stay relayed by the server.
    await waitFor(page, (others) => window.bench.directLinks() >= others, earlier);
  }
  await untilSettled(tabs);
}

export async function untilSettled({ pages }: Tabs): Promise<void> {
  for (const page of pages) await waitFor(page, (members) => window.bench.settled(members), pages.length);
}

async function openPeer({ scope, pages, builtFolder }: Tabs, name: PeerName): Promise<void> {
  const { scriptsOf } = await import("./compare/libraries.ts");
  await mkdir(join(builtFolder, name), { recursive: true });
  for (const [file, script] of await scriptsOf(PEERS[name])) await writeFile(join(builtFolder, name, file), script);
  const server = startLibraryServer(name, await scope.folder("data"));
  scope.defer(() => server.stop());
  for (const [earlier, page] of pages.entries()) {
    await call(page, "openPeer", `/${name}/page.js`, await server.address);
    await page.waitForFunction((others) => window.bench.peer!.isLinked(others), earlier, LINKING);
  }
  await link(pages, "receipts");
}

/** Connects each pair of tabs by passing their WebRTC offer and answer between them. */
async function link(pages: readonly Page[], what: "floor" | "receipts"): Promise<void> {
  for (const [i, answering] of pages.entries())
    for (const offering of pages.slice(0, i)) {
      const offer = await offering.evaluate((what) => window.bench[what]!.offer(), what);
      const { sdp } = await answering.evaluate(({ what, sdp }) => window.bench[what]!.answer(sdp), { what, ...offer });
      await offering.evaluate(({ what, peer, sdp }) => window.bench[what]!.accept(peer, sdp), { what, ...offer, sdp });
    }
  for (const page of pages) await page.evaluate((what) => window.bench[what]!.linked(), what);
}
