/**
 * What a `QuorumError` reports: how many replies were needed and received, which nodes did not reply, what is safe, and
 * what to do.
 */

import { afterEach, expect, test } from "vitest";
import type { PreferenceEntry } from "../api.ts";
import { QuorumError } from "../../base/errors.ts";
import type { NodeId } from "../../core/dynamo/protocol/identifiers.ts";
import { MemoryCluster, nodeId } from "../../testing/memory-cluster.ts";
import type { TabringStore } from "./store.ts";

let cluster: MemoryCluster | undefined;
afterEach(() => cluster?.close());

const value = new Uint8Array([1]);
const UNKNOWN = "The write may still take effect. Earlier acknowledged writes are safe.";

async function clusterOf(size: number): Promise<[TabringStore, ...TabringStore[]]> {
  cluster = await MemoryCluster.of(size, "test", {}, { dormantAfterMs: Infinity });
  return cluster.stores as [TabringStore, ...TabringStore[]];
}

async function errorOf(request: Promise<unknown>): Promise<QuorumError> {
  const outcome = await cluster!.clock.during(request).catch((error: unknown) => error);
  expect(outcome).toBeInstanceOf(QuorumError);
  return outcome as QuorumError;
}

const ownersOf = (list: readonly PreferenceEntry[]) =>
  list.flatMap(({ node, role }) => (role === "owner" ? [node] : []));

/** A key that the first node owns, or does not own. */
function keyOf(store: TabringStore, owned: boolean): string {
  const keys = Array.from({ length: 200 }, (_, i) => `carts/${i}`);
  return keys.find((key) => ownersOf(store.preferenceList(key)).includes(nodeId(1)) === owned)!;
}

function storesOf(nodes: readonly NodeId[]): TabringStore[] {
  return cluster!.stores.filter((store) => nodes.includes(store.status.node));
}

test("when disks are full the error says so, and does not ask for more nodes", async () => {
  const [first, ...others] = await clusterOf(4);
  for (const store of [first, ...others]) store.faults.fillDisk(true);
  for (const owned of [true, false]) {
    const key = keyOf(first, owned);
    const error = await errorOf(first.put(key, value));
    expect(error).toMatchObject({ needed: 2, answered: [], mayTakeEffect: true });
    expect([...error.refused].sort()).toEqual(ownersOf(first.preferenceList(key)).sort());
    expect(error.message).toMatch(
      /^The put needed 2 copies and got 0\. The disks of .* rejected the write \(full or failing\)\./,
    );
    expect(error.message).toContain(`${UNKNOWN} Free disk space, then retry with the same operation id.`);
    expect(error.message).not.toMatch(/back|or lower/);
  }
  for (const store of others) await store.close();
  await cluster!.clock.pass(30_000);
  expect((await errorOf(first.put(keyOf(first, true), value, { w: 1 }))).message).toMatch(
    /The disk of 000000 rejected the write \(full or failing\)\. .* cannot be reached\. .* Free disk space or bring/,
  );
});

test("only unreachable nodes are named, and a smaller quorum is suggested if it can be met", async () => {
  const [first, second, third, fourth] = await clusterOf(4);
  const [mine, theirs] = [keyOf(first, true), keyOf(first, false)];
  await Promise.all([third!.close(), fourth!.close()]);
  await cluster!.clock.pass(30_000);
  const put = await errorOf(first.put(mine, value, { w: 3 }));
  expect(put).toMatchObject({ needed: 3, refused: [] });
  expect(put.message).toMatch(/^The put needed 3 copies and got 2\. 0{6}( and 0{6})? cannot be reached\./);
  expect(put.message).toContain(`${UNKNOWN} Retry with the same operation id when`);
  expect(put.message).toMatch(/or lower w\.$/);
  await second!.close();
  await cluster!.clock.pass(30_000);
  expect((await errorOf(first.get(theirs))).message).toBe(
    "The get needed 2 replies and got 0. 000000, 000000 and 000000 cannot be reached. " +
      "Nothing was changed. Retry when those nodes are back.",
  );
  expect((await errorOf(first.get(mine, { r: 1, pr: 2 }))).message).toMatch(
    /, but too few nodes are available\. It needed 2 from the key's owners \(pr\)\..* lower pr\.$/,
  );
  expect((await errorOf(first.put(mine, value, { w: 1, dw: 2 }))).message).toMatch(
    /It needed 2 flushed to disk \(dw\) and got 1\..* or lower dw\.$/,
  );
});

test.each([0, 300])("a refused put counts the nodes that have stored it, with a latency of %i ms", async (ms) => {
  const [first, second, third] = await clusterOf(3);
  await third!.close();
  await cluster!.clock.pass(30_000);
  second!.faults.addLatency(ms / 2);
  const error = await errorOf(first.put("carts/ada", value, { w: 3 }));
  expect(error.answered.toSorted()).toEqual([nodeId(1), nodeId(2)]);
  expect(error.message).toMatch(/^The put needed 3 copies and got 2\. 0{6} cannot be reached\./);
});

test("a put that cannot succeed does not wait until its timeout for a frozen node, and claims no count", async () => {
  const [first, second, third] = await clusterOf(3);
  await third!.close();
  await cluster!.clock.pass(30_000);
  second!.faults.freeze();
  const startedAt = cluster!.clock.now();
  const error = await errorOf(first.put("carts/ada", value, { w: 3, timeoutMs: 60_000 }));
  expect(cluster!.clock.now() - startedAt).toBeLessThan(5_000);
  expect(error.message).toMatch(/^The put needed 3 copies, but too few nodes are available\./);
});

test("a put writes nothing when too few owners can be reached, and says so", async () => {
  const [first, ...others] = await clusterOf(3);
  for (const store of others) await store.close();
  await cluster!.clock.pass(30_000);
  const error = await errorOf(first.put("carts/ada", value, { w: 1, pw: 2 }));
  expect(error).toMatchObject({ mayTakeEffect: false, ownersNeeded: 2 });
  expect(error.message).toMatch(/^The put needed 2 owners .*\(pw\), but too few are available\. Nothing was written\./);
  expect((await first.inspector.recordsOf("carts/ada")).record).toBeUndefined();
});

test("a strict get while owners are still copying does not blame the nodes that are up", async () => {
  const [first] = await clusterOf(3);
  const keys = Array.from({ length: 20 }, (_, i) => `carts/${i}`);
  await cluster!.clock.during(Promise.all(keys.map((key) => first.put(key, value))));
  const newcomer = await cluster!.start(4);
  newcomer.faults.addLatency(200);
  const isMoving = (key: string) => first.preferenceList(key).some(({ role }) => role === "joining");
  for (let steps = 0; steps < 500 && !keys.some(isMoving); steps++) await cluster!.clock.pass(10);
  const key = keys.find(isMoving)!;
  expect((await errorOf(first.get(key, { pr: 3 }))).message).toBe(
    "The get needed 3 owners of the key (pr), but too few are available. Nothing was changed. " +
      "Retry when more owners are back or have copied the partition, or lower pr.",
  );
});

test("when the coordinator does not answer, the error names it and the quorum", async () => {
  const [first, ...others] = await clusterOf(4);
  const key = keyOf(first, false);
  for (const store of others) store.faults.freeze();
  const error = await errorOf(first.put(key, value));
  expect(error).toMatchObject({ needed: 2, answered: [], mayTakeEffect: true });
  expect(ownersOf(first.preferenceList(key))).toEqual(expect.arrayContaining([...error.silent]));
  expect(error.message).toBe(
    "The put needed 2 copies and was sent to 000000, which did not answer in time. " +
      `${UNKNOWN} Retry with the same operation id.`,
  );
});

test("a light client that reaches no member says that none accepted its request", async () => {
  await clusterOf(3);
  const light = await cluster!.open(9, true);
  for (const n of [1, 2, 3]) cluster!.hub.cut(nodeId(9), nodeId(n));
  await cluster!.clock.pass(30_000);
  const error = await errorOf(light.get("carts/ada"));
  expect(error).toMatchObject({ needed: 2, silent: [] });
  expect(error.message).toBe("The get needed 2 replies, but no node accepted it in time. Nothing was changed. Retry.");
});

test("a get fails if only fallbacks reply, because only an owner can confirm that a key is absent", async () => {
  const [first] = await clusterOf(6);
  const key = keyOf(first, false);
  const owners = ownersOf(first.preferenceList(key));
  for (const store of storesOf(owners)) store.faults.freeze();
  const error = await errorOf(first.get(key));
  expect(error.answered.length).toBeGreaterThanOrEqual(error.needed);
  expect([...error.silent].sort()).toEqual(owners.sort());
  expect(error.message).toMatch(
    /^No replica of this key could be reached; only fallback nodes replied \(.*\)\. .* Retry when one of/,
  );
});

test("an owner that answers late and its fallback node count as one copy", async () => {
  const [first] = await clusterOf(5);
  const key = keyOf(first, true);
  const owners = ownersOf(first.preferenceList(key));
  const [late, silent] = storesOf(owners.filter((node) => node !== nodeId(1)));
  late!.faults.addLatency(1_000);
  silent!.faults.freeze();
  // The fallback node for the late owner answers, the one for the silent owner does not.
  const fallbacks = first.preferenceList(key).flatMap(({ node, role }) => (role === "fallback" ? [node] : []));
  storesOf(fallbacks.slice(1)).forEach((store) => store.faults.freeze());
  const error = await errorOf(first.put(key, value, { w: 3 }));
  expect([error.needed, error.answered.length]).toEqual([3, 2]);
  expect(error.message).toContain("The put needed 3 copies and got 2.");
});
