import { expect, test } from "vitest";
import { DynamoClient } from "../../core/dynamo-node.ts";
import type { NodeId } from "../../core/protocol/identifiers.ts";
import { CodeLoader, LazyNode } from "../tables/code-loader.ts";
import { outcomeOf } from "../tables/table-transcript.ts";
import { CalmTables } from "./calm-tables.ts";
import { leadersIn, unrestIn } from "./groups-at-rest.ts";

/** Servers that load the code for partitions. Loading fails for those in `offline`. */
function lazyCluster(servers: number, delayMs = 100) {
  const [offline, attempts] = [new Set<NodeId>(), [] as NodeId[]];
  const loaders: CodeLoader[] = [];
  const cluster = new CalmTables(servers, 0, {
    makeNode: (own, light) => (light ? new DynamoClient(own) : new LazyNode(own)),
    observer: { stepped: (node) => loaders[0]?.onStep(node) },
  });
  const { simulator } = cluster;
  const loading = (node: NodeId) => {
    attempts.push(node);
    return { delayMs, fails: offline.has(node) };
  };
  loaders.push(new CodeLoader(simulator, loading));
  const write = (table: string, node?: NodeId) => outcomeOf(cluster.ask(cluster.increment([table], [1]), node));
  const leaders = () => [...leadersIn(simulator)].flatMap(([group, { host }]) => (group === 0 ? [] : host.self));
  return { cluster, simulator, offline, attempts, write, leaders };
}

test("no node loads the code until a table is partitioned, and then each loads it once", () => {
  const { cluster, simulator, attempts, write } = lazyCluster(3);
  cluster.define("ordinary");
  expect(write("ordinary")).toBe("written");
  expect(cluster.ask({ kind: "plan-recovery" }).outcome).not.toBe("failed");
  expect(attempts).toEqual([]);
  cluster.define("split", "auto");
  cluster.wait(1_000);
  expect(attempts.toSorted()).toEqual(simulator.nodes.toSorted());
});

test("a leader that cannot load the code serves ordinary tables, and the others once it can", () => {
  const { cluster, simulator, offline, attempts, write } = lazyCluster(1);
  const server = simulator.nodes[0]!;
  cluster.define("ordinary");
  cluster.define("split", "auto");
  expect(write("split")).toBe("written");
  simulator.close(server);
  offline.add(server);
  simulator.recover(server);
  cluster.wait(20_000);
  expect(attempts.length).toBeLessThan(8);
  const startedAt = simulator.now;
  expect([write("ordinary"), write("split")]).toEqual(["written", "not-ready"]);
  expect(simulator.now - startedAt).toBeLessThan(1_000);
  offline.clear();
  expect(cluster.ask(cluster.increment(["split"], [1]))).toMatchObject({ items: [{ text: '{"id":1,"count":2}' }] });
});

test("a node without the code leads no partition, and gets its share when the code arrives", () => {
  const { cluster, simulator, offline, write, leaders } = lazyCluster(3);
  const tables = ["a", "b", "c"];
  cluster.define("ordinary");
  const late = simulator.nodes.findLast((node) => node !== leadersIn(simulator).get(0)!.host.self)!;
  offline.add(late);
  for (const table of tables) cluster.define(table, "auto");
  cluster.wait(15_000);
  for (const table of tables) expect(write(table)).toBe("written");
  expect(leaders()).not.toContain(late);
  offline.clear();
  cluster.wait(6_000);
  for (const table of tables) expect(write(table)).toBe("written");
  cluster.wait(3_000);
  expect(leaders().toSorted()).toEqual(simulator.nodes.toSorted());
  expect(unrestIn(simulator)).toBeUndefined();
});

test("a request that times out while the code is loading is never applied", () => {
  const { cluster, write } = lazyCluster(1, 8_000);
  const settings = { partition: "id", partitions: "auto" } as const;
  expect(outcomeOf(cluster.ask({ kind: "define", table: "a", settings, ...cluster.newOperation() }))).toBe("not-ready");
  cluster.wait(10_000);
  expect(write("a")).toBe("no-table");
});
