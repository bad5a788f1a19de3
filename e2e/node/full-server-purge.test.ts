/** A purge on a server at its data limit. The disk is in memory, so that the server can run in virtual time. */

import { expect, onTestFinished, test } from "vitest";
import { MemoryStorage } from "../../src/host/driver/memory-storage.ts";
import { MemoryCluster } from "../../src/testing/memory-cluster.ts";
import { BUCKET_STORES, DataLimit, bytesOf, judgeCommits } from "../../src/server/storage/data-limit.ts";

const KEYS = Array.from({ length: 60 }, (_, i) => `k${i}`);

/** A server that has reached its limit with tiny values, which it has then deleted. */
async function fullServer(reserveBytes: number) {
  const cluster = new MemoryCluster("full", { n: 1, r: 1, w: 1 });
  const { clock, disks } = cluster;
  onTestFinished(() => cluster.close());
  let limit = new DataLimit();
  const size = () =>
    bytesOf(
      BUCKET_STORES.flatMap((store) => {
        const rows = disks.get(1)!.stores[store];
        return [...rows.keys()].map((key) => ({ store, key, value: rows.get(key)! }));
      }),
    );
  cluster.partsOf = () => ({ zone: "keeper:1", isServer: true });
  cluster.storageOf = (n) => {
    const storage = new MemoryStorage({ disk: disks.get(n)! });
    const commit = storage.commit.bind(storage);
    let last: Promise<unknown> = Promise.resolve();
    storage.commit = (writes, durability) => {
      const committing = last.then(async () => {
        const [refusal] = await judgeCommits(storage, [writes], (change) => limit.refusal(size(), change));
        if (refusal !== undefined) throw refusal;
        await commit(writes, durability);
      });
      last = committing.catch(() => undefined);
      return committing;
    };
    // The markers of one page share a commit, and a page must be small beside the reserve.
    const scan = storage.scan.bind(storage);
    storage.scan = (store, range) => scan(store, range.countMax === 256 ? { ...range, countMax: 6 } : range);
    return storage;
  };
  const [server, script] = [await cluster.open(1), await cluster.open(2, true)];
  for (const key of KEYS) await clock.during(server.put(`notes/${key}`, Uint8Array.of(1)));
  limit = new DataLimit(size(), reserveBytes);
  // Each of these adds a clock entry, so the deletes take more space than the reserve has.
  for (const key of KEYS) await clock.during(script.bucket("notes").delete(key));
  return { clock, script, onDisk: () => disks.get(1)!.recordKeys.all() };
}

test("a purge repeats itself until no tombstone is left, if the reserve has room for only some markers", async () => {
  const { clock, script, onDisk } = await fullServer(1_000);
  await clock.during(script.purge());
  await clock.pass(3_000);
  expect(onDisk()).toEqual([]);
});

test("a purge that can store no marker says how many keys are left", async () => {
  const { clock, script, onDisk } = await fullServer(0);
  await expect(clock.during(script.purge())).rejects.toThrow(/about [67]\d keys.*--data-limit/);
  expect(onDisk()).toHaveLength(KEYS.length);
});
