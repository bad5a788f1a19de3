/** At a server, a quota counts only what its person can free. */

import { expect, onTestFinished, test, vi } from "vitest";
import { files } from "../../files.ts";
import { MemoryCluster } from "../../testing/memory-cluster.ts";
import { newSealKey } from "../store/access/secret.ts";
import { reviewQuota } from "./quota-review.ts";

const FULL = { reason: "quota" };

async function world() {
  const cluster = new MemoryCluster("quota", { n: 1, r: 1, w: 1 });
  const { clock } = cluster;
  onTestFinished(() => cluster.close());
  const onQuotaReached = vi.fn(reviewQuota);
  cluster.partsOf = (n) => (n === 1 ? { zone: "keeper:1", isServer: true, onQuotaReached } : {});
  const server = await cluster.open(1);
  const role = { write: ["notes/", "photos/", "groups/{scope}/"], limits: { storedBytes: 50_000 } };
  await clock.during(server.setRole("user", role));
  await clock.during(server.addScopes("ada", ["flat"]));
  const ada = await cluster.guest(2, await clock.during(server.grant({ role: "user", user: "ada", expiresMs: 1e8 })));
  const put = (key: string, options = {}) => clock.during(ada.put(key, new Uint8Array(30_000), options));
  return { clock, server, ada, put, onQuotaReached };
}

test("a value counts until it has expired, and repeated refusals share one review", async () => {
  const { clock, put, onQuotaReached } = await world();
  await put("notes/a", { expiresMs: 60_000 });
  for (const key of ["notes/b", "notes/c"]) await expect(put(key)).rejects.toMatchObject(FULL);
  expect(onQuotaReached).toHaveBeenCalledOnce();
  await clock.pass(61_000);
  await put("notes/b");
});

test.each([{}, { seal: newSealKey() }])("deleting a file makes room at once (%#)", async (options) => {
  const { clock, server, ada, put } = await world();
  const photos = files(ada, "photos", options);
  await clock.during(photos.put("a", new Blob([new Uint8Array(30_000)])));
  await expect(put("notes/b")).rejects.toMatchObject(FULL);
  expect((await clock.during(files(server, "photos", options).get("a")))?.size).toBe(30_000);
  await clock.during(photos.delete("a"));
  await put("notes/b");
});

test("a group's values stay but do not count after their author has left, until it joins again", async () => {
  const { clock, server, ada, put } = await world();
  await put("groups/flat/a");
  await expect(put("notes/b")).rejects.toMatchObject(FULL);
  await clock.during(server.removeScopes("ada", ["flat"]));
  await clock.pass(1_000);
  await put("notes/b");
  await expect(put("notes/c")).rejects.toMatchObject(FULL);
  expect(ada.status.guest!.storage!.usedBytes).toBeLessThan(31_000);
  expect((await clock.during(server.get("groups/flat/a"))).values).toHaveLength(1);
  await clock.during(server.addScopes("ada", ["flat"]));
  await clock.pass(1_000);
  await expect(clock.during(ada.put("notes/d", Uint8Array.of(1)))).rejects.toMatchObject(FULL);
});

test("filling and leaving one group after another ends at ten further quotas", async () => {
  const { clock, server, put } = await world();
  const fillAndLeave = async (group: string): Promise<void> => {
    await clock.during(server.addScopes("ada", [group]));
    await clock.pass(1_000);
    await put(`groups/${group}/a`);
    await clock.during(server.removeScopes("ada", [group]));
  };
  for (let i = 0; i < 18; i++) await fillAndLeave(`g${i}`);
  await expect(fillAndLeave("last")).rejects.toMatchObject(FULL);
});

test("a long review delays a write instead of refusing it", async () => {
  const { clock, server, ada, put, onQuotaReached } = await world();
  await put("groups/flat/a");
  await clock.during(server.removeScopes("ada", ["flat"]));
  await clock.pass(1_000);
  onQuotaReached.mockImplementation((...given) => void clock.after(90_000, () => reviewQuota(...given)));
  await clock.during(ada.bucket("notes").put("b", "x".repeat(30_000)));
  await clock.pass(150_000);
  expect([ada.unspread.current, ada.refusedWrites.current]).toEqual([0, []]);
  expect((await clock.during(server.get("notes/b"))).values).toHaveLength(1);
});
