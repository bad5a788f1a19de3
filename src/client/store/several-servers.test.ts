/** Forgetting, quotas and tables with more than N keeping servers, so that no server has all the data. */

import { expect, onTestFinished, test } from "vitest";
import { floorOf } from "../../core/dynamo/horizon/horizon.ts";
import { MemoryStorage } from "../../host/driver/memory-storage.ts";
import { MemoryCluster } from "../../testing/memory-cluster.ts";
import type { TabringStore } from "./store.ts";

const SERVERS = [1, 2, 3, 4];
const KEYS = Array.from({ length: 24 }, (_, i) => `k${i}`);
const HORIZON_MS = 30_000;
const notes = (store: TabringStore) => store.bucket<string>("notes");

async function world(forgetAfterMs?: number, count = SERVERS.length) {
  const cluster = new MemoryCluster("servers", { n: 2, r: 1, w: 2, partitions: 8 }, { dormantAfterMs: 5_000 });
  const { clock, disks } = cluster;
  onTestFinished(() => cluster.close());
  /** How long a scan of a server's disk takes. */
  const scanMs = new Map<number, number>();
  cluster.partsOf = (n) =>
    n < 10 ? { zone: `keeper:${n}`, isServer: true, forgetAfterMs, tableVotes: "servers" } : {};
  cluster.storageOf = (n) => {
    const storage = new MemoryStorage({ disk: disks.get(n)! });
    const scan = storage.scan.bind(storage);
    storage.scan = async (store, range) => {
      const isSlow = scanMs.has(n) && range.countMax === 256;
      if (isSlow) await new Promise<void>((resolve) => void clock.after(scanMs.get(n)!, resolve));
      return scan(store, isSlow ? { ...range, countMax: 2 } : range);
    };
    return storage;
  };
  const servers: TabringStore[] = [];
  for (const n of SERVERS.slice(0, count)) servers.push(await cluster.open(n));
  await clock.pass(15_000);
  const onDisk = (n: number) => disks.get(n)!.recordKeys.all();
  const putAll = (store: TabringStore) => clock.during(notes(store).putMany(KEYS.map((key) => [key, key] as const)));
  const listed = async (store: TabringStore) => (await clock.during(notes(store).list())).map(({ key }) => key);
  return { cluster, clock, servers, first: servers[0]!, scanMs, onDisk, putAll, listed };
}

test("all servers forget their share, and a tab that returns after they have joined loses nothing", async () => {
  const { cluster, clock, first, onDisk, putAll, listed } = await world(HORIZON_MS, 1);
  const tab = await cluster.open(10);
  await clock.pass(10_000);
  await putAll(tab);
  await clock.pass(3_000);
  expect(onDisk(10)).toHaveLength(KEYS.length);
  await clock.during(tab.close());
  for (const n of SERVERS.slice(1)) await cluster.open(n);
  await clock.pass(15_000);
  for (const n of SERVERS) expect(onDisk(n).length).toBeLessThan(KEYS.length);
  await clock.during(notes(first).deleteMany(KEYS.slice(2)));
  await clock.pass(3 * HORIZON_MS);
  const everywhere = () => SERVERS.flatMap(onDisk).sort();
  expect(everywhere()).toEqual(["notes/k0", "notes/k0", "notes/k1", "notes/k1"]);

  const returned = await cluster.open(10);
  await clock.pass(20_000);
  expect([onDisk(10).filter((key) => !/k[01]$/.test(key)), returned.status.state, await listed(returned)]).toEqual([
    [],
    "online",
    ["k0", "k1"],
  ]);
  expect([await clock.during(first.setAside()), first.status.forgetting.blockedBy]).toEqual([[], []]);
});

test("a purge waits for the slowest server's records", async () => {
  const { clock, first, scanMs, onDisk, putAll } = await world();
  await putAll(first);
  await clock.during(notes(first).deleteMany(KEYS));
  // Some keys are only on these servers.
  for (const n of [2, 3, 4]) scanMs.set(n, 3_000);
  await clock.during(first.purge());
  const floor = floorOf(first.inspector.view?.view);
  scanMs.clear();
  await clock.pass(10_000);
  expect([SERVERS.flatMap(onDisk), floorOf(first.inspector.view?.view)]).toEqual([[], floor]);
});

test("a quota counts each key once, holds while a server is down, and is freed on all servers", async () => {
  const { cluster, clock, servers, first, onDisk } = await world();
  await clock.during(first.setRole("author", { write: ["notes/"], limits: { storedBytes: 25_000 } }));
  const ada = await cluster.guest(10, await clock.during(first.grant({ role: "author", user: "ada", expiresMs: 1e7 })));
  const fill = async (prefix: string): Promise<number> => {
    const put = (key: string) => clock.during(ada.put(`notes/${prefix}${key}`, new Uint8Array(1_000)));
    for (const [count, key] of KEYS.entries()) {
      const error = await put(key).then(
        () => undefined,
        (error: unknown) => error,
      );
      // The guest writes through all servers here, and each knows what the others have admitted only after a second.
      await clock.pass(1_000);
      if (error === undefined) continue;
      expect(error).toMatchObject({ reason: "quota" });
      return count;
    }
    return Infinity;
  };
  expect(await fill("a")).toBe(20);
  const { bytes } = await clock.during(first.usage());
  for (const server of servers) expect(await clock.during(server.usage())).toMatchObject({ bytes, complete: true });

  await clock.during(servers[3]!.close());
  await clock.pass(2_000);
  expect([await fill("b"), await clock.during(first.usage())]).toMatchObject([0, { bytes, complete: true }]);
  await cluster.open(4);
  await clock.pass(10_000);

  expect(await clock.during(servers[1]!.reclaim({ user: "ada" }))).toMatchObject({ keys: 20, complete: true });
  await clock.during(servers[2]!.purge());
  await clock.pass(5_000);
  expect([SERVERS.flatMap(onDisk), (await clock.during(first.usage())).bytes]).toEqual([[], 0]);
  expect(await fill("c")).toBe(20);
});

test("every server serves a table, also after a purge and while its leader is down", async () => {
  const { cluster, clock, servers, first } = await world();
  const patient = { timeoutMs: 60_000 };
  await clock.during(first.setTable("seats", { partition: "seat" }, patient));
  for (const [seat, server] of servers.entries()) await clock.during(server.table("seats").put({ seat }, patient));
  await clock.during(first.purge());
  await clock.pass(15_000);
  await clock.during(first.close());
  await clock.during(servers[3]!.table("seats").put({ seat: 4 }, patient));
  for (const server of [...servers.slice(1), await cluster.open(1)])
    for (const seat of [0, 3, 4])
      expect((await clock.during(server.table("seats").get({ seat }, patient))).item).toEqual({ seat });
});
