/** Streams through the SDK's own client, on in-memory clusters. */

import { DynamoDB } from "@aws-sdk/client-dynamodb";
import { DynamoDBStreams, TrimmedDataAccessException, type _Record } from "@aws-sdk/client-dynamodb-streams";
import { expect, test } from "vitest";
import { dynamodbConfig } from "../../dynamodb.ts";
import { TableCluster } from "../store/tables/testing/table-cluster.ts";
import { COUNTERS, addOne, keyOf } from "./testing/requests.ts";

const { TableName } = COUNTERS;
const STREAMED = {
  ...COUNTERS,
  StreamSpecification: { StreamEnabled: true, StreamViewType: "NEW_AND_OLD_IMAGES" },
} as const;

const clientAt = (cluster: TableCluster, n: number) => new DynamoDB(dynamodbConfig(cluster.at(n)));
const textOf = ({ eventName, dynamodb }: _Record) => `${eventName} ${dynamodb!.Keys!["id"]!.S}`;
const large = (id: string, fill: string) => ({ TableName, Item: { id: { S: id }, text: { S: fill.repeat(400_000) } } });

/** Returns a function that reads the records since its last call, through any node. */
async function consumerOf(cluster: TableCluster, first: number, ShardIteratorType: "LATEST" | "TRIM_HORIZON") {
  const at = (n: number) => new DynamoDBStreams(dynamodbConfig(cluster.at(n)));
  const { StreamArn } = (await cluster.run(at(first).listStreams({ TableName }))).Streams!.at(-1)!;
  const { ShardId } = (await cluster.run(at(first).describeStream({ StreamArn }))).StreamDescription!.Shards![0]!;
  let { ShardIterator } = await cluster.run(at(first).getShardIterator({ StreamArn, ShardId, ShardIteratorType }));
  return async (n = first) => {
    const { Records, NextShardIterator } = await cluster.run(at(n).getRecords({ ShardIterator }));
    ShardIterator = NextShardIterator;
    return Records!;
  };
}

test("an iterator continues after a failover, on a node that got its rows as a snapshot", async () => {
  const cluster = await TableCluster.bare(1);
  await cluster.run(clientAt(cluster, 1).createTable(STREAMED));
  const read = await consumerOf(cluster, 1, "LATEST");
  await cluster.run(clientAt(cluster, 1).updateItem(addOne("a")));
  for (const n of [2, 3]) await cluster.open(n);
  await cluster.clock.pass(10_000);
  expect(cluster.votes(2)).toEqual({ leader: 1, seats: [1, 2, 3] });
  cluster.cutOff(1);
  await cluster.run(clientAt(cluster, 2).updateItem(addOne("a")));
  expect(await read(3)).toMatchObject([
    { eventName: "INSERT", eventSource: "aws:dynamodb", dynamodb: { NewImage: { n: { N: "1" } } } },
    {
      eventName: "MODIFY",
      dynamodb: { OldImage: { n: { N: "1" } }, SizeBytes: 15, ApproximateCreationDateTime: expect.any(Date) as Date },
    },
  ]);
});

test("items that expire have records that name the service, also if they need several slices", async () => {
  const cluster = await TableCluster.bare(1);
  const client = clientAt(cluster, 1);
  await cluster.run(client.createTable(STREAMED));
  const until = { N: String(Math.floor(cluster.clock.wall() / 1_000)) };
  for (const id of ["a", "b", "c"])
    await cluster.run(client.putItem({ TableName, Item: { ...large(id, "x").Item, until } }));
  const read = await consumerOf(cluster, 1, "LATEST");
  const TimeToLiveSpecification = { Enabled: true, AttributeName: "until" };
  await cluster.run(client.updateTimeToLive({ TableName, TimeToLiveSpecification }));
  await cluster.clock.pass(2_000);
  expect((await cluster.run(client.scan({ TableName, ConsistentRead: true }))).Count).toBe(0);
  const records = [...(await read()), ...(await read())];
  expect(records.map(textOf).sort()).toEqual(["REMOVE a", "REMOVE b", "REMOVE c"]);
  expect(records[0]!.userIdentity).toEqual({ Type: "Service", PrincipalId: "dynamodb.amazonaws.com" });
});

test("records are trimmed, take no room from the tables, and let a full table be changed and deleted", async () => {
  const cluster = await TableCluster.bare(1);
  const client = clientAt(cluster, 1);
  await cluster.run(client.createTable(STREAMED));
  const read = await consumerOf(cluster, 1, "LATEST");
  // This many items fit without a stream too.
  for (let i = 0; i < 41; i++) await cluster.run(client.putItem(large(`${i}`, "x")));
  expect((await cluster.failure(client.putItem(large("41", "x")))).name).toMatch(/SizeLimitExceeded/);
  await expect(read()).rejects.toBeInstanceOf(TrimmedDataAccessException);
  const readLatest = await consumerOf(cluster, 1, "LATEST");
  await cluster.run(client.putItem(large("0", "y")));
  await cluster.run(client.deleteTable({ TableName }));
  expect((await readLatest()).map(textOf)).toEqual(["MODIFY 0"]);
});

test("a restore begins a new stream with a new table, and has records in an existing one", async () => {
  const cluster = await TableCluster.bare(1);
  const client = clientAt(cluster, 1);
  await cluster.run(client.createTable(STREAMED));
  for (const id of ["a", "a", "b"]) await cluster.run(client.updateItem(addOne(id)));
  const chunks: Uint8Array[] = [];
  const exported = async () => {
    for await (const chunk of cluster.at(1).export()) chunks.push(chunk);
  };
  await cluster.run(exported());
  const restore = (options = {}) => cluster.run(cluster.at(1).restore(Buffer.concat(chunks), options));
  await cluster.run(client.deleteTable({ TableName }));
  await restore();
  const read = await consumerOf(cluster, 1, "TRIM_HORIZON");
  expect((await read()).map(textOf).sort()).toEqual(["INSERT a", "INSERT b"]);
  await cluster.run(client.deleteItem(keyOf("b")));
  expect((await restore({ deleted: "restore" })).tables).toMatchObject([{ settings: "unchanged", written: 1 }]);
  expect((await read()).map(textOf)).toEqual(["REMOVE b", "INSERT b"]);
});
