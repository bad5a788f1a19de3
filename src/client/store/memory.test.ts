/** Callers may modify what they passed to a store and what it returned, without affecting the stored data. */

import { afterEach, describe, expect, test } from "vitest";
import { utf8Decode, utf8Encode } from "../../base/bytes.ts";
import type { Codec, PutOptions } from "../api.ts";
import { json } from "./json.ts";
import { MemoryCluster, nodeId } from "../../testing/memory-cluster.ts";
import type { TabringStore } from "./store.ts";

let cluster: MemoryCluster;
afterEach(() => cluster.close());

const text = (bytes: Uint8Array): string => utf8Decode(bytes) ?? "not text";

/** What each node reads for a key, sorted. */
async function readEverywhere(key: string): Promise<string[][]> {
  const read = [];
  for (const store of cluster.stores) {
    const { values } = await cluster.clock.during(store.get(key));
    read.push(values.map(text).sort());
  }
  return read;
}

/** Mutates everything it can: reverses and truncates arrays, overwrites bytes and changes every field. */
function spoil(data: unknown): void {
  if (typeof data !== "object" || data === null || data instanceof Error) return;
  if (data instanceof Uint8Array) return void data.fill(0xff);
  for (const each of Object.values(data)) spoil(each);
  if (Array.isArray(data)) data.reverse().splice(1);
  else for (const name of Object.keys(data)) (data as Record<string, unknown>)[name] = "spoilt";
}

async function threeSiblings(key: string): Promise<void> {
  for (const [i, store] of cluster.stores.entries())
    await cluster.clock.during(store.put(key, utf8Encode(`from ${i + 1}`)));
}

const ALL = ["from 1", "from 2", "from 3"];

describe("the caller may change what a get returned", () => {
  test("reversing the siblings and writing without a context loses no other value", async () => {
    cluster = await MemoryCluster.of(3);
    await threeSiblings("carts/ada");
    for (const store of cluster.stores) {
      const got = await cluster.clock.during(store.get("carts/ada"));
      spoil(got.siblings);
      spoil(got.clock);
      spoil(got.report);
    }
    await cluster.clock.during(cluster.stores[0]!.put("carts/ada", utf8Encode("later")));
    expect(await readEverywhere("carts/ada")).toEqual([0, 1, 2].map(() => [...ALL, "later"]));
  });

  test("overwriting a returned value corrupts no record, in memory or on disk", async () => {
    cluster = await MemoryCluster.of(3);
    await threeSiblings("carts/ada");
    for (const store of cluster.stores) {
      const { values } = await cluster.clock.during(store.get("carts/ada"));
      for (const value of values) value.fill(0);
    }
    await cluster.clock.during(cluster.stores[0]!.put("carts/ada", utf8Encode("later")));
    expect(await readEverywhere("carts/ada")).toEqual([0, 1, 2].map(() => [...ALL, "later"]));
    for (const store of cluster.stores) {
      expect(await store.inspector.recordsOf("carts/ada")).toMatchObject({ damaged: false });
      expect(store.nodes().filter(({ self, link }) => !self && link === undefined)).toEqual([]);
    }
  });
});

describe("the caller may change what it gave to a put", () => {
  test.each([
    ["a Buffer", (value: string) => Buffer.from(value)],
    ["shared memory", (value: string) => new Uint8Array(new SharedArrayBuffer(value.length)).fill(value.charCodeAt(0))],
  ])("immediately, even if it is %s", async (_, bytesOf) => {
    cluster = await MemoryCluster.of(3);
    const bytes = bytesOf("aaaa");
    const options: { -readonly [Name in keyof PutOptions]: PutOptions[Name] } = { w: 3 };
    const put = cluster.stores[0]!.put("carts/ada", bytes, options);
    bytes.fill(0);
    options.w = 17;
    options.policy = "last-write-wins";
    await cluster.clock.during(put);
    expect(await readEverywhere("carts/ada")).toEqual([["aaaa"], ["aaaa"], ["aaaa"]]);
  });
});

test("changing what a store reports about itself does not change its next report", async () => {
  cluster = await MemoryCluster.of(3, "test", {}, { history: { carts: { keepMs: 60_000 } } });
  const { clock, stores } = cluster;
  const [store] = stores as [TabringStore];
  await clock.during(store.setBucket("carts", { r: 1 }));
  await clock.during(store.setBucket("books", { w: 3 }));
  await clock.during(store.put("carts/ada", utf8Encode("one")));
  store.faults.mute([nodeId(2)]);
  store.faults.cut([nodeId(3)]);
  store.faults.catchNext({ to: nodeId(2), kind: "ping", how: "drop", byMs: 0 });
  const looks: Record<string, () => unknown> = {
    buckets: () => store.buckets(),
    status: () => store.status,
    nodes: () => store.nodes(),
    "preference list": () => store.preferenceList("carts/ada"),
    owners: () => store.ring().owners,
    statistics: () => store.statistics(),
    view: () => store.inspector.view,
    "counted statistics": () => store.inspector.statistics,
    cut: () => store.faults.current,
    muted: () => store.faults.muted,
    "to be caught": () => store.faults.toCatch,
    "faults that are on": () => store.faults.on,
  };
  for (const [what, look] of Object.entries(looks)) {
    const before = structuredClone(look());
    spoil(look());
    expect(look(), what).toEqual(before);
  }
  store.faults.endAll();
  await clock.pass(10_000);
  await clock.during(store.put("carts/bob", utf8Encode("two")));
  expect(await readEverywhere("carts/bob")).toEqual([["two"], ["two"], ["two"]]);
});

test("listeners and observers may change their events", async () => {
  cluster = await MemoryCluster.of(3);
  const { clock, stores } = cluster;
  for (const store of stores) {
    store.inspector.observe({
      stepped: (event, effects) => [event, effects].forEach(spoil),
      stored: (_, __, record) => spoil(record),
    });
    for (const name of ["status", "membership", "trace", "siblings", "caught"] as const) store.on(name, spoil);
  }
  await threeSiblings("carts/ada");
  await clock.pass(5_000);
  expect(await readEverywhere("carts/ada")).toEqual([ALL, ALL, ALL]);
  expect(stores.map(({ status }) => status.state)).toEqual(["online", "online", "online"]);
});

describe("in a bucket", () => {
  test("a codec may keep and overwrite its buffers, and change the bytes that it decodes", async () => {
    cluster = await MemoryCluster.of(3);
    const scratch = new Uint8Array(4);
    const codec: Codec<string> = {
      encode: (value) => {
        scratch.set(utf8Encode(value));
        return scratch;
      },
      decode: (bytes) => {
        const value = text(bytes);
        bytes.fill(0);
        return value;
      },
    };
    const carts = cluster.stores[0]!.bucket("carts", { codec, reconcile: (values) => [...values].sort().join("+") });
    const puts = ["aaaa", "bbbb", "cccc"].map((value) => carts.put("ada", value));
    await cluster.clock.during(Promise.all(puts));
    const got = await cluster.clock.during(carts.get("ada"));
    expect(got.value).toBe("aaaa+bbbb+cccc");
    expect(got.siblings.map(({ value }) => text(value!)).sort()).toEqual(["aaaa", "bbbb", "cccc"]);
  });

  test("a reconciler that changes its input leaves the siblings as they are", async () => {
    cluster = await MemoryCluster.of(3);
    const reconcile = (carts: readonly string[][]): string[] => {
      const [first, ...others] = carts as [string[], ...string[][]];
      for (const cart of others) first.push(...cart.splice(0));
      return first.sort();
    };
    const carts = cluster.stores[0]!.bucket("carts", { codec: json<string[]>(), reconcile });
    for (const book of ["one", "two"]) await cluster.clock.during(carts.put("ada", [book]));
    const { value, values } = await cluster.clock.during(carts.get("ada"));
    expect(value).toEqual(["one", "two"]);
    expect([...values].sort()).toEqual([["one"], ["two"]]);
  });
});

test("an archive may come in one buffer that is refilled for each chunk", async () => {
  cluster = await MemoryCluster.of(1);
  const { clock, stores } = cluster;
  const [store] = stores as [TabringStore];
  for (let n = 0; n < 5; n++) await clock.during(store.put(`carts/${n}`, new Uint8Array(1_000).fill(n)));
  const chunks: Uint8Array[] = [];
  const options = { bucket: "carts" };
  const exported = store.export(options);
  options.bucket = "books";
  const read = async () => {
    for await (const chunk of exported) chunks.push(chunk);
  };
  await clock.during(read());
  const archive = Buffer.concat(chunks);
  const buffer = new Uint8Array(100);
  const info = await store.verifyArchive(async function* () {
    for (let at = 0; at < archive.length; at += buffer.length) {
      const part = archive.subarray(at, at + buffer.length);
      buffer.set(part);
      yield Promise.resolve(buffer.subarray(0, part.length));
    }
  });
  expect(info).toMatchObject({ prefix: "carts/", records: 5 });
});
