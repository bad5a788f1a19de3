import { expect, test } from "vitest";
import type { TableRequest, TableResult } from "../../core/tables/table-request.ts";
import { outcomeOf } from "../tables/table-transcript.ts";
import { CalmTables } from "./calm-tables.ts";
import { unrestIn } from "./groups-at-rest.ts";
import { LOADS, groupsUnder } from "./split-gains.ts";

const cursorIn = (reply: TableResult) => ("cursor" in reply ? reply.cursor : undefined);
const drop = (cluster: CalmTables, table: string) => cluster.ask({ kind: "drop", table, ...cluster.newOperation() });

test("random keys split a busy table, but one hot item and ascending keys do not", () => {
  expect(Object.fromEntries(Object.keys(LOADS).map((load) => [load, groupsUnder(load, 12)]))).toEqual({
    "random keys": 2,
    "one hot item": 1,
    "ascending numbers": 1,
    "ascending strings": 1,
  });
});

test.each([
  ["partitioned", "ordinary"],
  ["ordinary", "partitioned"],
  ["partitioned", "partitioned"],
  ["partitioned", "absent"],
])("a retry is forgotten if a table of its transaction was %s, and is %s after a drop", (before, after) => {
  const cluster = new CalmTables(1, 0);
  const define = (kind: string) => cluster.define("b", kind === "partitioned" ? "auto" : undefined);
  cluster.define("a", "auto");
  define(before);
  const request = cluster.increment(["a", "b"], [1]);
  expect(outcomeOf(cluster.ask(request))).toBe("written");
  drop(cluster, "b");
  if (after !== "absent") define(after);
  expect(outcomeOf(cluster.ask(request))).toBe("forgotten");
});

test("the retry of a transaction whose partitioned table was dropped returns no internal rows as its items", () => {
  const cluster = new CalmTables(1, 0);
  cluster.define("a", "auto");
  cluster.define("b");
  const request = cluster.increment(["a", "b"], [1]);
  cluster.ask(request);
  drop(cluster, "a");
  expect(cluster.ask(request)).toMatchObject({ outcome: "written", items: [] });
});

test("a write that was refused for lack of its table is not applied once that table exists", () => {
  const cluster = new CalmTables(1, 0);
  const request = cluster.increment(["a"], [1]);
  expect(outcomeOf(cluster.ask(request))).toBe("no-table");
  cluster.define("a", "auto");
  expect(cluster.ask(request).outcome).toBe("failed");
});

test("a partition keeps its leader if the preferred server is too far away to win a transfer", () => {
  const cluster = new CalmTables(3, 0);
  const { simulator } = cluster;
  cluster.define("first", "auto");
  // The second group prefers the second server.
  simulator.network.moveAway(simulator.nodes.toSorted()[1]!, 300);
  cluster.ask({
    kind: "define",
    table: "a",
    settings: { partition: "id", partitions: "auto" },
    ...cluster.newOperation(),
  });
  cluster.wait(40_000);
  expect(unrestIn(simulator)).toBeUndefined();
});

test("a node whose disk fails during a drop deletes the table's groups when the disk works again", () => {
  const cluster = new CalmTables(3, 0);
  const disk = cluster.simulator.diskOf(cluster.simulator.nodes[2]!);
  cluster.define("a", "auto");
  disk.closed = true;
  drop(cluster, "a");
  cluster.wait(10_000);
  disk.closed = false;
  cluster.wait(20_000);
  expect(unrestIn(cluster.simulator)).toBeUndefined();
});

test("a request for changes does not end with the empty result of an earlier request's poll", () => {
  const cluster = new CalmTables(1, 0);
  const changes = (since?: string) => cluster.ask({ kind: "changes", table: "a", since });
  cluster.define("a", "auto");
  const since = cursorIn(changes(cursorIn(changes())));
  cluster.wait(1_000);
  cluster.ask(cluster.increment(["a"], [1]));
  expect(changes(since)).toMatchObject({ changes: [{ key: { id: 1 } }] });
});

test("a partition accepts writes after it has forgotten a stamp that a restored catalog does not reach", () => {
  const cluster = new CalmTables(0, 0);
  cluster.add({ tableOperationsMax: 4 });
  cluster.wait(3_000);
  cluster.define("a", "auto");
  const write = (since: number) => cluster.ask({ ...cluster.increment(["a"], [1]), since } as TableRequest);
  const early = Array.from({ length: 8 }, () => outcomeOf(write(1_000_000)));
  expect([early[0], early.at(-1)]).toEqual(["written", "forgotten"]);
  // A caller repeats its write with the index that the rejection names.
  let reply = write(0);
  for (let i = 0; i < 3 && reply.outcome === "failed" && reply.failure.code === "forgotten"; i++) {
    cluster.wait(100);
    reply = write(reply.failure.index);
  }
  expect(outcomeOf(reply)).toBe("written");
});
