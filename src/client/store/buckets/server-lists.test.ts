/** What the clients of keeping servers see in their lists, and what that costs. These tests count; they do not time. */

import { afterEach, expect, test, vi } from "vitest";
import type { ListOptions } from "../../api.ts";
import { Prng } from "../../../base/prng.ts";
import { sample } from "../../../base/testing/sample.ts";
import { DiskWindow } from "../../../core/extensions/follow/disk-window.ts";
import { FollowServer } from "../../../core/extensions/follow/follow-server.ts";
import { MemoryStorage } from "../../../host/driver/memory-storage.ts";
import { MemoryCluster, nodeId } from "../../../testing/memory-cluster.ts";
import type { TabringStore } from "../store.ts";
import { INTERNALS } from "../internals.ts";
import { json } from "../json.ts";
import type { StoreParts } from "../parts.ts";

let cluster: MemoryCluster;
afterEach(async () => {
  await cluster.close();
  vi.restoreAllMocks();
});

const during = <Result>(result: Promise<Result>): Promise<Result> => cluster.clock.during(result);
const numbered = (count: number) => Array.from({ length: count }, (_, i) => String(i).padStart(4, "0"));
const store = (n: number) => cluster.stores.findLast(({ status }) => status.node === nodeId(n))!;
const fill = (prefix: string, count: number) =>
  during(Promise.all(numbered(count).map((key) => store(1).put(`notes/${prefix}${key}`, json().encode(key)))));

async function startServers(count: number, parts: Partial<StoreParts> = {}) {
  cluster = new MemoryCluster("test");
  cluster.partsOf = (n) => (n <= count ? { zone: `keeper:${n}`, isServer: true, ...parts } : {});
  for (let n = 1; n <= count; n++) await cluster.open(n);
  await cluster.clock.pass(10_000);
}

function liveAt(reader: TabringStore, options?: ListOptions) {
  const live = reader.bucket<string>("notes").live(options ?? {});
  live.subscribe(() => undefined);
  return live;
}

function relayedBytes(): number {
  const open = cluster.stores.filter(({ status }) => status.state !== "closed");
  return open.reduce((sum, each) => sum + (each[INTERNALS][0].driver().inspect()!.sizes["relayedBytes"] ?? 0), 0);
}

test.for([1, 3])("%i servers keep no open list in memory, also after a tab has joined", async (count) => {
  await startServers(count);
  await fill("", 300);
  const live = liveAt(await cluster.open(10, true));
  await cluster.clock.pass(1_000);
  expect([live.current?.length, relayedBytes()]).toEqual([300, 0]);
  const states = new Set<string>();
  live.subscribe(() => states.add(live.state));
  await during((await cluster.open(5)).bucket("notes").put("new", "new"));
  await cluster.clock.pass(100);
  expect(live.current).toHaveLength(301);
  await cluster.clock.pass(65_000);
  expect([relayedBytes(), ...states]).toEqual([0, "live"]);
});

test.for([1, 3])(
  "among %i servers, an import makes no other list stale, and none renews with itself",
  async (count) => {
    await startServers(count);
    const reader = await cluster.open(10, true);
    for (const prefix of numbered(20)) liveAt(reader, { prefix: `quiet-${prefix}/` });
    const busy = liveAt(reader, { prefix: "busy/" });
    await cluster.clock.pass(25_000);
    const [asked, own] = [vi.spyOn(FollowServer.prototype, "onMessage"), vi.spyOn(FollowServer.prototype, "onOwn")];
    await fill("busy/", 1_100);
    await cluster.clock.pass(25_000);
    expect(busy.current).toHaveLength(1_100);
    const prefixes = asked.mock.calls.flatMap(([, message]) => ("prefix" in message ? message.prefix : []));
    expect(prefixes.filter((prefix) => prefix.includes("quiet"))).toEqual([]);
    expect(own).not.toHaveBeenCalled();
  },
);

test.for([1, 1_000])(
  "%i writes that are stored while the first page is being read are listed at once",
  async (count) => {
    await startServers(1);
    const reader = await cluster.open(10, true);
    let release = () => {};
    vi.spyOn(MemoryStorage.prototype, "listKeys").mockReturnValueOnce(
      new Promise((done) => (release = () => done([]))),
    );
    const live = liveAt(reader);
    await cluster.clock.pass(100);
    await fill("", count);
    release();
    await cluster.clock.pass(100);
    expect(live.current).toHaveLength(count);
  },
);

test("a page of 20 reads little of a long list, even behind its deleted keys", async () => {
  await startServers(1, { cachedRecordsMax: 1 });
  await fill("", 900);
  const notes = (await cluster.open(10, true)).bucket<string>("notes");
  const reads = vi.spyOn(MemoryStorage.prototype, "read");
  expect(await during(notes.list({ limit: 20, reverse: true }))).toHaveLength(20);
  expect(reads.mock.calls.flat(2).length).toBeLessThanOrEqual(25);
  await during(Promise.all(numbered(300).map((key) => store(1).bucket("notes").delete(key))));
  reads.mockClear();
  expect((await during(notes.list({ limit: 20 }))).map(({ key }) => key)).toEqual(numbered(320).slice(300));
  expect(reads.mock.calls.flat(2).length).toBeLessThan(600);
});

test("a newcomer to a shared list of the newest 20 reads only those", async () => {
  await startServers(3);
  await fill("a", 30);
  // Enough readers that every server has the window.
  for (let n = 20; n < 28; n++) liveAt(await cluster.open(n, true), { limit: 20, reverse: true });
  await cluster.clock.pass(5_000);
  await fill("b", 200);
  const [newcomer, pages] = [await cluster.open(11, true), vi.spyOn(DiskWindow.prototype, "onRead")];
  expect(await during(newcomer.bucket("notes").list({ limit: 20, reverse: true }))).toHaveLength(20);
  expect(pages.mock.calls[0]![2].found.count).toBeLessThanOrEqual(25);
});

test("a late hint for a slow server does not bring a deleted row back", async () => {
  await startServers(3);
  const readers = [];
  for (let n = 10; n < 16; n++) readers.push(await cluster.open(n, true));
  vi.spyOn(store(3)[INTERNALS][0].parts().storage, "commit").mockImplementationOnce(
    () => new Promise((done) => cluster.clock.after(15_000, done)),
  );
  await fill("", 1);
  const notes = store(2).bucket("notes");
  await during(notes.get("0000").then(() => notes.delete("0000")));
  const lists = readers.map((reader) => liveAt(reader));
  await cluster.clock.pass(16_000);
  expect(lists.map(({ state, current }) => `${state} ${current.length}`)).toEqual(lists.map(() => "live 0"));
});

test.for([...Array(sample(10)).keys()])("lists match a model while members come and go, seed %i", async (seed) => {
  const [random, count] = [Prng.fromNumber(seed), seed % 2 === 0 ? 1 : 3];
  await startServers(count, { cachedRecordsMax: 4 });
  const reader = await cluster.open(10, true);
  const pages: ListOptions[] = [{}, { limit: 2 }, { limit: 1, after: "0010" }, { limit: 3, reverse: true }];
  const lives = pages.map((page) => liveAt(reader, page));
  const model = new Map<string, string>();
  const rowsOf = (entries: readonly { key: string; value: string }[] = []) =>
    entries.map((row) => [row.key, row.value]);
  for (let round = 0; round < 8; round++) {
    const event = random.pick(["none", "restart", "tab"]);
    if (event === "tab")
      await (store(5) === undefined ? cluster.open(5) : during(store(5).close()).then(() => cluster.open(5)));
    if (event === "restart") await during(store(count).close()).then(() => cluster.open(count));
    if (event !== "none") await cluster.clock.pass(25_000);
    const notes = store(random.between(1, count)).bucket<string>("notes");
    for (const key of numbered(30).slice(random.below(16)).slice(0, 14))
      if (round % 2 === 0 && model.set(key, `${round}`)) await during(notes.update(key, () => `${round}`));
      else if (model.delete(key)) await during(notes.get(key).then(() => notes.delete(key)));
    await cluster.clock.pass(2_000);
    const all = [...model].sort(([a], [b]) => a.localeCompare(b));
    for (const [i, page] of pages.entries()) {
      const rows = (page.reverse ? [...all].reverse() : all).filter(([key]) => key > (page.after ?? ""));
      expect(rowsOf(lives[i]!.current), `round ${round}, page ${i}`).toEqual(rows.slice(0, page.limit));
    }
  }
});
