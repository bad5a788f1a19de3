/** Without dormancy, a node whose peers are gone permanently waits, names them, and continues on `goOnWithout`. */

import { afterEach, expect, test } from "vitest";
import { utf8Encode } from "../../../base/bytes.ts";
import { MemoryCluster, nodeId } from "../../../testing/memory-cluster.ts";

const NEVER_DORMANT = { dormantAfterMs: Infinity };

let cluster: MemoryCluster | undefined;
afterEach(() => cluster?.close());

test("a node continues without members that will not come back, but only when it is told to", async () => {
  cluster = await MemoryCluster.of(2, "test", {}, NEVER_DORMANT);
  const { clock, stores } = cluster;
  const [first, second] = stores;
  await clock.during(first!.put("k", utf8Encode("v")));
  await expect(second!.goOnWithout([nodeId(1)])).rejects.toMatchObject({ reason: "still-reachable" });
  await first!.close();
  await clock.pass(60_000);
  await expect(clock.during(second!.get("k"))).rejects.toMatchObject({ code: "quorum" });
  await clock.during(second!.goOnWithout([nodeId(1)]));
  await clock.pass(10_000);
  expect(second!.status).toMatchObject({ state: "online", members: 1 });
  expect((await clock.during(second!.get("k"))).values).toEqual([utf8Encode("v")]);
});

test("a new node names the nodes that it waits for, and becomes a member after goOnWithout", async () => {
  cluster = await MemoryCluster.of(1, "test", {}, NEVER_DORMANT);
  const { clock, stores } = cluster;
  const [first] = stores;
  // The first node accepts the new node, but never sends it any data.
  first!.on("membership", (nodes) => {
    if (nodes.length > 1) void first!.close();
  });
  const second = await cluster.open(2);
  await clock.pass(60_000);
  const [waitsFor, ...others] = second.inspector.view!.waitsFor;
  expect(others).toEqual([]);
  expect(waitsFor).toMatchObject({ node: nodeId(1), partitions: 16 });
  expect(waitsFor!.silentMs).toBeGreaterThan(50_000);
  expect(second.status.state).toBe("joining");
  await clock.during(second.goOnWithout([nodeId(1)]));
  await clock.pass(10_000);
  expect(second.status).toMatchObject({ state: "online", members: 1, partitionsHeld: 16 });
  expect(second.inspector.view!.waitsFor).toEqual([]);
});

test("a node that has never joined its cluster creates a new cluster on goOnWithout([])", async () => {
  cluster = new MemoryCluster("test");
  const alone = await cluster.open(2);
  await cluster.clock.pass(60_000);
  expect(alone.status.state).toBe("waiting");
  await alone.goOnWithout([]);
  expect(alone.status).toMatchObject({ members: 1 });
});
