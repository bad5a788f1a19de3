/** Tests that a quorum which fallbacks have filled does not take back what the device has already read. */

import { expect, test } from "vitest";
import { nodeId } from "../../testing/memory-cluster.ts";
import { OfflineCluster } from "./testing/offline-cluster.ts";
import { append, lists } from "./testing/shared-list.ts";

test("a read that reaches fallbacks and one outdated owner keeps the newer value of the cache", async () => {
  const cluster = await OfflineCluster.of(6, { copyBytesMax: 0 });
  const { hub } = cluster.memory;
  const nodes = cluster.tabs[0]!.store.preferenceList("lists/a").map(({ node }) => node);
  const storeOf = (node: string) => cluster.tabs.find((tab) => nodeId(tab.node) === node)!.store;
  // The fourth node keeps the hint for the stale owner.
  const [stale, writer, fallback, reader] = [nodes[0]!, nodes[1]!, nodes[4]!, nodes[5]!];
  const cut = (side: typeof nodes, rest: typeof nodes) => side.forEach((a) => rest.forEach((b) => hub.cut(a, b)));
  await cluster.during(append(storeOf(writer), "bread"));
  cut([stale], nodes.slice(1));
  await cluster.during(append(storeOf(writer), "milk"));
  expect((await cluster.during(lists(storeOf(reader)).get("a"))).value).toEqual(["bread", "milk"]);

  hub.heal();
  const side = [reader, fallback, stale];
  cut(
    side,
    nodes.filter((node) => !side.includes(node)),
  );
  await cluster.pass(10_000);
  const got = await cluster.during(lists(storeOf(reader)).get("a"));
  expect(got.report).toMatchObject({ ownersAnswered: 1, needed: 2 });
  expect(got).toMatchObject({ value: ["bread", "milk"], reached: true, local: true });
});
