/** How much lists and live values read and send, and what their limits are. These tests count; they do not time. */

import { afterEach, expect, test, vi } from "vitest";
import type { Entry, ListOptions, Live } from "../../api.ts";
import { FollowLimitError } from "../../../base/errors.ts";
import { Prng } from "../../../base/prng.ts";
import { defaultConfig } from "../../../core/dynamo/protocol/config.ts";
import type { Message } from "../../../core/dynamo/protocol/message.ts";
import { MemoryStorage } from "../../../host/driver/memory-storage.ts";
import { MemoryTransport } from "../../../host/driver/memory-transport.ts";
import { json } from "../json.ts";
import { MemoryCluster, nodeId } from "../../../testing/memory-cluster.ts";
import type { TabringStore } from "../store.ts";
import { decodeMessage } from "../../../host/wire/codec.ts";

let cluster: MemoryCluster;
const { followedMax } = defaultConfig;
afterEach(async () => {
  await cluster.close();
  vi.restoreAllMocks();
  Object.assign(defaultConfig, { followedMax });
});

const during = <Result>(result: Promise<Result>): Promise<Result> => cluster.clock.during(result);
const keysOf = (entries: readonly Entry<unknown>[]): string[] => entries.map(({ key }) => key);
const numbered = (count: number, from = 0) =>
  Array.from({ length: count }, (_, i) => String(from + i).padStart(5, "0"));
const store = (n: number): TabringStore => cluster.stores.findLast(({ status }) => status.node === nodeId(n))!;

function shown<Value extends Live<unknown>>(live: Value): Value {
  live.subscribe(() => undefined);
  return live;
}

async function fill(at: TabringStore, bucket: string, keys: readonly string[]): Promise<void> {
  for (let i = 0; i < keys.length; i += 1_000)
    await during(
      Promise.all(keys.slice(i, i + 1_000).map((key) => at.put(`${bucket}/${key}`, json<string>().encode(key)))),
    );
}

/** Records the `follow-*` messages that are sent from now on. */
function watchMessages(): { readonly to: string; readonly message: Message }[] {
  const sent: { to: string; message: Message }[] = [];
  const { send } = Object.getOwnPropertyDescriptors(MemoryTransport.prototype);
  vi.spyOn(MemoryTransport.prototype, "send").mockImplementation(function (this: MemoryTransport, to, bytes, lane) {
    const { message } = decodeMessage(bytes.slice());
    if (message.kind.startsWith("follow-")) sent.push({ to, message });
    send.value!.call(this, to, bytes, lane);
  });
  return sent;
}
const count = (sent: ReturnType<typeof watchMessages>, kind: Message["kind"]) =>
  sent.filter(({ message }) => message.kind === kind).length;

test.for(["with", "without"])(
  "a page of 20 reads at most 25 of 2,000 records, on a disk %s an index",
  async (index) => {
    cluster = await MemoryCluster.of(1);
    await fill(store(1), "other", numbered(1_000));
    await fill(store(1), "notes", numbered(1_000));
    await during(store(1).close());
    // After a restart, no records are cached in memory.
    const storage = new MemoryStorage({ disk: cluster.disks.get(1)! });
    cluster.storageOf = () => (index === "with" ? storage : Object.assign(storage, { listKeys: undefined }));
    const notes = (await cluster.open(1)).bucket<string>("notes");
    // Without an index, the first list scans the disk, and later writes keep its keys up to date.
    if (index === "without") await during(notes.list({ prefix: "none" }));
    await during(notes.put("00501+", "new"));
    const [reads, scans] = [vi.spyOn(storage, "read"), vi.spyOn(storage, "scan")];
    const pages: [ListOptions, string[]][] = [
      [{}, numbered(20)],
      [{ after: "00500" }, ["00501", "00501+", ...numbered(18, 502)]],
      [{ reverse: true }, numbered(20, 980).reverse()],
      [{ prefix: "003", after: "00350", reverse: true }, numbered(20, 330).reverse()],
    ];
    for (const [options, keys] of pages) {
      reads.mockClear();
      expect(keysOf(await during(notes.list({ ...options, limit: 20 })))).toEqual(keys);
      expect(reads.mock.calls.flat(2).length).toBeLessThanOrEqual(25);
    }
    expect(scans).not.toHaveBeenCalled();
  },
);

test("pages on members and light clients match a model as keys change and expire", async () => {
  cluster = await MemoryCluster.of(5);
  const readers = [store(2), await cluster.open(6), await cluster.open(7, true)];
  const notes = store(1).bucket<string>("notes");
  const pages: ListOptions[] = [
    { limit: 2 },
    { limit: 1, after: "00010" },
    { after: "00025" },
    { limit: 3, reverse: true },
  ];
  const lives = readers.map((reader) => pages.map((page) => shown(reader.bucket<string>("notes").live(page))));
  const random = Prng.fromNumber(4);
  const present = new Set<string>();
  for (let round = 0; round < 12; round++) {
    // Change runs of adjacent keys, so that a page loses more keys in one step than it has prefetched.
    const run = numbered(14, [0, 8, 16][random.below(3)]);
    const kind = round % 2 === 0 ? "put" : random.pick(["delete", "delete", "expire"])!;
    const change = (key: string) =>
      kind === "delete" ? notes.delete(key) : notes.put(key, key, kind === "put" ? {} : { expiresMs: 200 });
    await during(Promise.all(run.map(change)));
    for (const key of run) present[kind === "put" ? "add" : "delete"](key);
    await cluster.clock.pass(1_000);
    const wanted = pages.map(({ limit, reverse, after = "" }) => {
      const keys = [...present].filter((key) => key > after).sort();
      return (reverse === true ? keys.reverse() : keys).slice(0, limit);
    });
    for (const [i, reader] of readers.entries()) {
      expect(
        lives[i]!.map(({ current }) => keysOf(current)),
        `round ${round}, reader ${i}`,
      ).toEqual(wanted);
      const page = await during(reader.bucket("notes").list({ limit: 4 }));
      expect(keysOf(page)).toEqual([...present].sort().slice(0, 4));
    }
  }
});

test("a prefix with an accent finds both of its forms, and reads no keys between them", async () => {
  cluster = await MemoryCluster.of(1);
  const [composed, apart] = [["é1", "é2"], numbered(9).map((key) => `e\u0301${key}`)];
  await fill(store(1), "names", [...composed, ...apart, "f", "z"]);
  const names = store(1).bucket<string>("names");
  const lists = vi.spyOn(MemoryStorage.prototype, "listKeys");
  expect(keysOf(await during(names.list({ prefix: "é", limit: 10 })))).toEqual([...apart, "é1"]);
  expect(keysOf(await during(names.list({ prefix: "é", limit: 3 })))).toEqual(apart.slice(0, 3));
  expect(keysOf(await during(names.list({ prefix: "é", limit: 3, reverse: true })))).toEqual(["é2", "é1", apart[8]]);
  const listed = await Promise.all(lists.mock.results.map(({ value }) => value as Promise<string[]>));
  expect(listed.flat()).not.toContain("names/f");
});

test("live(key) asks only the key's holders, renews with one message for each, and gets each value once", async () => {
  cluster = await MemoryCluster.of(8);
  const ownersOf = (key: string) =>
    store(1)
      .preferenceList(`notes/${key}`)
      .flatMap(({ node, role }) => (role === "owner" ? [node] : []));
  const keys = numbered(200)
    .filter((key) => !ownersOf(key).includes(nodeId(1)))
    .slice(0, 20);
  const sent = watchMessages();
  const lives = keys.map((key) => shown(store(1).bucket<string>("notes").live(key)));
  await cluster.clock.pass(2_000);
  const asked = sent.flatMap(({ to, message }) =>
    message.kind === "follow-request" ? [`${message.prefix} ${to}`] : [],
  );
  expect(asked.sort()).toEqual(keys.flatMap((key) => ownersOf(key).map((node) => `notes/${key} ${node}`)).sort());

  sent.length = 0;
  await fill(store(2), "notes", keys);
  await cluster.clock.pass(50);
  expect(lives.map(({ current }) => current)).toEqual(keys);
  await cluster.clock.pass(10_000);
  const peers = new Set(keys.flatMap(ownersOf)).size;
  const kinds = ["follow-news", "follow-version", "follow-renew", "follow-request"] as const;
  expect(kinds.map((kind) => count(sent, kind))).toEqual([20, 40, peers, 0]);
});

test("a live page is not sent changes beyond its end", async () => {
  cluster = await MemoryCluster.of(4);
  await fill(store(2), "notes", numbered(40));
  const page = shown(store(1).bucket("notes").live({ limit: 4 }));
  await cluster.clock.pass(2_000);
  const sent = watchMessages();
  await fill(store(2), "notes", numbered(20, 40));
  expect([keysOf(page.current), sent]).toEqual([numbered(4), []]);
});

test("30 light clients of one member get all of their 40 live values each", async () => {
  cluster = await MemoryCluster.of(1);
  for (let n = 2; n <= 31; n++) await cluster.start(n, true);
  await cluster.clock.pass(5_000);
  const keys = numbered(1_200);
  const lives = keys.map((key, i) =>
    shown(
      store(2 + (i % 30))
        .bucket<string>("notes")
        .live(key),
    ),
  );
  await cluster.clock.pass(1_000);
  await fill(store(1), "notes", keys);
  await cluster.clock.pass(50);
  expect(lives.map(({ current, state }) => `${current} ${state}`)).toEqual(keys.map((key) => `${key} live`));
});

test("a list and a live list without a limit have more than 10,000 keys", async () => {
  cluster = await MemoryCluster.of(1);
  const notes = store(1).bucket<string>("notes");
  await fill(store(1), "notes", numbered(10_001));
  const live = shown(notes.live());
  expect(await during(notes.list())).toHaveLength(10_001);
  await during(notes.put("last", "one more"));
  expect([live.current.length, live.current.at(-1)!.key]).toEqual([10_002, "last"]);
});

test.for(["store", "relay"])("above a %s's limit, lists and live values fail, then recover", async (limit) => {
  Object.assign(defaultConfig, { followedMax: limit === "store" ? 4 : 1 });
  cluster = await MemoryCluster.of(1);
  Object.assign(defaultConfig, { followedMax });
  const notes = (limit === "store" ? store(1) : await cluster.open(2, true)).bucket<string>("notes");
  await during(notes.put("last", "tea"));
  const stops = numbered(4).map((key) => notes.live(key).subscribe(() => undefined));
  await cluster.clock.pass(1_000);
  const reported = vi.fn();
  const { queueMicrotask } = globalThis;
  vi.spyOn(globalThis, "queueMicrotask").mockImplementation((task) =>
    queueMicrotask(() => {
      try {
        task();
      } catch (error) {
        reported(error);
      }
    }),
  );
  const last = shown(notes.live("last"));
  await expect(during(notes.list())).rejects.toBeInstanceOf(FollowLimitError);
  await cluster.clock.pass(12_000);
  expect([last.state, reported.mock.calls]).toEqual(["offline", [[expect.any(FollowLimitError)]]]);
  for (const stop of stops) stop();
  await cluster.clock.pass(45_000);
  expect([last.state, last.current]).toEqual(["live", "tea"]);
});

test("a server that keeps data lists all keys right after the tabs close, and names unreached nodes", async () => {
  cluster = new MemoryCluster("test", {}, { dormantAfterMs: Infinity });
  cluster.partsOf = (n) => (n === 1 ? { zone: "keeper:server", isServer: true } : {});
  for (const n of [1, 2, 3, 4, 5]) await cluster.open(n);
  await fill(store(2), "notes", numbered(50));
  const whole = await during(store(1).bucket("notes").list({ limit: 60 }));
  expect([whole.length, whole.complete, whole.unreached]).toEqual([50, true, []]);
  const tabs = [2, 3, 4, 5];
  await during(Promise.all(tabs.map((n) => store(n).close())));
  const alone = await during(store(1).bucket("notes").list());
  expect([keysOf(alone), alone.complete, alone.unreached]).toEqual([numbered(50), false, tabs.map(nodeId)]);
  const strict = store(1).bucket("notes", { codec: json() });
  await expect(during(strict.list())).rejects.toMatchObject({ code: "incomplete-list", unreached: tabs.map(nodeId) });
  const relayed = await during((await cluster.start(9, true)).bucket("notes").list());
  expect([relayed.length, relayed.complete, relayed.unreached]).toEqual([50, false, tabs.map(nodeId)]);
});

test("a live page and a live value keep updating while their holders become dormant and return", async () => {
  cluster = new MemoryCluster("test");
  cluster.partsOf = (n) => (n === 1 ? { zone: "keeper:server", isServer: true } : {});
  for (const n of [1, 2, 3, 4, 5]) await cluster.open(n);
  await fill(store(2), "notes", numbered(30, 10));
  const notes = store(2).bucket<string>("notes");
  const [page, value] = [shown(notes.live({ limit: 2 })), shown(notes.live("00001"))];
  const seen = () => [page.state, keysOf(page.current), value.state, value.current];
  await during(Promise.all([3, 4, 5].map((n) => store(n).close())));
  await cluster.clock.pass(60_000);
  await fill(store(1), "notes", ["00001"]);
  await cluster.clock.pass(50);
  expect(seen()).toEqual(["live", ["00001", "00010"], "live", "00001"]);
  for (const n of [3, 4, 5]) await cluster.open(n);
  await during(store(4).bucket("notes").delete("00001"));
  await cluster.clock.pass(50);
  expect(seen()).toEqual(["live", ["00010", "00011"], "live", undefined]);
});
