/** Keys whose siblings together are very large. */

import { expect, onTestFinished, test } from "vitest";
import type { Store } from "../api.ts";
import { testCluster } from "../../testing.ts";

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
