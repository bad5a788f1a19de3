/** Listeners cannot disturb the store: the node performs all its effects, and every other listener is called. */

import { afterEach, beforeEach, expect, test } from "vitest";
import { utf8Encode } from "../../base/bytes.ts";
import { MemoryCluster } from "../../testing/memory-cluster.ts";

let cluster: MemoryCluster;
/** Errors that reached the platform because nobody caught them. */
let reported: string[];
const before = { uncaughtException: [], unhandledRejection: [] } as Record<string, NodeJS.UncaughtExceptionListener[]>;

beforeEach(() => {
  reported = [];
  for (const name of Object.keys(before)) {
    before[name] = process.listeners(name as "uncaughtException");
    process.removeAllListeners(name);
    process.on(name, (error) => reported.push(String(error)));
  }
});
afterEach(async () => {
  await cluster.close();
  for (const [name, listeners] of Object.entries(before)) {
    process.removeAllListeners(name);
    for (const listener of listeners) process.on(name, listener);
  }
});

const fault = () => {
  throw new Error("a fault of the page");
};

test("listeners that throw fail no request, and the platform reports their errors", async () => {
  cluster = await MemoryCluster.of(3);
  const { clock, stores } = cluster;
  const heard = new Set<string>();
  for (const store of stores)
    for (const name of ["trace", "status", "membership", "siblings"] as const) {
      store.on(name, fault);
      store.on(name, () => heard.add(name));
    }
  for (let n = 0; n < 20; n++) await clock.during(stores[n % 3]!.put(`carts/${n % 5}`, utf8Encode(`${n}`)));
  const { values } = await clock.during(stores[0]!.get("carts/0"));
  stores[0]!.faults.heal();
  await clock.pass(1_000);
  expect(values).toHaveLength(4);
  expect([...heard].sort()).toEqual(["membership", "siblings", "status", "trace"]);
  expect(new Set(reported)).toEqual(new Set(["Error: a fault of the page"]));
});

test("an async listener that rejects is reported too", async () => {
  cluster = await MemoryCluster.of(1);
  const { clock, stores } = cluster;
  const listener: () => unknown = () => Promise.reject(new Error("a fault of the page"));
  stores[0]!.on("status", listener);
  await clock.during(stores[0]!.put("carts/ada", utf8Encode("one")));
  stores[0]!.faults.heal();
  await clock.pass(5_000);
  expect(reported).toContain("Error: a fault of the page");
});

test("a node can leave although every listener throws", async () => {
  cluster = await MemoryCluster.of(4);
  const { clock, stores } = cluster;
  const leaving = stores[3]!;
  for (const name of ["trace", "status", "departed"] as const) leaving.on(name, fault);
  await clock.during(leaving.leave());
  expect(cluster.discarded).toEqual([4]);
});

test("a write from a listener is handled after the step that reported the event", async () => {
  cluster = await MemoryCluster.of(1);
  const { clock, stores } = cluster;
  const [store] = stores;
  const set: Promise<void>[] = [];
  store!.on("trace", ({ note }) => {
    if (note.what === "bucket" && note.bucket === "carts") set.push(store!.setBucket("books", { w: 1 }));
  });
  await clock.during(store!.setBucket("carts", { r: 1 }));
  await clock.during(Promise.all(set));
  await store!.close();
  const again = await cluster.open(1);
  expect(again.buckets().map(({ name }) => name)).toEqual(["books", "carts"]);
});

test("a listener that is added or removed during an event does not get that event", async () => {
  cluster = await MemoryCluster.of(1);
  const { clock, stores } = cluster;
  const [store] = stores;
  const heard: string[] = [];
  const again = (times: number): void => {
    const off = store!.on("siblings", () => {
      heard.push(`turn ${times}`);
      off();
      if (times < 9) again(times + 1);
    });
  };
  again(1);
  const removed = new AbortController();
  store!.on("siblings", () => removed.abort());
  store!.on("siblings", () => heard.push("removed"), { signal: removed.signal });
  for (const value of ["one", "two"]) await clock.during(store!.put("carts/ada", utf8Encode(value)));
  await clock.during(store!.get("carts/ada"));
  expect(heard).toEqual(["turn 1"]);
  await clock.during(store!.get("carts/ada"));
  expect(heard).toEqual(["turn 1", "turn 2"]);
});

test("one signal can remove many listeners, and an aborted signal adds none", async () => {
  cluster = await MemoryCluster.of(1);
  const { clock, stores } = cluster;
  const [store] = stores;
  const page = new AbortController();
  const { signal } = page;
  let kept = 0;
  const add = signal.addEventListener.bind(signal);
  const remove = signal.removeEventListener.bind(signal);
  signal.addEventListener = (...args: Parameters<typeof add>) => {
    kept++;
    add(...args);
  };
  signal.removeEventListener = (...args: Parameters<typeof remove>) => {
    kept--;
    remove(...args);
  };
  for (let i = 0; i < 100; i++) store!.on("status", () => undefined, { signal })();
  for (let i = 0; i < 5; i++) await clock.during(store!.get("carts/ada", { signal }));
  expect(kept).toBe(0);

  let heard = 0;
  for (const name of ["trace", "status"] as const) store!.on(name, () => heard++, { signal });
  page.abort();
  store!.on("trace", () => heard++, { signal });
  await clock.during(store!.put("carts/ada", utf8Encode("one")));
  await clock.pass(1_000);
  expect(heard).toBe(0);
});

test("a progress listener that throws stops neither an export nor a restore", async () => {
  cluster = await MemoryCluster.of(3);
  const { clock, stores } = cluster;
  const [store] = stores;
  for (let n = 0; n < 5; n++) await clock.during(store!.put(`carts/${n}`, utf8Encode(`${n}`)));
  const chunks: Uint8Array[] = [];
  const read = async () => {
    for await (const chunk of store!.export({ onProgress: fault })) chunks.push(chunk);
  };
  await clock.during(read());
  const copy = store!.restore(Buffer.concat(chunks), { bucket: "carts", into: "copies", onProgress: fault });
  expect(await clock.during(copy)).toMatchObject({ written: 5 });
});
