/** Dormant members as an application sees them. */

import { afterEach, expect, test } from "vitest";
import type { Store } from "../../api.ts";
import { IncompleteGatheringError, QuorumError } from "../../../base/errors.ts";
import { MemoryCluster, nodeId } from "../../../testing/memory-cluster.ts";
import { newCluster, openStore } from "../../open/open-store.ts";

let cluster: MemoryCluster;
afterEach(() => cluster.close());

async function run<Result>(work: Promise<Result>): Promise<Result> {
  let isOver = false;
  const watched = work.finally(() => (isOver = true));
  watched.catch(() => undefined);
  while (!isOver) await cluster.clock.pass(100);
  return watched;
}
const notes = (store: Store) => store.bucket<string>("notes");
const infoOf = (store: Store, n: number) => store.nodes().find(({ node }) => node === nodeId(n));
async function archiveOf(store: Store, options: Parameters<Store["export"]>[0]): Promise<Uint8Array> {
  const chunks: Uint8Array[] = [];
  for await (const chunk of store.export(options)) chunks.push(chunk);
  return new Uint8Array(Buffer.concat(chunks));
}
/** Node 1 is a server that keeps data. */
async function besideKeeper(tabs: number): Promise<Store[]> {
  cluster = new MemoryCluster("kept");
  cluster.partsOf = (n) => (n === 1 ? { zone: "keeper:1", isServer: true } : {});
  for (let n = 1; n <= 1 + tabs; n++) await cluster.open(n);
  return cluster.stores;
}

test("a closed tab is absent, then dormant, and returns as itself without a `departed` event", async () => {
  cluster = new MemoryCluster("states");
  cluster.partsOf = (n) => (n === 3 ? { label: "Ada's <phone>" } : {});
  const [first, , third] = [await cluster.open(1), await cluster.open(2), await cluster.open(3)];
  const heardAt = infoOf(first, 3)!.lastContact!;
  expect(infoOf(first, 3)).toMatchObject({ state: "active", label: "Ada's <phone>" });
  await run(third.close());
  await cluster.clock.pass(20_000);
  expect(infoOf(first, 3)).toMatchObject({ state: "absent", partitionsHeld: 16 });
  expect(first.status).toMatchObject({ state: "degraded", members: 3, dormant: 0 });

  await cluster.clock.pass(30_000);
  expect(infoOf(first, 3)).toMatchObject({ state: "dormant", label: "Ada's <phone>", tokens: 0, leaving: false });
  expect(Math.abs(infoOf(first, 3)!.lastContact! - heardAt)).toBeLessThan(15_000);
  expect(first.status).toMatchObject({ state: "online", members: 2, dormant: 1 });
  expect(first.status.reason).toBe("All 2 nodes are reachable. 1 other member is dormant.");
  await run(notes(first).put("meanwhile", "tea"));
  expect(first.status.hintsOwed).toBe(0);

  const back = await cluster.open(3);
  expect(back.status).toMatchObject({ state: "online", members: 3, dormant: 0, node: nodeId(3) });
  expect((await back.inspector.recordsOf("notes/meanwhile")).record).toBeDefined();
  expect(cluster.discarded).toEqual([]);
});

test("a member that returns is not `online` before it answers reads", async () => {
  cluster = new MemoryCluster("returning");
  for (const n of [1, 2, 3]) await cluster.open(n);
  await run(cluster.stores[2]!.close());
  await cluster.clock.pass(50_000);
  const back = await cluster.start(3);
  const states: string[] = [];
  back.on("trace", ({ note }) => {
    if (note.what === "phase" && note.phase === "joining") states.push(back.status.state);
  });
  await cluster.clock.pass(10_000);
  expect(states).toEqual(["joining"]);
  expect(back.status.state).toBe("online");
});

test("all nodes honour a member's own `dormantAfterMs`, even after they have all restarted", async () => {
  cluster = new MemoryCluster("chosen");
  cluster.partsOf = (n) => (n === 2 ? { dormantAfterMs: Infinity } : n === 3 ? { dormantAfterMs: 5_000 } : {});
  for (const n of [1, 2, 3]) await cluster.open(n);
  await run(cluster.close());
  const first = await cluster.open(1);
  await cluster.clock.pass(5_000);
  expect([2, 3].map((n) => infoOf(first, n)?.state)).toEqual(["absent", "dormant"]);
  await cluster.clock.pass(120_000);
  expect(infoOf(first, 2)?.state).toBe("absent");
});

test.each([{ label: "" }, { label: "x".repeat(65) }, { label: "\ud800" }, { dormantAfterMs: 999 }])(
  "the option %j is rejected",
  async (options) => {
    cluster = new MemoryCluster("unused");
    const opening = openStore({ ...newCluster(), seeds: ["same-browser"], ...options });
    await expect(opening).rejects.toThrow(new RegExp(`cannot be used: ${Object.keys(options)[0]}`));
  },
);

test("a server that keeps data lists and exports with all tabs closed, and names unread members", async () => {
  const [keeper, ...tabs] = await besideKeeper(3);
  for (const [i, tab] of tabs.entries()) await run(notes(tab).put(`${i}`, "kept"));
  await run(Promise.all(tabs.map((tab) => tab.close())));
  let dormant: readonly string[] = [];
  const archive = await run(archiveOf(keeper!, { onProgress: (progress) => (dormant = progress.dormant) }));
  const { records, parts } = await run(keeper!.verifyArchive(archive));
  // The three tabs may have acknowledged a write without the server, so the manifest must not claim to cover such
  // writes.
  expect([records, new Set(parts.map(({ coversW }) => coversW))]).toEqual([3, new Set([4])]);
  expect(dormant.toSorted()).toEqual([2, 3, 4].map(nodeId));
  expect(await run(notes(keeper!).list())).toHaveLength(3);
  expect(keeper!.status.state).toBe("online");
  // These calls require more than the server alone can guarantee.
  await expect(run(archiveOf(keeper!, { w: 1 }))).rejects.toBeInstanceOf(IncompleteGatheringError);
  await expect(run(keeper!.put("raw/a", new Uint8Array(1), { pw: 2 }))).rejects.toBeInstanceOf(QuorumError);
  await expect(run(keeper!.get("raw/a", { pr: 2 }))).rejects.toBeInstanceOf(QuorumError);
});

test("an operator can remove a dormant member", async () => {
  const [keeper, tab] = await besideKeeper(1);
  await run(tab!.close());
  await cluster.clock.pass(5_000);
  expect(infoOf(keeper!, 2)?.state).toBe("dormant");
  await run(keeper!.remove(nodeId(2)));
  expect(keeper!.nodes()).toHaveLength(1);
});

test("a light client follows the ring while members become dormant and are forgotten", async () => {
  cluster = new MemoryCluster("forgetful", {}, { dormantMax: 2 });
  cluster.partsOf = (n) => (n === 1 ? { zone: "keeper:1", isServer: true } : {});
  const keeper = await cluster.open(1);
  const light = await cluster.open(99, true);
  for (let n = 2; n <= 6; n++) await run((await cluster.open(n)).close());
  await cluster.clock.pass(60_000);
  for (const store of [keeper, light]) {
    expect(store.nodes().map(({ node }) => node)).toEqual([1, 5, 6].map(nodeId));
    expect(store.status).toMatchObject({ state: "online", members: 1, dormant: 2 });
  }
});
