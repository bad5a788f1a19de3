/** Log entries and indexes that are too large for one message's usual time, or for one step. */

import { expect, test } from "vitest";
import { INTERNALS, type StoreInternals } from "../store/internals.ts";
import { TableCluster } from "../store/tables/testing/table-cluster.ts";
import { Gateway } from "./gateway.ts";

async function filesCluster() {
  const cluster = await TableCluster.stocked(3);
  const { leader } = cluster.votes(1);
  const sender = (n: number) => {
    const gateway = new Gateway(cluster.at(n));
    return async (action: string, request: object) => {
      const headers = { "x-amz-target": `DynamoDB_20120810.${action}` };
      const { body } = await gateway.answer({ headers, body: JSON.stringify(request) });
      return JSON.parse(new TextDecoder().decode(body)) as object;
    };
  };
  const send = sender(leader);
  const KeySchema = [{ AttributeName: "id", KeyType: "HASH" }];
  await cluster.run(
    send("CreateTable", {
      TableName: "files",
      BillingMode: "PAY_PER_REQUEST",
      AttributeDefinitions: [{ AttributeName: "id", AttributeType: "N" }],
      KeySchema,
      GlobalSecondaryIndexes: [{ IndexName: "ids", KeySchema, Projection: { ProjectionType: "KEYS_ONLY" } }],
    }),
  );
  await cluster.clock.pass(1_000);
  /** Puts five items of this size in one batch. They expire in a minute, once the table has a time to live. */
  const putFiles = (bytes: number) => {
    const [text, until] = [{ S: "x".repeat(bytes) }, { N: String(Math.floor(cluster.clock.wall() / 1_000) + 60) }];
    const files = [1, 2, 3, 4, 5].map((id) => ({ PutRequest: { Item: { id: { N: String(id) }, text, until } } }));
    return send("BatchWriteItem", { RequestItems: { files } });
  };
  return { cluster, leader, send, sender, putFiles };
}

test("the leader does not resend an entry of 1.5 MB while it may be on its way, but does if it was lost", async () => {
  const { cluster, leader, putFiles } = await filesCluster();
  let copies = 0;
  const { transport } = (cluster.at(leader) as unknown as { [INTERNALS]: StoreInternals })[INTERNALS][0].parts();
  const deliver = transport.send.bind(transport);
  transport.send = (to, bytes, lane) => (bytes.length > 1e6 && ++copies <= 2 ? undefined : deliver(to, bytes, lane));
  const written = putFiles(300_000);
  await cluster.clock.pass(2_000);
  expect(copies).toBe(2);
  expect(await cluster.run(written)).toEqual({ UnprocessedItems: {} });
  expect(copies).toBe(4);
});

test("reads wait for an index that needs several slices, at the leader and at a copy that is cut off", async () => {
  const { cluster, leader, send, sender, putFiles } = await filesCluster();
  const follower = (leader % 3) + 1;
  const atFollower = sender(follower);
  const count = { TableName: "files", Select: "COUNT" };
  await cluster.run(putFiles(140_000));
  await cluster.clock.pass(1_000);
  // A gateway's first read goes to the leader, and later ones to its own copy.
  expect(await cluster.run(atFollower("Scan", { ...count, IndexName: "ids" }))).toMatchObject({ Count: 5 });
  cluster.cutOff(follower);
  expect(await cluster.run(atFollower("Scan", { ...count, IndexName: "ids" }))).toMatchObject({ Count: 5 });

  await cluster.clock.pass(60_000);
  const TimeToLiveSpecification = { Enabled: true, AttributeName: "until" };
  await cluster.run(send("UpdateTimeToLive", { TableName: "files", TimeToLiveSpecification }));
  await cluster.clock.pass(1_000);
  expect(await cluster.run(send("Scan", { ...count, ConsistentRead: true }))).toMatchObject({ Count: 0 });
});

test("a hidden tab builds an index without waiting for a timer", async () => {
  const { cluster, leader, sender, putFiles } = await filesCluster();
  const follower = (leader % 3) + 1;
  const atFollower = sender(follower);
  await cluster.run(putFiles(140_000));
  cluster.stores[follower - 1]!.setHidden(true);
  // The first read goes to the leader, and the second makes this node load the engine.
  for (let i = 0; i < 2; i++) await cluster.run(atFollower("Scan", { TableName: "files", Select: "COUNT" }));
  await cluster.clock.pass(1_000);
  // No time passes while this is awaited.
  expect(await atFollower("Scan", { TableName: "files", IndexName: "ids" })).toMatchObject({ Count: 5 });
});
