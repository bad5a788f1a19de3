/** Values that expire, among devices of which one has a clock that is two hours off. */

import { describe, expect, onTestFinished, test } from "vitest";
import type { Store } from "../api.ts";
import { testCluster } from "../../testing.ts";

const HOUR_MS = 3_600_000;
const codes = (store: Store) => store.bucket<string>("codes");
const doorAt = async (store: Store) => (await codes(store).get("door")).value;

describe.each([
  ["one of three tabs", 3, 0, "member"],
  ["one of two tabs", 2, 0, "member"],
  ["a tab with a server", 2, 1, "member"],
  ["a light client", 1, 1, "light"],
  ["a guest", 1, 1, "guest"],
] as const)("%s", (_, size, servers, kind) => {
  async function opened() {
    const cluster = await testCluster(size, { servers });
    onTestFinished(() => cluster.close());
    const right = cluster.stores[0]!;
    await right.setRole("user", { write: ["codes/"] });
    if (kind === "light") await cluster.add({ light: true, cache: true });
    if (kind === "guest") await cluster.add({ grant: await right.grant({ role: "user", expiresMs: 24 * HOUR_MS }) });
    return { cluster, right, index: cluster.stores.length - 1, wrong: cluster.stores.at(-1)! };
  }

  test("with a fast clock reads a value that has not expired, and does not delete it", async () => {
    const { cluster, right, wrong } = await opened();
    await codes(right).put("door", "1234", { expiresMs: HOUR_MS });
    wrong.faults.skewClock(2 * HOUR_MS);
    const list = codes(wrong).live();
    list.subscribe(() => {});
    expect(await doorAt(wrong)).toBe("1234");
    await cluster.pass(10_000);
    expect([list.current.length, await doorAt(right)]).toEqual([1, "1234"]);
  });

  test("with a slow clock writes a value that lives for its whole lifetime, and no longer", async () => {
    const { cluster, right, wrong } = await opened();
    wrong.faults.skewClock(-2 * HOUR_MS);
    await codes(wrong).put("door", "1234", { expiresMs: 30_000 });
    await cluster.pass(25_000);
    expect(await doorAt(right)).toBe("1234");
    await cluster.pass(10_000);
    expect(await doorAt(right)).toBeUndefined();
  });

  test("with a slow clock loses no write that it made before its first link", async () => {
    const { cluster, right, index } = await opened();
    await codes(cluster.stores[index]!).get("door");
    cluster.cut([index]);
    const wrong = await cluster.restart(index);
    wrong.faults.skewClock(-2 * HOUR_MS);
    await codes(wrong).put("door", "12", { expiresMs: HOUR_MS });
    await codes(wrong).update("door", (code) => `${code}34`);
    cluster.heal();
    await cluster.pass(40_000);
    expect([await doorAt(right), await doorAt(wrong)]).toEqual(["1234", "1234"]);
  });

  test("with a fast clock deletes nothing while it is offline, and shows the value once it has a link", async () => {
    const { cluster, right, index } = await opened();
    await codes(right).put("door", "1234", { expiresMs: HOUR_MS });
    await doorAt(cluster.stores[index]!);
    cluster.cut([index]);
    const wrong = await cluster.restart(index);
    wrong.faults.skewClock(2 * HOUR_MS);
    const live = codes(wrong).live("door");
    live.subscribe(() => {});
    await doorAt(wrong);
    cluster.heal();
    await cluster.pass(40_000);
    expect([live.current, await doorAt(right)]).toEqual(["1234", "1234"]);
  });
});

test("a server whose clock jumps two hours ahead deletes nothing", async () => {
  await using cluster = await testCluster(1, { servers: 1 });
  const server = cluster.stores[0]!;
  await codes(server).put("door", "1234", { expiresMs: HOUR_MS });
  server.faults.skewClock(2 * HOUR_MS);
  await doorAt(server);
  await cluster.pass(10_000);
  server.faults.skewClock(0);
  expect(await doorAt(server)).toBe("1234");
});
