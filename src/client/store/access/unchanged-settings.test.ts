/** Applications declare their roles and buckets at every start. */

import { expect, onTestFinished, test, vi } from "vitest";
import { MemoryStorage } from "../../../host/driver/memory-storage.ts";
import { testCluster } from "../../../testing.ts";

const READER = { read: ["notes/"] };

async function withRole(servers: number) {
  const cluster = await testCluster(servers, { servers });
  onTestFinished(() => cluster.close());
  await cluster.stores[0]!.setRole("user", READER);
  return cluster;
}

test.each([1, 2])("with %i servers, an unchanged role or bucket writes nothing", async (servers) => {
  const cluster = await withRole(servers);
  const store = cluster.stores[0]!;
  await store.setBucket("notes", { r: 1 });
  await cluster.pass(5_000);
  const commit = vi.spyOn(MemoryStorage.prototype, "commit");
  onTestFinished(() => commit.mockRestore());
  expect(await store.setRole("user", READER)).toEqual({ unconfirmed: [] });
  await store.setBucket("notes", { r: 1 });
  expect(commit).not.toHaveBeenCalled();
});

test("a role that only looks unchanged replaces the wider one of an unreachable member", async () => {
  const cluster = await withRole(2);
  cluster.cut([0]);
  await cluster.stores[1]!.setRole("user", { write: ["/"] });
  await cluster.pass(10_000);
  await cluster.stores[0]!.setRole("user", READER);
  cluster.heal();
  await cluster.pass(10_000);
  expect(await cluster.stores[1]!.roles()).toEqual([{ name: "user", role: READER }]);
});
