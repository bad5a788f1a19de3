/** What a list costs, and what it shows, when the device has seen it before. These tests count; they do not time. */

import { afterEach, expect, test, vi } from "vitest";
import type { ListOptions, Store } from "../../api.ts";
import { MemoryTransport } from "../../../host/driver/memory-transport.ts";
import { OfflineCluster } from "../../offline/testing/offline-cluster.ts";
import { dropSaved } from "../../offline/testing/saved-records.ts";
import { decodeMessage } from "../../../host/wire/codec.ts";
import { READER, guestRoom, notes, subscribed } from "./testing/guest-room.ts";

afterEach(() => void vi.restoreAllMocks());

const KEYS = 600;
const keyOf = (i: number): string => String(i).padStart(5, "0");
const entries = (count = KEYS) => Array.from({ length: count }, (_, i) => [keyOf(i), `${i}`.padEnd(100)] as const);
const listed = async (store: Store, options: ListOptions = {}) =>
  (await notes(store).list(options)).map(({ key, value, local }) => (local ? [key, value, local] : [key, value]));

/** Returns a function that gives the bytes of the `follow-*` messages, in both directions, since its last call. */
function meter(): () => number {
  let sum = 0;
  const { send } = Object.getOwnPropertyDescriptors(MemoryTransport.prototype);
  vi.spyOn(MemoryTransport.prototype, "send").mockImplementation(function (this: MemoryTransport, ...sent) {
    if (decodeMessage(sent[1].slice()).message.kind.startsWith("follow-")) sum += sent[1].length;
    send.value!.apply(this, sent);
  });
  return () => ([sum, (sum = 0)] as const)[0];
}

async function visited(count = KEYS) {
  const cluster = await OfflineCluster.withServers(1);
  const server = cluster.tabs[0]!;
  await cluster.during(notes(server.store).putMany(entries(count)));
  const tab = await cluster.light();
  const bytes = meter();
  await cluster.during(listed(tab.store));
  await cluster.pass(500);
  return { cluster, server, tab, bytes, first: bytes() };
}

test("a light client pays for the changes since its last visit, and shows exactly the server's list", async () => {
  const { cluster, server, tab, bytes, first } = await visited();
  await cluster.reload(tab);
  expect(await cluster.during(listed(tab.store))).toEqual(entries());
  expect(bytes() / first).toBeLessThan(0.02);

  await cluster.during(tab.store.close());
  await cluster.pass(40_000);
  const own = notes(server.store);
  await cluster.during(Promise.all([own.put(keyOf(7), "new"), own.delete(keyOf(300)), own.put("last", "new")]));
  dropSaved(tab.device!, `notes/${keyOf(400)}`);
  await cluster.reload(tab);
  bytes();
  expect(await cluster.during(listed(tab.store))).toEqual(await cluster.during(listed(server.store)));
  expect(bytes()).toBeLessThan(first * (0.02 + 50 / KEYS));
});

test.for<ListOptions>([{ limit: 50 }, { limit: 50, reverse: true, after: "00150" }])(
  "a cached page %j is not downloaded again",
  async (options) => {
    const { cluster, server, tab, bytes, first } = await visited(200);
    await cluster.reload(tab);
    expect(await cluster.during(listed(tab.store, options))).toEqual(
      await cluster.during(listed(server.store, options)),
    );
    expect(bytes()).toBeLessThan((first * 50 * 0.06) / 200);
  },
);

test("a live list downloads nothing again from a server that has restarted", async () => {
  const { cluster, server, tab, bytes, first } = await visited();
  const live = subscribed(notes(tab.store).live());
  await cluster.reload(server);
  await cluster.setOffline(tab, false);
  await cluster.during(notes(server.store).put("last", "new"));
  await cluster.pass(100);
  expect([live.state, live.current.length]).toEqual(["live", KEYS + 1]);
  expect(bytes() / first).toBeLessThan(0.03);
});

test("a cached list of several pages is announced twice: from the cache, and confirmed", async () => {
  const cluster = await OfflineCluster.of(1);
  const tab = cluster.tabs[0]!;
  await cluster.during(notes(tab.store).putMany(entries()));
  await cluster.reload(tab);
  const shown: unknown[] = [];
  const live = notes(tab.store).live();
  live.subscribe((all) => void (all.length > 0 && shown.push([all.length, all.filter(({ local }) => local).length])));
  await cluster.pass(3_000);
  expect(shown).toEqual([
    [KEYS, KEYS],
    [KEYS, 0],
  ]);
});

test("a member without a cache downloads nothing that its replica has", async () => {
  const cluster = await OfflineCluster.withServers(1, 1);
  const tab = cluster.tabs[1]!;
  await cluster.during(notes(cluster.tabs[0]!.store).putMany(entries()));
  const bytes = meter();
  expect(await cluster.during(listed(tab.store))).toEqual(entries());
  expect(bytes()).toBeLessThan(0.02 * 200 * KEYS);
});

test("a guest's second visit is small, and an idle minute of its live list takes three small renewals", async () => {
  const { cluster, member, ada } = await guestRoom(READER);
  await notes(member).putMany(entries());
  const bytes = meter();
  await listed(ada);
  const first = bytes();
  const live = subscribed(notes(await cluster.restart(1)).live());
  await cluster.pass(40_000);
  expect([live.state, live.current.length, bytes() / first < 0.02]).toEqual(["live", KEYS, true]);
  await cluster.pass(60_000);
  expect(bytes()).toBeLessThan(3 * 60);
  await notes(member).put("last", "new");
  await cluster.pass(100);
  expect(live.current).toHaveLength(KEYS + 1);
});

test("a list that takes minutes at 100 kbit is downloaded once, and is complete", async () => {
  const { cluster, member, ada } = await guestRoom(READER);
  await notes(member).putMany(entries(3).map(([key]) => [key, "x".repeat(450_000)]));
  cluster.throttle(1, { kbps: 100 });
  const bytes = meter();
  const listing = notes(ada).list();
  await cluster.pass(130_000);
  expect([(await listing).length, (await listing).complete]).toEqual([3, true]);
  expect(bytes()).toBeLessThan(1_360_000);
});

test("many long lists on a slow line take turns, and all of them complete", async () => {
  const { cluster, member, ada } = await guestRoom(READER);
  await notes(member).putMany(entries(20).map(([key], i) => [`${i % 5}/${key}`, "x".repeat(66_000)]));
  cluster.throttle(1, { kbps: 100 });
  const bytes = meter();
  const listings = [0, 1, 2, 3, 4].map((i) => notes(ada).list({ prefix: `${i}/` }));
  await cluster.pass(130_000);
  expect((await Promise.all(listings)).map(({ length, complete }) => complete && length)).toEqual([4, 4, 4, 4, 4]);
  expect(bytes()).toBeLessThan(1.02 * 20 * 66_000);
});

test("a sealed list is not downloaded again, and shows a value that changed without changing its size", async () => {
  const cluster = await OfflineCluster.withServers(1);
  const seal = "a".repeat(43);
  const sealed = (store: Store) => store.bucket<string>("notes", { seal });
  const [server, tab] = [cluster.tabs[0]!, await cluster.light()];
  await cluster.during(sealed(server.store).putMany(entries(300)));
  const bytes = meter();
  await cluster.during(sealed(tab.store).list());
  await cluster.pass(500);
  const first = bytes();
  await cluster.during(tab.store.close());
  await cluster.during(sealed(server.store).put(keyOf(7), "new".padEnd(100)));
  await cluster.reload(tab);
  const values = (await cluster.during(sealed(tab.store).list())).map(({ value }) => value);
  expect(values).toEqual(entries(300).map(([, value], i) => (i === 7 ? "new".padEnd(100) : value)));
  expect(bytes() / first).toBeLessThan(0.1);
});
