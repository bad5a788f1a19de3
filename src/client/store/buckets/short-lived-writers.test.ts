/** Tests that scripts, which open a store, write a key and exit, stop adding entries to the key's clock. */

import { expect, onTestFinished, test, vi } from "vitest";
import type { Store } from "../../api.ts";
import { testCluster } from "../../../testing.ts";

const bytes = (text: string) => new TextEncoder().encode(text);
/** More runs than a clock may have spare entries before actors are lent. */
const WARM_UP = 20;

async function room(size = 1) {
  const cluster = await testCluster(size, { w: Math.min(size, 2) });
  onTestFinished(() => cluster.close());
  const member = cluster.stores[0]!;
  const open = (more = {}) => cluster.add({ light: true, cache: false, ...more });
  const runs = async (count: number, script: (store: Store, run: number) => Promise<unknown>) => {
    for (let run = 0; run < count; run++) {
      const store = await open();
      await script(store, run);
      await store.close();
    }
  };
  return { cluster, member, open, runs, entries: async () => (await member.get("jobs/last")).clock.length };
}

const jobs = (store: Store) => store.bucket<number>("jobs");

test.each<[string, (store: Store, run: number) => Promise<unknown>]>([
  ["put", (store, run) => jobs(store).put("last", run)],
  [
    "update twice",
    (store) =>
      jobs(store)
        .update("last", (n = 0) => n + 1)
        .then(() => jobs(store).update("last", (n = 0) => n + 1)),
  ],
  [
    "put and delete",
    (store, run) =>
      jobs(store)
        .put("last", run)
        .then(() => jobs(store).delete("last")),
  ],
  [
    "put twice at once under last-write-wins",
    (store) =>
      Promise.all(["a", "b"].map((text) => store.put("jobs/last", bytes(text), { policy: "last-write-wins" }))),
  ],
])("scripts that %s add no entries to a long clock", async (_, script) => {
  const { runs, entries } = await room();
  await runs(WARM_UP + 2, script);
  const before = await entries();
  await runs(6, script);
  expect(await entries()).toBe(before);
});

test("blind puts under a lent actor stay siblings, and add no entries", async () => {
  const { member, runs, entries } = await room(3);
  await runs(WARM_UP, (store, run) => jobs(store).put("last", run));
  const before = await entries();
  await runs(12, (store, run) => store.put("jobs/last", bytes(`blind ${run}`)));
  expect((await member.get("jobs/last")).values).toHaveLength(13);
  expect(await entries()).toBeLessThanOrEqual(before + 2);
});

test("updates that race all count, and their retries add no entries", async () => {
  const { member, open, runs, entries } = await room();
  const add = (store: Store) => jobs(store).update("last", (n = 0) => n + 1);
  const race = async () => {
    const stores = [await open(), await open(), await open()];
    await Promise.all(stores.map(add));
    await Promise.all(stores.map((store) => store.close()));
  };
  await runs(WARM_UP, add);
  await race();
  const before = await entries();
  for (let round = 0; round < 4; round++) await race();
  expect((await jobs(member).get("last")).value).toBe(WARM_UP + 15);
  expect(await entries()).toBe(before);
});

test("a writer that stays takes its own actor, so that its puts need one round trip again", async () => {
  const { runs, entries } = await room();
  await runs(WARM_UP, (store, run) => jobs(store).put("last", run));
  const before = await entries();
  await runs(1, async (store) => {
    for (let i = 0; i < 40; i++) await jobs(store).put("last", i);
  });
  expect(await entries()).toBe(before + 1);
});

/** A process shares its actors among all its stores, so each script needs its own copy of the module. */
function ownCrdt() {
  vi.resetModules();
  return import("../../../crdt.ts");
}

type Crdt = Awaited<ReturnType<typeof ownCrdt>>;
const addOne = (store: Store, { add, counter }: Crdt) => store.bucket("jobs", counter()).update("last", add(1));
const sizeOf = async (store: Store) => (await store.get("jobs/last")).values[0]!.length;

test.each<[string, (store: Store, crdt: Crdt, run: number) => Promise<unknown>]>([
  ["counter", addOne],
  ["set", (store, { setOf, including }) => store.bucket("jobs", setOf<string>()).update("last", including("a"))],
  [
    "record",
    (store, { record }, run) => store.bucket("jobs", record<{ run: number }>()).update("last", () => ({ run })),
  ],
])("scripts add no writers to a %s that has many", async (_, script) => {
  const { member, runs } = await room();
  const inOwnProcess = async (store: Store, run: number) => script(store, await ownCrdt(), run);
  await runs(WARM_UP, inOwnProcess);
  const before = await sizeOf(member);
  await runs(4, inOwnProcess);
  // Only the numbers may get longer.
  expect(await sizeOf(member)).toBeLessThanOrEqual(before + 4);
});

test("a guest's scripts add no writers to a counter that has many, and all their additions count", async () => {
  const { cluster, member } = await room();
  await member.setRole("job", { write: ["jobs/"] });
  const grant = await member.grant({ role: "job", user: "cron", expiresMs: 3_600_000 });
  const sizes: number[] = [];
  for (let run = 0; run < WARM_UP + 4; run++) {
    const store = await cluster.add({ grant, cache: false });
    await addOne(store, await ownCrdt());
    await store.close();
    sizes.push(await sizeOf(member));
  }
  expect(sizes.at(-1)).toBeLessThanOrEqual(sizes[WARM_UP - 1]! + 4);
  expect((await member.bucket("jobs", (await ownCrdt()).counter()).get("last")).value?.total).toBe(WARM_UP + 4);
});

test("additions under lent actors all count, across a partition and after a delete", async () => {
  const { cluster, member, open, runs } = await room(2);
  const hits = member.bucket("jobs", (await ownCrdt()).counter());
  const script = async (store: Store) => addOne(store, await ownCrdt());
  await runs(WARM_UP, script);
  const racers: [Store, Crdt][] = [];
  for (let i = 0; i < 3; i++) racers.push([await open(), await ownCrdt()]);
  await Promise.all([...racers, ...racers].map((racer) => addOne(...racer)));
  const [first, second, third] = racers.map(([store]) => cluster.stores.indexOf(store)) as [number, number, number];
  cluster.cut([0, first, third], [1, second]);
  await cluster.pass(20_000);
  await Promise.all([...racers.map((racer) => addOne(...racer)), cluster.pass(20_000)]);
  cluster.heal();
  await cluster.pass(20_000);
  expect((await hits.get("last")).value?.total).toBe(WARM_UP + 9);
  await hits.delete("last");
  await runs(2, script);
  expect((await hits.get("last")).value?.total).toBe(2);
});
