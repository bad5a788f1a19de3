/** Keys whose siblings together are very large. */

import { expect, onTestFinished, test } from "vitest";
import type { Store } from "../api.ts";
import { testCluster } from "../../testing.ts";
import { version4 } from "../testing/recorded-release.ts";
import { TableCluster } from "./tables/testing/table-cluster.ts";

const MIB = 1_048_576;

/** Puts 1 MiB without a context several times, and returns the error of each put that failed. */
async function pile(store: Store, times: number): Promise<unknown[]> {
  const errors: unknown[] = [];
  for (let n = 0; n < times; n++)
    await store.put("big/key", new Uint8Array(MIB).fill(n), { w: 1 }).catch((error: unknown) => errors.push(error));
  return errors;
}

test("a put that would grow a key beyond 8 MiB is rejected by name, unless it replaces siblings", async () => {
  const cluster = await testCluster(1, { w: 1, r: 1 });
  onTestFinished(() => cluster.close());
  const [member, light] = [cluster.stores[0]!, await cluster.add({ light: true })];
  const errors = [...(await pile(member, 9)), ...(await pile(light, 1))];
  const refusal = { name: "TooManySiblingsError", message: expect.stringMatching(/"big\/key".*8 MiB/) as string };
  expect(errors).toMatchObject([refusal, refusal]);
  const { siblings, context } = await light.get("big/key");
  expect(siblings).toHaveLength(8);
  expect((await light.put("big/key", new Uint8Array(MIB), { context })).siblings).toBe(1);
});

test("a key merged to over 16 MiB is repaired, read, listed, exported, transferred and replaced @long", async () => {
  const cluster = await testCluster(3);
  onTestFinished(() => cluster.close());
  const [a, b, c] = cluster.stores as [Store, Store, Store];
  for (const key of ["a", "z"]) await a.put(`big/${key}`, Uint8Array.of(1));
  cluster.cut([0], [1], [2]);
  await cluster.pass(20_000);
  for (const store of [a, b, c]) expect(await pile(store, 6)).toEqual([]);
  cluster.heal();
  await cluster.pass(60_000);

  const light = await cluster.add({ light: true });
  expect((await light.get("big/key", { r: 3 })).siblings.length).toBe(18);
  const codec = { encode: () => Uint8Array.of(1), decode: (bytes: Uint8Array) => bytes.length };
  expect((await light.bucket("big", { codec, reconcile: () => 0 }).list()).map(({ key }) => key)).toEqual([
    "a",
    "key",
    "z",
  ]);
  let exported = 0;
  for await (const chunk of b.export()) exported += chunk.length;
  expect(exported).toBeGreaterThan(18 * MIB);

  const added = await cluster.add();
  await a.leave();
  await cluster.pass(10_000);
  cluster.cut([1, 2], [4]);
  await cluster.pass(20_000);
  const { siblings, context } = await added.get("big/key", { r: 1 });
  expect(siblings.length).toBe(18);
  cluster.heal();
  await cluster.pass(20_000);
  await added.put("big/key", Uint8Array.of(2), { context });
  expect((await b.get("big/key", { r: 3 })).siblings.length).toBe(1);
});

test("a key too large for 0.3.0 is named, blocks no other key there, and can be deleted there @long", async () => {
  const cluster = await TableCluster.bare(3);
  const named = new Set<string>();
  for (const store of cluster.stores) store.on("warning", ({ key }) => named.add(key));
  const keys = Array.from({ length: 100 }, (_, i) => `small${i}`);
  await cluster.run(Promise.all(keys.map((key) => cluster.at(1).put(`big/${key}`, Uint8Array.of(1)))));
  for (const n of [1, 2]) cluster.cutOff(n);
  await cluster.clock.pass(20_000);
  for (const store of cluster.stores) expect(await cluster.run(pile(store, 6))).toEqual([]);
  cluster.hub.heal();
  await cluster.clock.pass(60_000);

  cluster.buildOf = () => version4;
  const old = await cluster.start(4, false);
  const light = await cluster.start(5, true);
  await cluster.clock.pass(10_000);
  void cluster
    .at(1)
    .leave()
    .catch(() => undefined);
  await cluster.clock.pass(20_000);
  expect(old.nodes().find(({ node }) => node === old.status.node)?.state).toBe("active");
  expect([...named]).toEqual(["big/key"]);

  const codec = { encode: () => Uint8Array.of(1), decode: (bytes: Uint8Array) => bytes.length };
  const bucketOf = (store: Store) => store.bucket("big", { codec, reconcile: () => 0 });
  for (const store of [old, light]) expect(await cluster.run(bucketOf(store).list())).toHaveLength(101);
  const exported = async (): Promise<number> => {
    let bytes = 0;
    // 0.3.0 reads an incomplete partition again every second until this timeout, at 27 MB each time.
    for await (const chunk of old.export({ partTimeoutMs: 500 })) bytes += chunk.length;
    return bytes;
  };
  // It could not tell that it has only a part of the key, so its export must fail.
  await expect(cluster.run(exported())).rejects.toMatchObject({ name: "IncompleteGatheringError" });
  expect((await cluster.run(cluster.at(2).get("big/key"))).siblings).toHaveLength(18);

  // A delete removes the siblings that its read has shown.
  await cluster.run(bucketOf(light).delete("key"));
  await cluster.run(bucketOf(light).delete("key"));
  expect((await cluster.run(cluster.at(2).get("big/key"))).values).toEqual([]);
  // It encrypts hundreds of megabytes in JavaScript, which takes minutes on a busy machine.
}, 400_000);
