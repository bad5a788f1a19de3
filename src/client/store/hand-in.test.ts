/** A member merges what the closed tabs of its browser have on their disks. */

import { expect, onTestFinished, test, vi } from "vitest";
import { MemoryDevice } from "../../host/driver/device-disk.ts";
import { MemoryStorage } from "../../host/driver/memory-storage.ts";
import { MemoryCluster, nodeId } from "../../testing/memory-cluster.ts";
import { INTERNALS } from "./internals.ts";
import type { StoreParts } from "./parts.ts";

const KEYS = Array.from({ length: 40 }, (_, i) => `cards/k${i}`);

/** Tabs of one browser, without the cache that they would share. */
async function browser(size: number, parts: Partial<StoreParts> = {}) {
  const cluster = new MemoryCluster("hand-in");
  onTestFinished(() => cluster.close());
  const device = new MemoryDevice();
  cluster.partsOf = () => ({ zone: "browser", device: undefined, ...parts });
  for (let n = 1; n <= size; n++) {
    cluster.devices.set(n, device);
    await cluster.open(n);
  }
  await cluster.clock.pass(20_000);
  const at = (n: number) => cluster.stores.findLast((store) => store.status.node === nodeId(n))!;
  const run = <Result>(work: Promise<Result>) => cluster.clock.during(work);
  return {
    cluster,
    at,
    run,
    handIn: (n: number) => at(n)[INTERNALS][0].handIn()!,
    close: (...all: number[]) => run(Promise.all(all.map((n) => at(n).close()))),
    write: (n: number) => run(Promise.all(KEYS.map((key) => at(n).put(key, Uint8Array.of(n), { w: 1 })))),
    stored: async (n: number) => {
      const found = await run(Promise.all(KEYS.map((key) => at(n).inspector.recordsOf(key))));
      return found.filter(({ record }) => record !== undefined).length;
    },
  };
}

test.each([3, 5])("a tab that opens on a stale disk of %i is ready once it has the later writes", async (size) => {
  const { cluster, at, run, handIn, close, write, stored } = await browser(size);
  await close(...[1, 3, 4, 5].slice(0, size - 1));
  await write(2);
  await close(2);
  await cluster.start(1);
  expect(handIn(1).isPending).toBe(true);
  const openedAt = cluster.clock.now();
  await run(at(1).ready());
  expect(cluster.clock.now() - openedAt).toBeLessThan(1_000);
  expect([handIn(1).isPending, handIn(1).has(nodeId(2))]).toEqual([false, true]);
  expect(await stored(1)).toBe(KEYS.length);
});

test("the first get of a lone tab is reached, because the merged tabs are dormant until they return", async () => {
  const { cluster, at, run, close, write, stored } = await browser(3);
  await write(2);
  await run(at(2).bucket("notes").put("today", "tea"));
  await close(1, 2, 3);
  await cluster.start(1);
  expect(await run(at(1).bucket("notes").get("today"))).toMatchObject({ value: "tea", reached: true });
  expect(at(1).status.dormant).toBe(2);
  await cluster.open(2);
  expect([at(1).status.dormant, await stored(2)]).toEqual([1, KEYS.length]);
});

test("a tab merges the disk of one that closes with writes that it has not passed on", async () => {
  const { cluster, handIn, close, write, stored } = await browser(2);
  cluster.hub.cut(nodeId(1), nodeId(2));
  await write(2);
  await close(2);
  await cluster.clock.pass(10_000);
  expect([await stored(1), handIn(1).isPending]).toEqual([KEYS.length, false]);
});

test("closing a tab that is in step puts no read in doubt, and its disk is read only once", async () => {
  const { cluster, at, run, handIn, close, write } = await browser(2);
  await write(2);
  await cluster.clock.pass(5_000);
  const doubts: boolean[] = [];
  at(1).on("trace", () => queueMicrotask(() => void doubts.push(handIn(1).isPending)));
  await close(2);
  await cluster.clock.pass(5_000);
  expect(new Set(doubts)).toEqual(new Set([false]));
  await close(1);
  const opened = vi.spyOn(MemoryStorage.prototype, "open");
  onTestFinished(() => opened.mockRestore());
  await run((await cluster.start(1)).ready());
  expect(handIn(1).has(nodeId(2))).toBe(true);
  expect(opened.mock.contexts.map((storage) => (storage as MemoryStorage).disk)).not.toContain(cluster.disks.get(2));
});

test("while a closed tab's disk cannot be read, the hand-in stays pending and is tried again", async () => {
  const { cluster, handIn, close, write, stored } = await browser(2);
  await close(1);
  await write(2);
  await close(2);
  const scan = vi.spyOn(cluster.disks.get(2)!.stores.records, "scan").mockImplementation(() => {
    throw new Error("unreadable");
  });
  await cluster.open(1);
  expect(handIn(1).isPending).toBe(true);
  scan.mockRestore();
  await cluster.clock.pass(20_000);
  expect([await stored(1), handIn(1).isPending]).toEqual([KEYS.length, false]);
});

test("a cluster that reaps tombstones merges no closed tab's disk", async () => {
  const { cluster, handIn, close, write, stored } = await browser(2, { reapAfterMs: 60_000 });
  await close(1);
  await write(2);
  await close(2);
  await cluster.open(1);
  expect([await stored(1), handIn(1).isPending]).toEqual([0, false]);
});
