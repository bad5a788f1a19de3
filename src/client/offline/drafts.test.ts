/** Tests that a write is on the device before it touches the network, and takes effect once. */

import { describe, expect, test, vi } from "vitest";
import type { Bucket, Store } from "../api.ts";
import { add, conflictsOf, counter, edited, excluding, including, record, setOf } from "../../crdt.ts";
import { MemoryDevice } from "../../host/driver/device-disk.ts";
import { newSealKey } from "../store/access/secret.ts";
import { INTERNALS } from "../store/internals.ts";
import { OpenPages } from "./open-pages.ts";
import { OfflineCluster, type Tab } from "./testing/offline-cluster.ts";

const seal = newSealKey();
const notes = <Value>(store: Store) => store.bucket<Value>("notes");
const cards = (store: Store) => store.bucket("cards", record());
const votes = (store: Store) => store.bucket("votes", counter());
const tags = (store: Store) => store.bucket("tags", setOf<string>());
const sealed = (store: Store) => store.bucket("sealed", { seal });
const BUCKETS = {
  cleared: (store: Store) => store.bucket("cleared"),
  notes,
  sealed,
  cards,
  votes,
  tags,
} as unknown as Record<string, (store: Store) => Bucket<unknown>>;
const plus = (by: number) => (count: unknown) => Number(count ?? 0) + by;
const CARD = { title: "Tent", column: "todo" };

/** Each kind of write: its bucket, the key's earlier value, the call, and the value that the key must end with. */
const WRITES: [
  bucket: string,
  before: unknown,
  write: (bucket: Bucket<unknown>, key: string) => Promise<unknown>,
  after: unknown,
][] = [
  ["notes", undefined, (bucket, key) => bucket.put(key, "new"), "new"],
  ["notes", "old", (bucket, key) => bucket.put(key, "new"), "new"],
  ["notes", undefined, (bucket, key) => bucket.update(key, plus(1)), 1],
  ["notes", 5, (bucket, key) => bucket.update(key, plus(1)), 6],
  ["notes", undefined, (bucket, key) => bucket.create(key, "first"), "first"],
  ["notes", "old", (bucket, key) => bucket.delete(key), undefined],
  ["notes", undefined, (bucket, key) => bucket.putMany([[key, "many"]]), "many"],
  ["notes", "old", (bucket, key) => bucket.deleteMany([key]), undefined],
  ["cleared", "old", (bucket) => bucket.clear(), undefined],
  ["notes", 0, (bucket, key) => Promise.all([1, 2, 3].map((by) => bucket.update(key, plus(by)))), 6],
  ["sealed", undefined, (bucket, key) => bucket.put(key, "secret"), "secret"],
  ["sealed", "old", (bucket, key) => bucket.update(key, (text) => `${String(text)}!`), "old!"],
  ["cards", undefined, (bucket, key) => bucket.put(key, CARD), CARD],
  ["cards", undefined, (bucket, key) => bucket.create(key, CARD), CARD],
  [
    "cards",
    CARD,
    (bucket, key) => bucket.update(key, (card) => ({ ...(card as object), column: "done" })),
    { ...CARD, column: "done" },
  ],
  ["cards", CARD, (bucket, key) => bucket.putMany([[key, { ...CARD, title: "Stove" }]]), { ...CARD, title: "Stove" }],
  ["cards", CARD, (bucket, key) => bucket.delete(key), undefined],
  [
    "votes",
    undefined,
    (bucket, key) => Promise.all([1, 2].map((by) => bucket.update(key, add(by) as never))),
    { total: 3 },
  ],
  ["tags", undefined, (bucket, key) => bucket.update(key, including("sea") as never), new Set(["sea"])],
];
const EXPECTED = WRITES.map(([, , , after]) => after);

async function setUp(role: string) {
  const cluster = await OfflineCluster.withServers(1, role === "member" ? 1 : 0);
  const [server, phone] = [cluster.tabs[0]!, role === "member" ? cluster.tabs[1]! : await cluster.light()];
  return { cluster, during: cluster.during, server, phone };
}

async function withEarlierValues(role: string) {
  const { cluster, during, server, phone } = await setUp(role);
  for (const [at, [name, before]] of WRITES.entries()) {
    if (before !== undefined) await during(BUCKETS[name]!(server.store).put(`${at}`, before));
    if (before !== undefined) await during(BUCKETS[name]!(phone.store).get(`${at}`));
  }
  await cluster.pass(1_000);
  const writeAll = () => WRITES.map(([name, , write], at) => write(BUCKETS[name]!(phone.store), `${at}`));
  return { cluster, during, server, phone, writeAll };
}

const readAll = ({ store }: Tab) => Promise.all(WRITES.map(([name], at) => BUCKETS[name]!(store).get(`${at}`)));

function follow({ store }: Tab, bucket: (store: Store) => unknown) {
  const list = (bucket(store) as Bucket<unknown>).live();
  list.subscribe(() => undefined);
  return list;
}

describe.each(["light client", "member"])("a %s on a silent link", (role) => {
  test.each(["reload", "crash"] as const)("delivers every kind of write once after a %s", async (end) => {
    const { cluster, during, server, phone, writeAll } = await withEarlierValues(role);
    await cluster.setOffline(phone, true, 0);
    for (const writing of writeAll()) writing.catch(() => undefined);
    await cluster.pass(1);
    expect(phone.store.unspread.current).toBeGreaterThanOrEqual(WRITES.length);
    await cluster[end](phone);
    expect((await during(readAll(phone))).map(({ value }) => value)).toEqual(EXPECTED);
    await cluster.setOffline(phone, false, 30_000);
    const found = await during(readAll(server));
    expect(found.map(({ value }) => value)).toEqual(EXPECTED);
    expect(found.map(({ siblings }) => siblings.length)).toEqual(WRITES.map(() => 1));
    await cluster.reload(phone);
    await cluster.pass(1_000);
    expect([
      phone.store.unspread.current,
      [...phone.device!.values.keys()].filter((name) => /^(outbox|page-)/.test(name)),
    ]).toEqual([0, []]);
  });

  test("shows every kind of write in its live lists at once", async () => {
    const { cluster, phone, writeAll } = await withEarlierValues(role);
    const lists = Object.fromEntries(Object.entries(BUCKETS).map(([name, bucket]) => [name, follow(phone, bucket)]));
    await cluster.pass(1_000);
    await cluster.setOffline(phone, true, 0);
    const writing = Promise.all(writeAll());
    await cluster.pass(1);
    expect(WRITES.map(([name], at) => lists[name]!.current.find(({ key }) => key === `${at}`)?.value)).toEqual(
      EXPECTED,
    );
    await cluster.during(writing);
  });
});

test("a key under a followed prefix is written without a read", async () => {
  const { cluster, during, server, phone, writeAll } = await withEarlierValues("light client");
  for (const bucket of Object.values(BUCKETS)) follow(phone, bucket);
  await cluster.pass(1_000);
  const reads = () => phone.store.statistics().gets.requests;
  const before = reads();
  expect(before).toBeGreaterThan(0);
  await during(Promise.all(writeAll()));
  expect(reads() - before).toBe(0);
  expect((await during(readAll(server))).map(({ value }) => value)).toEqual(EXPECTED);
});

test("writes of a followed key that has just changed elsewhere build on that change", async () => {
  const { cluster, during, server, phone } = await setUp("light client");
  await during(Promise.all([cards(server.store).put("gone", CARD), notes(server.store).put("count", 1)]));
  for (const bucket of [cards, notes]) follow(phone, bucket);
  await cluster.pass(1_000);
  // The members' pushes are lost, so the phone's lists are live but out of date.
  await cluster.setOffline(phone, true, 0);
  await during(cards(server.store).update("gone", (card) => ({ ...card, column: "done" })));
  await during(Promise.all([notes(server.store).put("count", 10), notes(server.store).put("new", "theirs")]));
  await cluster.setOffline(phone, false, 0);
  const [own, theirs] = [notes(phone.store), notes(server.store)];
  await during(Promise.all([cards(phone.store).delete("gone"), own.update("count", plus(1)), own.put("new", "mine")]));
  const found = await during(Promise.all([cards(server.store).get("gone"), theirs.get("count"), theirs.get("new")]));
  expect(found.map(({ values }) => values)).toEqual([[], [11], ["mine"]]);
});

test("changes that are run again on a newer value count once, and add no actors", async () => {
  const { during, server, phone } = await setUp("light client");
  for (let round = 0; round < 10; round++) {
    await during(votes(server.store).update("a", add(100)));
    await during(Promise.all([1, 2, 3].map((by) => votes(phone.store).update("a", add(by)))));
  }
  const { value, siblings, clock } = await during(votes(server.store).get("a"));
  const [, shares] = JSON.parse(new TextDecoder().decode(siblings[0]!.value!)) as [string, unknown[]];
  expect([value?.total, siblings.length, clock.length]).toEqual([1_060, 1, 2]);
  expect(shares.length).toBeLessThanOrEqual(2);
});

test("a removal from a set that the device has not read removes the item", async () => {
  const { during, server, phone } = await setUp("light client");
  await during(tags(server.store).update("a", including("sea", "sun")));
  expect((await during(tags(phone.store).update("a", excluding("sea")))).value).toEqual(new Set(["sun"]));
});

test("successive puts of a record that changed elsewhere leave no conflict with themselves", async () => {
  const { cluster, during, server, phone } = await setUp("light client");
  await during(cards(server.store).put("a", CARD));
  await during(cards(phone.store).get("a"));
  await during(cards(server.store).update("a", (card) => ({ ...card, column: "done" })));
  const puts = ["S", "St", "S"].map((title) => cards(phone.store).put("a", { ...CARD, title }));
  await cluster.during(Promise.all(puts));
  const { value } = await during(cards(server.store).get("a"));
  expect([value, conflictsOf(value)]).toEqual([{ title: "S", column: "done" }, {}]);
});

test("a put of a record replaces what an update in flight has added", async () => {
  const { during, server, phone } = await setUp("light client");
  const bucket = cards(phone.store);
  await during(bucket.put("a", CARD));
  await during(Promise.all([bucket.update("a", (card) => ({ ...card, urgent: true })), bucket.put("a", CARD)]));
  expect((await during(cards(server.store).get("a"))).value).toEqual(CARD);
});

test("a call on a key does not overtake an earlier bulk call", async () => {
  const { during, server, phone } = await setUp("light client");
  const keys = Array.from({ length: 40 }, (_, i) => `${i}`);
  const finish = (card: unknown) => ({ ...(card as object), column: "done" });
  const calls = ["notes", "cards"].map((name) => BUCKETS[name]!(phone.store));
  await during(
    Promise.all(
      calls.flatMap((bucket) => [bucket.putMany(keys.map((key) => [key, CARD])), bucket.update("39", finish)]),
    ),
  );
  for (const bucket of [notes, cards])
    expect((await during(bucket(server.store).get("39"))).values).toEqual([finish(CARD)]);
});

test("unspread stays above 0 while drafts are planned again", async () => {
  const { during, server, phone } = await setUp("light client");
  await during(notes(server.store).put("a", 1));
  const counts: number[] = [];
  const bucket = notes(phone.store);
  const writing = Promise.all([bucket.create("a", 0), bucket.update("a", plus(1)), bucket.update("a", plus(1))]);
  phone.store.unspread.subscribe((count) => counts.push(count));
  await during(writing);
  expect(counts.indexOf(0)).toBe(counts.length - 1);
});

test("a change whose key is evicted while it waits for its read does not replace the real value", async () => {
  const { cluster, during, server, phone } = await setUp("light client");
  await during(tags(phone.store).update("a", including("sea")));
  await cluster.setOffline(phone, true, 0);
  const writing = tags(phone.store).update("a", including("sun"));
  await cluster.pass(10);
  phone.store[INTERNALS][1].cache.clear();
  await during(writing);
  await cluster.setOffline(phone, false);
  expect((await during(tags(server.store).get("a"))).value).toEqual(new Set(["sea", "sun"]));
});

test("a removal from a set that only a live list still has survives a reload", async () => {
  const { cluster, during, server, phone } = await setUp("light client");
  await during(tags(phone.store).update("a", including("sea", "sun")));
  await cluster.setOffline(phone, true);
  follow(phone, tags);
  phone.store[INTERNALS][1].cache.clear();
  await during(tags(phone.store).update("a", excluding("sea")));
  await cluster.reload(phone);
  await cluster.setOffline(phone, false);
  expect((await during(tags(server.store).get("a"))).value).toEqual(new Set(["sun"]));
});

test("a write that supersedes later drafts is not sent before the disk has their successors", async () => {
  const { cluster, during, server, phone } = await setUp("light client");
  await during(tags(phone.store).update("a", including("sea")));
  await during(tags(server.store).update("a", including("sky")));
  await cluster.pass(5_000);
  // The disk completes the transaction with the first drafts, and is slow from then on.
  const disk = phone.store[INTERNALS][0].parts().device!;
  const write = disk.write.bind(disk);
  vi.spyOn(disk, "write")
    .mockImplementationOnce(write)
    .mockImplementation(() => new Promise(() => undefined));
  // The read holds the second call back, so that the first is sent by itself.
  const bucket = tags(phone.store);
  void Promise.allSettled([
    bucket.update("a", including("sun")),
    bucket.get("a"),
    bucket.update("a", including("sand")),
  ]);
  await cluster.pass(100);
  expect((await during(tags(server.store).get("a"))).value).toEqual(new Set(["sea", "sky"]));
});

test("a call that fails takes back its draft, and the calls behind it go on without it", async () => {
  const { cluster, during, server, phone } = await setUp("light client");
  await during(Promise.all([notes(phone.store).put("list", []), cards(phone.store).put("a", CARD)]));
  await cluster.setOffline(phone, true, 0);
  const stop = new AbortController();
  const append = (item: string, options = {}) =>
    notes<string[]>(phone.store).update("list", (items = []) => [...items, item], options);
  const failing = [
    append("aborted", { signal: stop.signal }),
    cards(phone.store).put("a", { ...CARD, title: "Stove" }, { signal: stop.signal }),
  ];
  const later = [append("kept"), cards(phone.store).put("a", { title: "Stove", column: "done" })];
  for (const writing of later) writing.catch(() => undefined);
  await cluster.pass(10);
  stop.abort(new Error("stopped"));
  for (const writing of await Promise.allSettled(failing)) expect(writing.status).toBe("rejected");
  await during(Promise.all(later));
  await cluster.crash(phone);
  await cluster.setOffline(phone, false);
  expect((await during(notes(server.store).get("list"))).values).toEqual([["kept"]]);
  expect((await during(cards(server.store).get("a"))).value).toEqual({ title: "Stove", column: "done" });
});

test("a put of a record that is repeated after failures writes its fields", async () => {
  const { during, server, phone } = await setUp("light client");
  await during(cards(phone.store).put("a", CARD));
  const stop = new AbortController();
  const drafts = [
    { ...CARD, title: "Stove" },
    { title: "Stove", column: "done" },
  ];
  const failing = Promise.allSettled(drafts.map((card) => cards(phone.store).put("a", card, { signal: stop.signal })));
  stop.abort();
  expect(await during(failing)).toMatchObject([{ status: "rejected" }, { status: "rejected" }]);
  await during(cards(phone.store).put("a", drafts[1]!));
  expect((await during(cards(server.store).get("a"))).value).toEqual(drafts[1]);
});

test("a failed call leaves the finished write that its draft had replaced", async () => {
  const { cluster, during, server, phone } = await setUp("light client");
  await cluster.setOffline(phone, true);
  await during(notes(phone.store).put("a", "saved"));
  const stop = new AbortController();
  const writing = notes(phone.store).update("a", () => (stop.abort(new Error("stopped")), "aborted"), {
    signal: stop.signal,
  });
  await expect(during(writing)).rejects.toThrow("stopped");
  await cluster.crash(phone);
  await cluster.setOffline(phone, false);
  expect((await during(notes(server.store).get("a"))).values).toEqual(["saved"]);
});

test("a read does not see a write that is called after it", async () => {
  const { during, phone } = await setUp("light client");
  await during(notes(phone.store).put("a", "first"));
  const [{ value }] = await during(Promise.all([notes(phone.store).get("a"), notes(phone.store).put("a", "second")]));
  expect(value).toBe("first");
});

test("a call that its store's closing interrupts says that the write is in the outbox", async () => {
  const { cluster, phone } = await setUp("light client");
  await cluster.setOffline(phone, true, 0);
  const writing = notes(phone.store)
    .put("a", "tea")
    .catch((error: unknown) => error);
  await cluster.reload(phone);
  expect(await cluster.during(writing)).toMatchObject({
    name: "NotReadyError",
    message: expect.stringContaining("Do not repeat") as unknown,
  });
  expect(phone.store.unspread.current).toBe(1);
});

test("another tab does not send a draft whose call may still change it", async () => {
  const { cluster, during, server, phone } = await setUp("light client");
  const second = await cluster.light(phone.device);
  await during(notes(phone.store).put("count", 1));
  await during(notes(server.store).update("count", plus(10)));
  await cluster.setOffline(phone, true, 0);
  const writing = notes(phone.store).update("count", plus(100));
  await cluster.pass(1_000);
  expect(second.store.unspread.current).toBe(1);
  await cluster.setOffline(phone, false, 0);
  await during(writing);
  expect((await during(notes(server.store).get("count"))).values).toEqual([111]);
});

describe("clear", () => {
  async function withStaleCache() {
    const { cluster, during, server, phone } = await setUp("light client");
    await during(notes(phone.store).putMany(["known", "changed", "gone"].map((key) => [key, "old"] as const)));
    await during(notes(server.store).putMany(["changed", "unknown"].map((key) => [key, "new"] as const)));
    await during(notes(server.store).get("gone"));
    await during(notes(server.store).delete("gone"));
    return { cluster, during, server, phone };
  }

  test("deletes what the nodes have, whatever the cache had", async () => {
    const { during, server, phone } = await withStaleCache();
    const counts: number[] = [];
    const clearing = notes(phone.store).clear();
    phone.store.unspread.subscribe((count) => counts.push(count));
    expect((await during(clearing)).deleted).toEqual(["changed", "known", "unknown"]);
    expect(counts.indexOf(0)).toBe(counts.length - 1);
    expect((await during(notes(server.store).get("changed"))).siblings).toMatchObject([{ value: null }]);
  });

  test("takes back its deletes if it refuses an incomplete list", async () => {
    const { cluster, during, server, phone } = await withStaleCache();
    await cluster.setOffline(phone, true, 0);
    await expect(during(notes(phone.store).clear())).rejects.toMatchObject({ name: "IncompleteListError" });
    await cluster.crash(phone);
    await cluster.setOffline(phone, false);
    expect(await during(notes(server.store).list())).toHaveLength(3);
  });
});

test("an update that throws on an unknown key is counted until the nodes have its result", async () => {
  const { cluster, during, server, phone } = await setUp("light client");
  await during(notes(server.store).put("list", ["tea"]));
  await cluster.setOffline(phone, true, 0);
  const writing = notes<string[]>(phone.store).update("list", (items) => items!.concat("jam"));
  await cluster.pass(200);
  expect(phone.store.unspread.current).toBe(1);
  await cluster.setOffline(phone, false, 0);
  expect((await during(writing)).value).toEqual(["tea", "jam"]);
  expect(phone.store.unspread.current).toBe(0);
});

test.each(["online", "from the outbox"])("a write that one of two servers stores %s is not counted", async (how) => {
  const cluster = await OfflineCluster.withServers(2);
  const [second, phone] = [cluster.tabs[1]!, await cluster.light()];
  await cluster.setOffline(second, true, 0);
  if (how !== "online") await cluster.setOffline(phone, true, 0);
  expect(await cluster.during(notes(phone.store).put("a", "tea"))).toMatchObject({ reached: false });
  await cluster.setOffline(phone, false, 5_000);
  const { outbox } = phone.store[INTERNALS][1];
  expect([phone.store.unspread.current, [...outbox.keys()]]).toEqual([0, ["notes/a"]]);
  await cluster.setOffline(second, false, 60_000);
  expect([phone.store.unspread.current, [...outbox.keys()]]).toEqual([0, []]);
});

test("signOut deletes an entry that a server has, although it still waits for its quorum", async () => {
  const cluster = await OfflineCluster.withServers(2);
  const phone = await cluster.light();
  await cluster.setOffline(cluster.tabs[1]!, true, 0);
  expect(await cluster.during(notes(phone.store).put("a", "tea"))).toMatchObject({ reached: false });
  await cluster.during(phone.store.signOut());
  expect([...phone.device!.values.keys()]).toEqual([]);
});

describe.each(["after", "before"])(
  "an addition that a page made %s its first link, and just before a crash",
  (when) => {
    test.each(["ends", "is cut off by a reload", "finds a newer value"])(
      "is undone by a removal that %s",
      async (how) => {
        const { cluster, during, server, phone } = await setUp("light client");
        await during(tags(phone.store).update("a", including("sun")));
        await cluster.setOffline(phone, true, 0);
        if (when === "before") await cluster.reload(phone);
        void Promise.allSettled([tags(phone.store).update("a", including("sea"))]);
        await cluster.pass(1);
        // Closing the first page would take so long that it is taken for gone, so it just stays offline.
        const left = new MemoryDevice();
        for (const [name, value] of phone.device!.values) left.values.set(name, value);
        const next = await cluster.light(left);
        expect(await during(tags(next.store).list())).toMatchObject([{ value: new Set(["sun", "sea"]) }]);
        if (how === "finds a newer value") await during(tags(server.store).update("a", including("sun")));
        const removing = tags(next.store).update("a", excluding("sea"));
        await (how.includes("reload") ? Promise.allSettled([removing, cluster.reload(next)]) : during(removing));
        await cluster.pass(20_000);
        expect((await during(tags(server.store).get("a"))).value).toEqual(new Set(["sun"]));
        expect(next.store.unspread.current).toBe(0);
      },
    );
  },
);

test("other tabs count a write that only the member's own node has as soon as it resolves", async () => {
  const { cluster, during, phone } = await setUp("member");
  const second = await cluster.light(phone.device);
  await cluster.setOffline(second, true, 0);
  await cluster.setOffline(phone, true);
  expect(await during(notes(phone.store).put("a", "tea"))).toMatchObject({ reached: false });
  await cluster.pass(1);
  expect(second.store.unspread.current).toBe(1);
});

test.each(["put", "putMany", "edited"])(
  "%s replaces the fields of a record that a page wrote just before a crash",
  async (how) => {
    const { cluster, during, server, phone } = await setUp("light client");
    await during(cards(phone.store).put("a", CARD));
    await cluster.setOffline(phone, true, 0);
    void Promise.allSettled([cards(phone.store).put("a", { ...CARD, title: "Tarp", note: "wet" })]);
    await cluster.pass(1);
    const left = new MemoryDevice();
    for (const [name, value] of phone.device!.values) left.values.set(name, value);
    const next = cards((await cluster.light(left)).store);
    const shown = (await during(next.list()))[0]!.value;
    expect(shown).toMatchObject({ title: "Tarp", note: "wet" });
    const wanted = { ...CARD, title: "Stove" };
    if (how === "put") await during(next.put("a", wanted));
    else if (how === "putMany") await during(next.putMany([["a", wanted]]));
    else await during(next.update("a", edited(shown, wanted)));
    await cluster.pass(20_000);
    const { value } = await during(cards(server.store).get("a"));
    expect([value, conflictsOf(value)]).toEqual([wanted, {}]);
  },
);

test("an update that runs again does not drop the put of a crashed page that it was built on", async () => {
  const { cluster, during, server, phone } = await setUp("light client");
  await cluster.setOffline(phone, true, 0);
  void Promise.allSettled([notes(phone.store).put("a", 10)]);
  await cluster.pass(200);
  await cluster.crash(phone);
  await cluster.pass(10_000);
  await during(notes(phone.store).update("a", plus(1)));
  await cluster.setOffline(phone, false);
  expect((await during(notes(server.store).get("a"))).values).toEqual([11]);
});

const AS_BYTE = {
  codec: { encode: (n: number) => Uint8Array.of(n), decode: (bytes: Uint8Array) => bytes[0]! },
  ...({ offline: "keep", overwrites: "seen", conflicts: "newest" } as const),
};

test.each([
  ["JSON", {}],
  ["bytes", AS_BYTE],
])("an update of %s counts once if another tab has taken its page for gone and built on it", async (_, options) => {
  const { cluster, during, phone } = await setUp("light client");
  const numbers = ({ store }: typeof phone) => store.bucket<number>("notes", options);
  await during(numbers(phone).put("a", 0));
  const second = await cluster.light(phone.device);
  await cluster.setOffline(second, true);
  vi.spyOn(OpenPages.prototype, "isElsewhere").mockReturnValue(false);
  await cluster.setOffline(phone, true, 0);
  const first = numbers(phone).update("a", plus(1));
  await cluster.pass(10);
  expect((await during(numbers(second).update("a", plus(10)))).value).toBe(11);
  await during(first);
  expect((await during(numbers(phone).get("a"))).values).toEqual([11]);
});
