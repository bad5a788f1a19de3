/** Tests tables in real tabs: a leader whose page was frozen, and recovery after all tabs have closed. */

import { expect, test } from "../../playwright/index.ts";
import type { Got } from "../../src/client/api.ts";
import type { NodeId } from "../../src/core/dynamo/protocol/identifiers.ts";
import { STORE, openDevice } from "../support/devices.ts";
import { type DiskCluster, openDiskCluster } from "../support/disk-cluster.ts";
import { type Tab, Tabs } from "../support/tabs.ts";
import { seated } from "../support/table-seats.ts";

const ITEMS = 200;

interface Note {
  readonly day: string;
  readonly number: number;
  readonly text: string;
}

test.use({ tabringOptions: STORE });

let onDisk: DiskCluster | undefined;
test.afterEach(async () => {
  await onDisk?.close();
  onDisk = undefined;
});

const ownZone = (link: string): string => link.replace("/#", "/?own-zone#");

/** Opens tabs that count as separate devices, because the tabs of one browser get no votes when a server is present. */
async function openDevices(cluster: Tabs, count: number): Promise<void> {
  while (cluster.tabs.length < count) await (await cluster.openTab(ownZone(cluster.invite))).opened();
  await cluster.settled();
}

/** Opens three tabs and creates a table. Returns the id of the leader, which is the server's node. */
async function openWithTable(cluster: Tabs): Promise<NodeId> {
  await openDevices(cluster, 3);
  await cluster.tabs[0]!.page.evaluate(() =>
    window.tabring!.store.setTable("notes", { partition: "day", sort: "number" }),
  );
  return seated(cluster.tabs, { votes: 5 });
}

/** Writes the notes, with a timeout that is long enough for a new leader to be elected. */
async function write({ page }: Tab, notes: readonly Note[]): Promise<void> {
  await page.evaluate(async (all) => {
    const table = window.tabring!.store.table<Note>("notes");
    await Promise.all(all.map((note) => table.put(note, { timeoutMs: 30_000 })));
  }, notes);
}

/**
 * Performs a lease read, then freezes the page with a dialog in the same task. A second read starts immediately after
 * the dialog closes, before any timer or message can tell the node that it is no longer the leader.
 */
function readAroundFreeze({ page }: Tab, clockStops: boolean): Promise<{ before: Got<Note>; after: Got<Note> }> {
  return page.evaluate(async (clockStops) => {
    const table = window.tabring!.store.table<Note>("notes");
    // After waking, the tab has no links and fails with `no-majority` until it reconnects. Retry until the first
    // result.
    const read = (): Promise<Got<Note>> =>
      table.get({ day: "today", number: 0 }, { timeoutMs: 30_000 }).catch((error: Error & { code?: string }) => {
        if (error.code !== "no-majority") throw error;
        return read();
      });
    let before = await read();
    while (before.report.proof !== "lease") before = await read();
    const now = performance.now.bind(performance);
    const frozenAt = now();
    alert("Nothing runs in this page.");
    const frozenMs = now() - frozenAt;
    if (clockStops) performance.now = () => now() - frozenMs;
    return { before, after: await read() };
  }, clockStops);
}

test("a leader that wakes from a freeze reads its successor's write, also if its clock stood still @long", async ({
  tabring,
}) => {
  const cluster = await openDevice(tabring, { link: ownZone(tabring.link) });
  await cluster.tabs[0]!.opened();
  const server = await openWithTable(cluster);
  // Cut off only the server's node. Signaling keeps working, so that a tab can reconnect when it wakes.
  for (const tab of cluster.tabs) await tab.cut([server]);
  await write(cluster.tabs[0]!, [{ day: "today", number: 0, text: "0" }]);

  // The second round also stops the page's monotonic clock, as happens while a Mac or a Linux computer sleeps.
  for (const [freeze, clockStops] of [false, true].entries()) {
    const node = await seated(cluster.tabs, { votes: 3 });
    const leader = await cluster.tabOf(node);
    const frozen = leader.page.waitForEvent("dialog");
    const reads = readAroundFreeze(leader, clockStops);
    const dialog = await frozen;
    const note = { day: "today", number: 0, text: `${freeze + 1}` };
    await write(
      cluster.tabs.find((tab) => tab !== leader)!,
      [note],
    );
    await dialog.dismiss();

    const { before, after } = await reads;
    expect(before).toMatchObject({ item: { text: `${freeze}` }, report: { by: node } });
    expect(after.item).toEqual(note);
    expect(after.report.term).toBeGreaterThan(before.report.term);
  }
  expect(cluster.tabs.flatMap(({ uncaught }) => uncaught)).toEqual([]);
});

test("after all tabs have closed, at once or in turn, and a server restart, a new tab reads all @long", async ({
  context,
}) => {
  const cluster = (onDisk = await openDiskCluster(0));
  await openWithTable(cluster);
  const notesOf = (day: string): Note[] =>
    Array.from({ length: ITEMS }, (_, number) => ({ day, number, text: `${day} ${number}` }));
  const assertAll = async (tab: Tab, day: string): Promise<void> => {
    await tab.opened();
    const { items } = await tab.page.evaluate(async (day) => {
      await window.tabring!.store.ready();
      return window.tabring!.store.table<Note>("notes").query(day, { timeoutMs: 30_000 });
    }, day);
    expect(items).toEqual(notesOf(day));
  };
  const restartServer = async (): Promise<void> => {
    await cluster.server.kill();
    cluster.server = await cluster.server.restart();
  };

  // All tabs close at once, so the votes stay on this browser's disks.
  await write(cluster.tabs[1]!, notesOf("monday"));
  await Promise.all([...cluster.tabs].map((tab) => cluster.closeTab(tab)));
  await restartServer();
  await assertAll(await cluster.openTab(), "monday");

  // The tabs close one by one, so the votes move to the server and even another browser can read everything.
  await openDevices(cluster, 3);
  await seated(cluster.tabs, { votes: 5 });
  await write(cluster.tabs[2]!, notesOf("tuesday"));
  while (cluster.tabs.length > 1) {
    await cluster.closeTab(cluster.tabs.at(-1)!);
    await seated(cluster.tabs, { votes: 1 });
  }
  await cluster.closeTab(cluster.tabs[0]!);
  await restartServer();
  const stranger = await new Tabs(context).openTab(cluster.invite);
  for (const day of ["monday", "tuesday"]) await assertAll(stranger, day);
});

test("after a browser with three tabs has quit without a goodbye, another device writes at once", async ({
  tabring,
}) => {
  const cluster = await openDevice(tabring);
  await cluster.growTo(3);
  const [first] = cluster.tabs as [Tab];
  await first.page.evaluate(() => window.tabring!.store.setTable("notes", { partition: "day", sort: "number" }));
  await seated(cluster.tabs, { votes: 1 });
  await Promise.all([...cluster.tabs].map((tab) => cluster.killTab(tab)));
  const device = (await openDevice(tabring)).tabs[0]!;
  await device.opened();
  await device.page.evaluate(() => window.tabring!.store.ready());
  await write(device, [{ day: "today", number: 0, text: "written" }]);
  expect((await device.status())?.tables).toMatchObject({ available: true, missing: [] });
});
