/** The horizon on whole stores: when it advances, when it must not, and what is left on the disks. */

import { expect, onTestFinished, test } from "vitest";
import { MemoryCluster, nodeId } from "../../testing/memory-cluster.ts";
import type { TabringStore } from "./store.ts";
import type { StoreParts } from "./parts.ts";
import { decodeRecord } from "../../host/wire/record.ts";
import type { Key } from "../../core/dynamo/protocol/identifiers.ts";
import { positionOf, recordAddress } from "../../core/dynamo/ring/address.ts";
import { horizonOf } from "../../core/dynamo/horizon/horizon.ts";
import { BUCKETS_MAX } from "../../core/dynamo/membership/buckets.ts";

const HORIZON_MS = 120_000;
/** A record is marked in one round of the scrub and pruned in another, and generations are 4 s long. */
const SLACK_MS = 45_000;
const keeper = (n: number, forgetAfterMs?: number) => ({ zone: `keeper:${n}`, isServer: true, forgetAfterMs });
const notes = (store: TabringStore) => store.bucket<string>("notes");
const horizon = (store: TabringStore) => horizonOf(store.inspector.view?.view);

function world() {
  const cluster = new MemoryCluster("forgetting");
  const { clock } = cluster;
  onTestFinished(() => cluster.close());
  const open = (n: number, parts: Partial<StoreParts> = {}): Promise<TabringStore> => {
    cluster.partsOf = () => parts;
    return cluster.open(n, parts.light);
  };
  /** The lengths of the clocks on a node's disk, by key. */
  const disk = (n: number): Record<string, number> => {
    const { recordKeys, stores } = cluster.disks.get(n)!;
    const clockOf = (key: Key) => decodeRecord(stores.records.get(recordAddress(key, positionOf(key)))!).set.clock;
    return Object.fromEntries(recordKeys.all().map((key) => [key, clockOf(key as Key).length]));
  };
  const deleted = async (store: TabringStore, key = "gone"): Promise<void> => {
    await clock.during(notes(store).put(key, "x"));
    await clock.during(notes(store).delete(key));
  };
  return { clock, open, disk, deleted };
}

test("a cluster that a keeping server creates forgets after 30 days, and any other cluster does not", async () => {
  const { open } = world();
  const server = await open(1, keeper(1));
  const tab = await open(2);
  expect([server, tab].map(({ status }) => status.forgetting.afterMs)).toEqual([30 * 86_400_000, 30 * 86_400_000]);
  expect(tab.buckets()).toEqual([]);

  const other = world();
  await other.open(1);
  const joined = await other.open(2, keeper(2));
  expect(joined.status.forgetting.afterMs).toBe(Infinity);
  expect(horizon(joined)).toBeUndefined();
});

test("a tombstone leaves every disk after the horizon and not before, and a value stays", async () => {
  const { clock, open, disk, deleted } = world();
  await open(1, keeper(1, HORIZON_MS));
  const tab = await open(2);
  await clock.during(notes(tab).put("kept", "y"));
  await deleted(tab);
  await clock.pass(HORIZON_MS - 5_000);
  for (const n of [1, 2]) expect(disk(n)).toHaveProperty(["notes/gone"]);
  await clock.pass(SLACK_MS);
  for (const n of [1, 2]) expect(disk(n)).toEqual({ "notes/kept": 1 });
  expect((await clock.during(notes(tab).get("gone"))).value).toBeUndefined();
});

test("the time in which the server is stopped ages nothing, and a restart keeps the time that it has run", async () => {
  const { clock, open, disk, deleted } = world();
  let server = await open(1, keeper(1, HORIZON_MS));
  await deleted(server);
  for (let run = 0; run < 2; run++) {
    await clock.pass(HORIZON_MS / 3);
    await server.close();
    await clock.pass(400 * 86_400_000);
    server = await open(1, keeper(1));
  }
  expect(disk(1)).toHaveProperty(["notes/gone"]);
  await clock.pass(HORIZON_MS / 3 + SLACK_MS);
  expect(disk(1)).toEqual({});
});

test("an existing cluster forgets once its operator says so, and stops again with Infinity", async () => {
  const { clock, open, disk, deleted } = world();
  let server = await open(1, { zone: "seed", capacity: 1 });
  await deleted(server);
  const restart = async (forgetAfterMs?: number) => {
    await server.close();
    server = await open(1, keeper(1, forgetAfterMs));
    await clock.pass(HORIZON_MS + SLACK_MS);
    return Object.keys(disk(1));
  };
  expect(await restart()).toEqual(["notes/gone"]);
  expect(await restart(HORIZON_MS)).toEqual([]);
  await deleted(server, "later");
  expect(await restart(Infinity)).toEqual(["notes/later"]);
  await expect(clock.during(server.purge())).rejects.toThrow(/does not forget.*--forget-after/);
});

test("nothing is forgotten while a second server is down, and the status names it", async () => {
  const { clock, open, disk, deleted } = world();
  const server = await open(1, keeper(1, HORIZON_MS));
  await (await open(2, keeper(2))).close();
  await deleted(server);
  await clock.pass(2 * HORIZON_MS);
  expect(disk(1)).toHaveProperty(["notes/gone"]);
  expect(server.status.forgetting.blockedBy).toEqual([{ node: nodeId(2), why: "unreachable" }]);
  await open(2, keeper(2));
  await clock.pass(HORIZON_MS + SLACK_MS);
  expect([disk(1), disk(2)]).toEqual([{}, {}]);
  expect(server.status.forgetting.blockedBy).toEqual([]);
});

test.each([
  ["the server", 300, 1],
  ["a member", 20, 2],
  ["a light client", 20, 3],
])("a purge by %s frees the space of %i deleted keys at once, and can be repeated", async (_, count, by) => {
  const { clock, open, disk, deleted } = world();
  const stores = [await open(1, keeper(1)), await open(2), await open(3, { light: true })];
  const keys = Array.from({ length: count }, (_, i) => `k${i}`);
  await clock.during(notes(stores[0]!).deleteMany(keys));
  await clock.during(notes(stores[0]!).put("kept", "y"));
  expect(Object.keys(disk(1))).toHaveLength(count + 1);
  for (let round = 0; round < 2; round++) {
    await clock.during(stores[by - 1]!.purge({ timeoutMs: 20_000 }));
    await clock.pass(3_000);
    expect(disk(1)).toEqual({ "notes/kept": 1 });
    await deleted(stores[0]!);
  }
});

test("a purge that cannot finish says that it goes on, and finishes when the missing server returns", async () => {
  const { clock, open, disk, deleted } = world();
  const server = await open(1, keeper(1));
  await (await open(2, keeper(2))).close();
  await deleted(server);
  await expect(clock.during(server.purge({ timeoutMs: 10_000 }))).rejects.toThrow(/not finished.*goes on by itself/);
  expect(disk(1)).toHaveProperty(["notes/gone"]);
  await open(2, keeper(2));
  await clock.pass(SLACK_MS);
  expect([disk(1), disk(2)]).toEqual([{}, {}]);
});

test("a bucket with history keeps its tombstones for that much longer", async () => {
  const { clock, open, disk, deleted } = world();
  const server = await open(1, { ...keeper(1, HORIZON_MS), history: { notes: { keepMs: HORIZON_MS } } });
  await deleted(server);
  await clock.pass(HORIZON_MS + SLACK_MS);
  expect(disk(1)).toHaveProperty(["notes/gone"]);
  await clock.pass(HORIZON_MS);
  expect(disk(1)).toEqual({});
});

test("a cluster in which every possible bucket has settings can still forget", async () => {
  const { clock, open } = world();
  let server = await open(1, { zone: "seed", capacity: 1 });
  const names = Array.from({ length: BUCKETS_MAX }, (_, i) => `b${i}`);
  await clock.during(Promise.all(names.map((name) => server.setBucket(name, { r: 1 }))));
  await server.close();
  server = await open(1, keeper(1, HORIZON_MS));
  expect(server.status.forgetting).toEqual({ afterMs: HORIZON_MS, blockedBy: [] });
  expect(server.buckets()).toHaveLength(names.length);
});
