import { expect, onTestFinished, test, vi } from "vitest";
import { USERS_BUCKET } from "../../../core/extensions/access/user-record.ts";
import { MemoryStorage } from "../../../host/driver/memory-storage.ts";
import { testCluster } from "../../../testing.ts";

test("the removal of a scope is flushed to a disk before its call resolves", async () => {
  const cluster = await testCluster(2);
  onTestFinished(() => cluster.close());
  const server = cluster.stores[0]!;
  await server.addScopes("ada", ["flat"]);
  await cluster.pass(1_000);
  const commit = vi.spyOn(MemoryStorage.prototype, "commit");
  await server.removeScopes("ada", ["flat"]);
  const ofUser = commit.mock.calls.filter(([writes]) => writes.some(({ key }) => key.includes(USERS_BUCKET)));
  expect(ofUser.map(([, durability]) => durability)).toContain("strict");
});
