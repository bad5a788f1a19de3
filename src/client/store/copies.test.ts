/** Members of a cluster without a keeping server keep copies of all records, while those fit the budget. */

import { expect, onTestFinished, test, vi } from "vitest";
import { MemoryCluster, nodeId } from "../../testing/memory-cluster.ts";
import { INTERNALS } from "./internals.ts";

const KEYS = Array.from({ length: 60 }, (_, i) => `k${i}`);
const numbers = (count: number) => Array.from({ length: count }, (_, i) => i + 1);

async function ring(size: number, config: Parameters<typeof MemoryCluster.of>[3] = {}) {
  const cluster = await MemoryCluster.of(size, "copies", {}, config);
  onTestFinished(() => cluster.close());
  const at = (n: number) => cluster.stores.findLast((store) => store.status.node === nodeId(n))!;
  const run = <Result>(work: Promise<Result>) => cluster.clock.during(work);
  const write = (n: number, keys: string[], value: string) =>
    run(
      at(n)
        .bucket("cards")
        .putMany(keys.map((key) => [key, value])),
    );
  /** The values on a node's disk, by key. */
  const stored = async (n: number, keys = KEYS) => {
    const found = await run(Promise.all(keys.map((key) => at(n).inspector.recordsOf(`cards/${key}`))));
    const values = found.map(({ record }) => (typeof record === "object" ? record.set.siblings[0]!.value : undefined));
    return values.map((value) => value && (JSON.parse(new TextDecoder().decode(value)) as unknown));
  };
  const copies = (n: number) => at(n)[INTERNALS][0].driver().inspect()!.copies!;
  const close = (...all: number[]) => run(Promise.all(all.map((n) => at(n).close())));
  const open = async (...all: number[]) => {
    for (const n of all) await cluster.start(n);
    for (const n of all) for (const other of all) at(n)[INTERNALS][0].parts().transport.connect(nodeId(other));
  };
  return { cluster, at, run, write, stored, copies, close, open };
}

test("every member of six has every write at once, but only its three owners acknowledge it", async () => {
  const { cluster, at, run, write, stored } = await ring(6);
  await write(1, KEYS, "a");
  await cluster.clock.pass(100);
  for (const n of numbers(6)) expect(await stored(n)).toEqual(KEYS.map(() => "a"));
  const owners = at(1)
    .preferenceList("cards/k0")
    .filter(({ role }) => role === "owner");
  const { report } = await run(at(1).put("cards/k0", new Uint8Array(1), { w: 3 }));
  expect(report.answered.toSorted()).toEqual(owners.map(({ node }) => node).sort());
  const disks = await run(Promise.all(numbers(6).map((n) => at(n).inspector.recordsOf("cards/k0"))));
  expect(disks.flatMap(({ isCopy }, i) => (isCopy ? [] : nodeId(i + 1)))).toEqual(report.answered.toSorted());
});

test.each([
  ["of several batches reaches the copies without a fetch", 600, 4_000, false],
  ["that exceeds the queue of batches is completed by a round", 900, 16_000, true],
])("in a ring of eight, an import %s", async (_, count, length, isFetched) => {
  const { cluster, at, write, stored } = await ring(8);
  await cluster.clock.pass(5_000);
  const keys = numbers(count).map((n) => `k${n}`);
  const value = "a".repeat(length);
  let pages = 0;
  at(8).inspector.observe({
    stepped(event) {
      pages += Number(event.kind === "message-received" && event.message.kind === "archive-page");
    },
    stored() {},
  });
  await write(1, keys, value);
  await cluster.clock.pass(10_000);
  expect(await stored(8, keys)).toEqual(keys.map(() => value));
  expect(pages > 0).toBe(isFetched);
});

test("under a load that is spread over a large ring, copies arrive in batches and need no fetching", async () => {
  const { cluster, at, run, stored } = await ring(8);
  await cluster.clock.pass(5_000);
  const keys = numbers(600).map((n) => `k${n}`);
  const arrivals: number[] = [];
  let fetches = 0;
  at(8).inspector.observe({
    stepped(event) {
      if (event.kind !== "message-received") return;
      if (event.message.kind === "copy-news" && event.message.set !== undefined) arrivals.push(event.at);
      fetches += Number(event.message.kind === "archive-page");
    },
    stored() {},
  });
  const writes: Promise<unknown>[] = [];
  for (const [i, key] of keys.entries()) {
    writes.push(
      at(1 + (i % 7))
        .bucket("cards")
        .put(key, "a"),
    );
    await cluster.clock.pass(4);
  }
  await run(Promise.all(writes));
  await cluster.clock.pass(5_000);
  expect(await stored(8, keys)).toEqual(keys.map(() => "a"));
  expect(new Set(arrivals).size).toBeLessThan(arrivals.length / 3);
  expect(fetches).toBe(0);
});

test.each(["close", "fall silent"])("a member that lacks an import says so if the others %s at once", async (how) => {
  const { cluster, at, run, write, close } = await ring(8);
  await cluster.clock.pass(5_000);
  const keys = numbers(600).map((n) => `k${n}`);
  await write(1, keys, "a");
  if (how === "fall silent") for (const n of numbers(7)) cluster.hub.cut(nodeId(n), nodeId(8));
  await close(...numbers(7));
  await cluster.clock.pass(90_000);
  const cards = await run(at(8).bucket("cards").list());
  expect([cards.length < keys.length, cards.complete]).toEqual([true, false]);
});

test("two members that meet alone become equal, with deletes and large values, before anybody is dormant", async () => {
  const { cluster, at, run, write, stored, close, open, copies } = await ring(6, { dormantAfterMs: 45_000 });
  await write(1, KEYS, "a");
  await close(6);
  const large = "b".repeat(100_000);
  await write(1, KEYS.slice(0, 20), large);
  await run(at(1).bucket("cards").deleteMany(KEYS.slice(20, 40)));
  await cluster.clock.pass(5_000);
  await close(1, 2, 3, 4, 5);
  await open(5, 6);
  await cluster.clock.pass(5_000);
  expect(at(6).status.dormant).toBe(0);
  expect(await stored(6)).toEqual(KEYS.map((_, i) => (i < 20 ? large : i < 40 ? null : "a")));
  expect(copies(6).inStep).toEqual([nodeId(5)]);
});

test("a new member gets everything from one member, although the holders are closed", async () => {
  const { cluster, write, stored, close, open } = await ring(6);
  await write(2, KEYS, "a");
  await cluster.clock.pass(100);
  await close(2, 3, 4, 5, 6);
  await open(7);
  await cluster.clock.pass(5_000);
  expect(await stored(7)).toEqual(KEYS.map(() => "a"));
});

test("a new member stores what its list has got from a member that closes before they are in step", async () => {
  const { cluster, at, run, stored, close, open } = await ring(1);
  await run(Promise.all(KEYS.map((key) => at(1).put(`cards/${key}`, new TextEncoder().encode('"a"'), { w: 1 }))));
  // Transfers and pulls scan the disk, but a list reads it by key.
  vi.spyOn(cluster.disks.get(1)!.stores.records, "scan").mockImplementation(() => {
    throw new Error("unreadable");
  });
  await open(2);
  const list = at(2).bucket("cards").live();
  list.subscribe(() => undefined);
  await cluster.clock.pass(1_000);
  await close(1);
  await cluster.clock.pass(1_000);
  expect(list.current).toHaveLength(KEYS.length);
  expect(await stored(2)).toEqual(KEYS.map(() => "a"));
});

test("beyond the budget each record has only its three copies, also after a restart", async () => {
  const { cluster, write, stored, copies, close, open } = await ring(6, { copyBytesMax: 20_000 });
  await write(1, KEYS, "a".repeat(1_000));
  await cluster.clock.pass(30_000);
  await close(3);
  await open(3, 7);
  await cluster.clock.pass(60_000);
  const disks: unknown[][] = [];
  for (const n of numbers(7)) disks.push(await stored(n));
  expect(KEYS.map((_, i) => disks.filter((values) => values[i] !== undefined).length)).toEqual(KEYS.map(() => 3));
  expect(numbers(7).map((n) => copies(n).isWhole)).not.toContain(true);
});

test("members keep copies again once the data has shrunk", async () => {
  const { cluster, write, stored, close, open } = await ring(6, { copyBytesMax: 100_000 });
  await write(1, KEYS, "a".repeat(5_000));
  await cluster.clock.pass(30_000);
  await write(1, KEYS, "b");
  await cluster.clock.pass(700_000);
  await close(4);
  await open(4);
  await cluster.clock.pass(30_000);
  for (const n of numbers(6)) expect(await stored(n)).toEqual(KEYS.map(() => "b"));
});

test("members that reap tombstones keep no copies", async () => {
  const { cluster, write, stored } = await ring(6, { reapAfterMs: 60_000 });
  await write(1, KEYS, "a");
  await cluster.clock.pass(30_000);
  expect(await stored(6)).toContain(undefined);
});

test.each([undefined, 20_000])("members record whose writes they have when it goes (budget %s)", async (budget) => {
  const { cluster, at, write, close } = await ring(6, budget ? { copyBytesMax: budget } : {});
  await write(1, KEYS, "a".repeat(1_000));
  await cluster.clock.pass(60_000);
  const driver = at(1)[INTERNALS][0].driver();
  await close(2, 3, 4, 5, 6);
  await cluster.clock.pass(1_000);
  const heard = driver.view!.state!.heard!.filter(({ isFinal }) => isFinal);
  expect(heard.length).toBeGreaterThan(0);
  // Beyond the budget, the last holder of a partition takes it along.
  if (budget === undefined) expect(heard).toHaveLength(5);
  else expect(heard.length).toBeLessThan(5);
});

test("a member with a full disk causes no endless rounds, and catches up when it has room", async () => {
  const { cluster, at, write, stored } = await ring(5);
  await write(1, KEYS, "a");
  at(5).faults.fillDisk(true);
  await write(1, KEYS, "b");
  await cluster.clock.pass(60_000);
  let pulls = 0;
  at(1).on("trace", ({ note }) => void (pulls += Number(note.what === "exchanged" && note.peer === nodeId(5))));
  await cluster.clock.pass(20_000);
  expect(pulls).toBeLessThan(5);
  at(5).faults.fillDisk(false);
  await cluster.clock.pass(60_000);
  expect(await stored(5)).toEqual(KEYS.map(() => "b"));
});
