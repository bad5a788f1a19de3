import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test, vi } from "vitest";
import { Prng } from "../../base/prng.ts";
import { openClient } from "../../client/node/open-client.ts";
import { keysIn } from "../../core/dynamo/ring/key-range.ts";
import { TombstoneFilter } from "../../host/driver/tombstone-filter.ts";
import { deletedAt } from "../../host/wire/record.ts";
import { startServer } from "../store-server.ts";
import { Database } from "./database.ts";
import { DeletedRuns } from "./deleted-runs.ts";
import { FileStorage } from "./file-storage.ts";

async function newFolder(): Promise<string> {
  const folder = await mkdtemp(join(tmpdir(), "tabring-"));
  onTestFinished(() => rm(folder, { recursive: true }));
  return folder;
}

/** A server with a queue of 2,000 deleted jobs and one that is waiting. */
async function queue() {
  const server = await startServer({ port: 0, host: "127.0.0.1", keep: true, dataFolder: await newFolder() });
  onTestFinished(() => server.close());
  const store = server.store;
  await store.ready();
  const keys = Array.from({ length: 2_000 }, (_, i) => `job-${1_000 + i}`);
  await Promise.all(keys.map((key) => store.delete(`jobs/${key}`)));
  await store.bucket("jobs").put("last", "to do");
  return { server, store };
}

test("a server reads a queue's tombstones once, and lists a job that is put among them", async () => {
  const { server, store } = await queue();
  const client = await openClient(server.invite);
  onTestFinished(() => client.close());
  const listed = async (each: typeof store, limit: number) =>
    (await each.bucket("jobs").list({ limit })).map(({ key }) => key);
  expect(await listed(store, 20)).toEqual(["last"]);
  const spies = [vi.spyOn(Database.prototype, "listKeys"), vi.spyOn(Database.prototype, "listSmall")];
  onTestFinished(() => void vi.restoreAllMocks());
  await store.bucket("jobs").put("job-2500", "again");
  expect([await listed(store, 21), await listed(client, 22)]).toEqual([0, 1].map(() => ["job-2500", "last"]));
  const results = await Promise.all(
    spies.flatMap(({ mock }) => mock.results.map(({ value }) => value as Promise<unknown[]>)),
  );
  expect(results.flat().length).toBeLessThan(1_000);
});

test("listings leave out exactly the tombstones, whatever is written meanwhile", async () => {
  const commit = vi.spyOn(FileStorage.prototype, "commit");
  const { server } = await queue();
  const stored = commit.mock.calls.flatMap(([writes]) => writes.filter(({ store }) => store === "records"));
  commit.mockRestore();
  await server.close();
  const [tombstone, value] = [true, false].map(
    (isDeleted) => stored.find((write) => (deletedAt(write.value!) !== undefined) === isDeleted)!.value!,
  );
  const random = Prng.fromNumber(1);
  const keyOf = () => `k${1_000 + random.below(300)}`;
  const records = new Map(Array.from({ length: 600 }, () => [keyOf(), tombstone!]));
  const runs = new DeletedRuns(async (range) =>
    keysIn(range, records.keys()).map((key) => [`00000000${key}`, records.get(key)]),
  );
  for (let i = 0; i < 2_000; i++) {
    const [key, kind] = [keyOf(), random.below(12)];
    if (kind === 0) records.delete(key);
    else records.set(key, kind === 1 ? value! : tombstone!);
    if (kind !== 0) runs.onWritten(`00000000${key}`);
    const [from, before] = [keyOf(), keyOf()].sort() as [string, string];
    const range = { from, before, reverse: random.below(2) === 0, countMax: 1 + random.below(20) };
    const live = [...records].flatMap(([each, record]) => (record === value ? each : []));
    expect(await runs.list(range, new TombstoneFilter())).toEqual(keysIn(range, live));
    // The first partition keeps its tombstones, and has all of these keys.
    if (kind === 2)
      expect(await runs.list(range, new TombstoneFilter([false, true]))).toEqual(keysIn(range, records.keys()));
  }
});
