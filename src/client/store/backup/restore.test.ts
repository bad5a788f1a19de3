/** Restores and rewinds after keys were deleted, overwritten or have expired. */

import { getEventListeners } from "node:events";
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import type { RestoreOptions } from "../../api.ts";
import { utf8Encode } from "../../../base/bytes.ts";
import { add, counter } from "../../../crdt.ts";
import { MemoryCluster } from "../../../testing/memory-cluster.ts";
import { INTERNALS, type StoreInternals } from "../internals.ts";

let cluster: MemoryCluster;
beforeEach(async () => {
  cluster = await MemoryCluster.of(3, "test", {}, { history: { notes: { keepMs: 3_600_000 } } });
});
afterEach(() => cluster.close());
const during = <Result>(result: Promise<Result>): Promise<Result> => cluster.clock.during(result);
const store = () => cluster.stores[0]!;
const notes = (name = "notes") => store().bucket<string>(name);
const shown = async (name = "notes") =>
  Object.fromEntries((await during(cluster.stores[1]!.bucket(name).list())).map(({ key, value }) => [key, value]));

/** Exports now, and returns the function that restores the archive. */
async function backUp() {
  const chunks: Uint8Array[] = [];
  const read = async () => {
    for await (const chunk of store().export()) chunks.push(chunk);
  };
  await during(read());
  return async (options?: RestoreOptions) => {
    const report = await during(store().restore(Buffer.concat(chunks), options));
    await cluster.clock.pass(1_000);
    return { ...report, skipped: report.skipped?.toSorted((a, b) => (a.key < b.key ? -1 : 1)) };
  };
}

/** Writes siblings one after another. Null is a delete. */
async function siblings(key: string, ...values: readonly (string | null)[]): Promise<void> {
  for (const value of values) {
    await during(value === null ? store().delete(key) : store().put(key, utf8Encode(JSON.stringify(value))));
    await cluster.clock.pass(100);
  }
}

test.each(["siblings", "last-write-wins"] as const)("a restore brings deleted keys back: %s", async (policy) => {
  await during(store().setBucket("notes", { policy }));
  for (const key of ["deleted", "overwritten", "same", "gone before"]) await during(notes().put(key, "old"));
  await during(notes().delete("gone before"));
  const restore = await backUp();
  await during(notes().put("overwritten", "new"));
  for (const pauseMs of [100, 60_000]) {
    await cluster.clock.pass(pauseMs);
    await during(notes().delete("deleted"));
    expect(await restore()).toMatchObject({
      ...{ keys: 4, written: 1, broughtBack: 1, unchanged: 2, kept: 1 },
      keptBecause: { changed: 1, deleted: 0, expired: 0 },
      skipped: [{ key: "notes/overwritten", reason: "changed" }],
    });
    expect(await shown()).toEqual({ deleted: "old", overwritten: "new", same: "old" });
    expect(await restore()).toMatchObject({ written: 0, unchanged: 3, kept: 1 });
  }
});

test.each(["keep", "beside", "replace"] as const)('deleted: "keep" reports deleted keys: %s', async (existing) => {
  await during(notes().put("a", "old"));
  const restore = await backUp();
  await during(notes().delete("a"));
  expect(await restore({ existing, deleted: "keep" })).toMatchObject({
    ...{ written: 0, unchanged: 0, kept: 1 },
    skipped: [{ key: "notes/a", reason: "deleted" }],
  });
  expect(await shown()).toEqual({});
  expect(await restore({ existing })).toMatchObject({ broughtBack: 1 });
  expect(await shown()).toEqual({ a: "old" });
});

test("a counter is restored with all its siblings, and keeps counting", async () => {
  const votes = (node: number) => cluster.stores[node]!.bucket("votes", counter());
  await during(Promise.all([0, 1, 2].map((node) => votes(node).update("tea", add(2)))));
  const restore = await backUp();
  await during(votes(0).update("tea", add(100)));
  await during(votes(0).delete("tea"));
  await restore();
  expect((await during(votes(0).update("tea", add(1)))).value.total).toBe(7);
});

test("an archived value that has expired is reported, and replaces nothing", async () => {
  await during(notes().put("short", "old", { expiresMs: 10_000 }));
  await during(notes().put("renewed", "old", { expiresMs: 10_000 }));
  await during(notes().put("long", "old", { expiresMs: 600_000 }));
  const { expiresAt } = await during(notes().get("long"));
  const restore = await backUp();
  await during(notes().put("renewed", "new"));
  await during(notes().put("long", "new", { expiresMs: 10 }));
  await cluster.clock.pass(20_000);
  for (const existing of ["keep", "replace"] as const)
    expect((await restore({ existing })).skipped).toEqual([
      { key: "notes/renewed", reason: "expired" },
      { key: "notes/short", reason: "expired" },
    ]);
  expect(await shown()).toEqual({ long: "old", renewed: "new" });
  expect(await during(notes().get("long"))).toMatchObject({ expiresAt });
});

test("a restore undoes a delete that is a sibling of a value, and restores an archived delete", async () => {
  await siblings("notes/hidden", "old", null);
  await siblings("notes/visible", "old");
  const restore = await backUp();
  await siblings("notes/visible", null);
  expect(await restore()).toMatchObject({ broughtBack: 1, unchanged: 1 });
  await restore({ bucket: "notes", into: "copy" });
  expect([await shown(), await shown("copy")]).toEqual([{ visible: "old" }, { visible: "old" }]);
});

test('"replace" also removes a value that was written as a sibling of a restored value', async () => {
  await siblings("notes/a", "one", "two");
  const restore = await backUp();
  await during(notes().put("a", "new"));
  await restore({ existing: "replace" });
  await siblings("notes/a", "beside");
  expect(await restore({ existing: "replace" })).toMatchObject({ written: 1 });
  expect((await during(notes().get("a"))).values.toSorted()).toEqual(["one", "two"]);
});

test("a rewind restores what readers saw at that time, and counts values that have since expired", async () => {
  await siblings("notes/hidden", "old", null);
  await siblings("notes/visible", "old");
  await siblings("notes/conflict", ..."abcdefgh");
  await during(notes().put("short", "old", { expiresMs: 10_000 }));
  await cluster.clock.pass(1_000);
  const [then, before] = [cluster.clock.wall(), await shown()];
  await cluster.clock.pass(1_000);
  await siblings("notes/visible", null);
  await during(notes().put("hidden", "new"));
  for (const key of ["conflict", "short"]) await during(notes().delete(key));
  await cluster.clock.pass(20_000);
  const report = await during(store().rewind("notes", then));
  expect(report).toMatchObject({ keys: 4, broughtBack: 2, changed: 1, unchanged: 1, expired: 1, written: 3 });
  await cluster.clock.pass(1_000);
  expect(before).toEqual({ visible: "old", conflict: "h", short: "old" });
  expect(await shown()).toEqual({ visible: "old", conflict: "h" });
});

test("a rewind undoes a restore", async () => {
  await during(notes().put("a", "old"));
  const restore = await backUp();
  await cluster.clock.pass(1_000);
  await during(notes().put("a", "new"));
  await cluster.clock.pass(1_000);
  const then = cluster.clock.wall();
  await cluster.clock.pass(1_000);
  await restore({ existing: "replace" });
  await during(store().rewind("notes", then));
  await cluster.clock.pass(1_000);
  expect(await shown()).toEqual({ a: "new" });
});

test("concurrent writes share one listener on the caller's signal, which still aborts them", async () => {
  await during(notes().putMany(Array.from({ length: 400 }, (_, i) => [`k${i}`, "old"] as const)));
  const restore = await backUp();
  const stop = new AbortController();
  const counts = new Set<number>();
  const listen = stop.signal.addEventListener.bind(stop.signal);
  stop.signal.addEventListener = (...given: Parameters<typeof listen>) => {
    listen(...given);
    counts.add(getEventListeners(stop.signal, "abort").length);
  };
  const onProgress = ({ keys }: { keys: number }) => void (keys === 100 && stop.abort());
  await expect(restore({ signal: stop.signal, onProgress })).rejects.toMatchObject({ name: "AbortError" });
  expect(Math.max(...counts)).toBe(1);
});

test.each([
  { bytes: 100, most: 64 },
  { bytes: 20_000, most: 16 },
])(
  "a restore writes $most keys of $bytes bytes at a time, although they are in different partitions",
  async (given) => {
    const keys = Array.from({ length: 70 }, (_, i) => `note ${i}`);
    await during(notes().putMany(keys.map((key) => [key, "x".repeat(given.bytes)] as const)));
    const restore = await backUp();
    const [host] = (store() as unknown as { readonly [INTERNALS]: StoreInternals })[INTERNALS];
    const driver = host.driver();
    const put = driver.put.bind(driver);
    let [inFlight, most] = [0, 0];
    vi.spyOn(driver, "put").mockImplementation((...all) => {
      most = Math.max(most, ++inFlight);
      return put(...all).finally(() => inFlight--);
    });
    expect(await restore({ bucket: "notes", into: "copy" })).toMatchObject({ written: keys.length });
    expect(most).toBeGreaterThan(given.most / 2);
    expect(most).toBeLessThanOrEqual(given.most);
  },
);
