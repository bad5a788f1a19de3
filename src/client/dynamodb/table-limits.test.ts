/** How much the tables hold, and that one table's size does not affect the requests for another. */

import { expect, onTestFinished, test, vi } from "vitest";
import type { Store } from "../api.ts";
import { Rows } from "../../core/tables/rows/rows.ts";
import { defaultTableBytes } from "../../host/driver/table-memory.ts";
import { dynamodbConfig } from "../../dynamodb.ts";
import { nodeId } from "../../testing/memory-cluster.ts";
import { TableCluster } from "../store/tables/testing/table-cluster.ts";
import { dynamodbFaults, testCluster } from "../../testing.ts";
import { COUNTERS, addOne, keyOf } from "./testing/requests.ts";

const MIB = 1_048_576;

async function call(store: Store, action: string, request: object): Promise<string> {
  const api = /Stream|Shard|Records/.test(action) ? "DynamoDBStreams" : "DynamoDB";
  const headers = { "x-amz-target": `${api}_20120810.${action}` };
  const { response } = await dynamodbConfig(store).requestHandler.handle({ headers, body: JSON.stringify(request) });
  return new TextDecoder().decode(response.body);
}

const putMany = (store: Store, table: string, batch: number, length: number): Promise<string> => {
  const text = { S: "x".repeat(length) };
  const puts = Array.from({ length: 25 }, (_, i) => ({ PutRequest: { Item: { id: { S: `${batch}-${i}` }, text } } }));
  return call(store, "BatchWriteItem", { RequestItems: { [table]: puts } });
};

async function twoTables(options?: { tableBytesMax: number }): Promise<Store> {
  const cluster = await testCluster(1, options);
  onTestFinished(() => cluster.close());
  for (const TableName of ["counters", "large"])
    await call(cluster.stores[0]!, "CreateTable", { ...COUNTERS, TableName });
  return cluster.stores[0]!;
}

test.each([
  { heap: 4_096, memory: 24_000, container: 0, limit: 1_024 },
  { heap: 4_096, memory: 24_000, container: 1_200, limit: 200 },
  { heap: 256, memory: 512, container: 0, limit: 128 },
])("the default limit follows the heap and the memory: $limit MiB", ({ heap, memory, container, limit }) => {
  const modules = { getHeapStatistics: () => ({ heap_size_limit: heap * MIB }), totalmem: () => memory * MIB };
  expect(defaultTableBytes({ getBuiltinModule: () => modules, constrainedMemory: () => container * MIB })).toBe(
    limit * MIB,
  );
});

test("a test cluster of one holds more than a tab, unless its option says otherwise", async () => {
  const store = await twoTables();
  for (const batch of [1, 2]) expect(await putMany(store, "large", batch, 350_000)).toBe('{"UnprocessedItems":{}}');
  const small = await twoTables({ tableBytesMax: MIB });
  expect(await putMany(small, "large", 1, 50_000)).toMatch(/limit of 1 MiB.*tableBytesMax.*--table-limit/);
});

test.each([1, 2, 3])("the lowest limit among three servers applies, if server %i has it", async (smallest) => {
  const cluster = new TableCluster("limits");
  onTestFinished(() => cluster.close());
  cluster.partsOf = (n) => ({
    zone: `keeper:${nodeId(n)}`,
    isServer: true,
    tableBytesMax: n === smallest ? MIB : 512 * MIB,
  });
  for (const n of [1, 2, 3]) await cluster.open(n);
  await cluster.clock.pass(10_000);
  await cluster.run(call(cluster.at(1), "CreateTable", COUNTERS));
  await cluster.clock.pass(5_000);
  expect(await cluster.run(putMany(cluster.at(1), "counters", 1, 50_000))).toContain("limit of 1 MiB");
});

test("while a large table is dropped, other tables take writes, and its successor starts empty", async () => {
  const store = await twoTables();
  for (let batch = 0; batch < 500; batch++) await putMany(store, "large", batch, 1);
  const applied = vi.spyOn(Rows.prototype, "apply");
  onTestFinished(() => applied.mockRestore());
  await Promise.all([
    call(store, "DeleteTable", { TableName: "large" }),
    call(store, "CreateTable", { ...COUNTERS, TableName: "large" }),
    call(store, "UpdateItem", addOne("a")),
  ]);
  const tables = applied.mock.calls.map(([, { rows }]) => rows[0]?.[0].split("\0")[0]);
  expect(tables.slice(0, tables.lastIndexOf("+large"))).toContain("+counters");
  expect(await call(store, "Scan", { TableName: "large", Limit: 1 })).toContain('"Count":0');
});

test("under a fault, a request copies no row of another table", async () => {
  const store = await twoTables();
  await putMany(store, "large", 1, 1);
  const [all, load] = [vi.spyOn(Rows.prototype, "all"), vi.spyOn(Rows.prototype, "load")];
  onTestFinished(() => void vi.restoreAllMocks());
  await dynamodbFaults(store).add({ kind: "lag", table: "counters" });
  await call(store, "UpdateItem", addOne("a"));
  expect(await call(store, "GetItem", keyOf("a"))).toBe("{}");
  expect(all).not.toHaveBeenCalled();
  expect(JSON.stringify(load.mock.calls)).not.toContain("large");
});

test("a get does not visit the other tables", async () => {
  const store = await twoTables();
  await call(store, "GetItem", keyOf("a"));
  const between = vi.spyOn(Rows.prototype, "between");
  onTestFinished(() => between.mockRestore());
  expect(await call(store, "GetItem", keyOf("a"))).toBe("{}");
  expect(between).not.toHaveBeenCalled();
});

test("without other tabs, a stream keeps more than 8 MiB", async () => {
  const store = await twoTables();
  const StreamSpecification = { StreamEnabled: true, StreamViewType: "NEW_IMAGE" };
  const field = async (name: string, action: string, request: object) =>
    new RegExp(`"${name}":"([^"]+)"`).exec(await call(store, action, request))?.[1];
  const StreamArn = await field("LatestStreamArn", "UpdateTable", { TableName: "large", StreamSpecification });
  const ShardId = await field("ShardId", "DescribeStream", { StreamArn });
  for (const batch of [1, 2]) await putMany(store, "large", batch, 180_000);
  const ShardIterator = await field("ShardIterator", "GetShardIterator", {
    StreamArn,
    ShardId,
    ShardIteratorType: "TRIM_HORIZON",
  });
  expect(await field("S", "GetRecords", { ShardIterator, Limit: 1 })).toBe("1-0");
});
