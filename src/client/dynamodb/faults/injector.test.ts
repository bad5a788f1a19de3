/** Throttling, unprocessed entries, conflicts and lost replies with the real SDK, and the options of all faults. */

import {
  DynamoDB,
  ProvisionedThroughputExceededException,
  ThrottlingException,
  TransactionCanceledException,
  TransactionConflictException,
} from "@aws-sdk/client-dynamodb";
import { expect, onTestFinished, test } from "vitest";
import { InvalidArgumentError } from "../../../host/driver/arguments.ts";
import { dynamodbConfig } from "../../../dynamodb.ts";
import { type DynamoDbFault, dynamodbFaults, testCluster } from "../../../testing.ts";
import { COUNTERS, addOne, keyOf } from "../testing/requests.ts";
import { BY_EMAIL, USERS, withUsers } from "../testing/users.ts";

const ARN = "arn:aws:dynamodb:us-east-1:123456789012:table";
const ProvisionedThroughput = { ReadCapacityUnits: 5, WriteCapacityUnits: 5 };
const errorOf = (call: Promise<unknown>) => call.then(() => undefined).catch((error: unknown) => error);
const keys = (count: number) => Array.from({ length: count }, (_, i) => ({ id: `${i}` }));
const puts = (count: number) => keys(count).map((Item) => ({ PutRequest: { Item } }));
const BOTH = { TransactItems: [{ Update: { ...addOne("a"), TableName: "users" } }, { Update: addOne("a") }] };

test("a throttled on-demand table refuses each kind of request as DynamoDB does, and other tables work", async () => {
  const { client, db, faults } = await withUsers();
  const throttle = await faults.add({ kind: "throttle", table: "counters" });
  const error = await errorOf(client.updateItem({ ...addOne("a"), TableName: `${ARN}/counters` }));
  expect(error).toBeInstanceOf(ThrottlingException);
  expect(error).toMatchObject({
    message: expect.stringMatching(/^Throughput exceeds the current capacity of your table/) as unknown,
    throttlingReasons: [{ reason: "TableWriteKeyRangeThroughputExceeded", resource: `${ARN}/counters` }],
    $metadata: { httpStatusCode: 400 },
  });
  expect(await errorOf(db.batchWrite({ RequestItems: { counters: puts(2) } }))).toBeInstanceOf(ThrottlingException);
  const { UnprocessedItems } = await db.batchWrite({ RequestItems: { counters: puts(2), users: puts(3) } });
  expect(UnprocessedItems).toEqual({ counters: puts(2) });
  const reasons = [{ Code: "None" }, { Code: "ThrottlingError" }];
  expect(await errorOf(client.transactWriteItems(BOTH))).toMatchObject({ CancellationReasons: reasons });
  await client.describeTable({ TableName: "counters" });
  await throttle.stop();
  const counts = ["counters", "users"].map(async (TableName) => (await db.scan({ TableName })).Count);
  expect(await Promise.all(counts)).toEqual([0, 3]);
  expect((await throttle.injected()).map(({ positions }) => positions)).toEqual([[0], [0, 1], [0, 1], [1]]);
});

test("a provisioned table or index exceeds its throughput, and the SDK retries", async () => {
  const { client, faults } = await withUsers({ maxAttempts: 2 });
  const TableName = "provisioned";
  const GlobalSecondaryIndexes = [{ ...BY_EMAIL, ProvisionedThroughput }];
  const settings = { TableName, BillingMode: "PROVISIONED", ProvisionedThroughput, GlobalSecondaryIndexes } as const;
  await client.createTable({ ...USERS, ...settings });
  await faults.add({ kind: "throttle", index: "byEmail" });
  const error = await errorOf(client.scan({ TableName, IndexName: "byEmail" }));
  expect(error).toBeInstanceOf(ProvisionedThroughputExceededException);
  expect(error).toMatchObject({
    ThrottlingReasons: [
      { reason: "IndexReadProvisionedThroughputExceeded", resource: `${ARN}/provisioned/index/byEmail` },
    ],
    $metadata: { attempts: 2 },
  });
  await faults.add({ kind: "throttle", operation: "TransactGetItems", times: 1 });
  await client.scan({ TableName });
  const get = () => client.transactGetItems({ TransactItems: [{ Get: { ...keyOf("a"), TableName } }] });
  expect(await errorOf(get())).toMatchObject({ CancellationReasons: [{ Code: "ProvisionedThroughputExceeded" }] });
  await get();
});

test("a batch applies or returns exactly the entries that it does not report as unprocessed", async () => {
  const { db, faults } = await withUsers();
  const fault = await faults.add({ kind: "unprocessed" });
  const { UnprocessedItems } = await db.batchWrite({ RequestItems: { counters: puts(20) } });
  const { positions } = (await fault.injected())[0]!;
  expect(UnprocessedItems).toEqual({ counters: positions.map((at) => puts(20)[at]) });
  const applied = keys(20).filter((_, at) => !positions.includes(at));
  expect([positions.length, applied.length]).not.toContain(0);
  expect(new Set((await db.scan({ TableName: "counters" })).Items)).toEqual(new Set(applied));

  const options = { ConsistentRead: true, ProjectionExpression: "id" };
  const found: object[] = [];
  for (let Keys: object[] | undefined = keys(20); Keys !== undefined;) {
    const { Responses, UnprocessedKeys } = await db.batchGet({ RequestItems: { counters: { Keys, ...options } } });
    found.push(...Responses!["counters"]!);
    if (Keys.length > 1) expect(UnprocessedKeys!["counters"]).toMatchObject(options);
    Keys = UnprocessedKeys!["counters"]?.Keys as object[] | undefined;
  }
  expect([new Set(found), found.length]).toEqual([new Set(applied), applied.length]);
});

test("the keys that a batch does process are stale if there is a lag too", async () => {
  const { db, faults } = await withUsers();
  for (const kind of ["lag", "unprocessed"] as const) await faults.add({ kind, operation: "BatchGetItem" });
  await db.batchWrite({ RequestItems: { counters: puts(5) } });
  const batch = await db.batchGet({ RequestItems: { counters: { Keys: keys(5) } } });
  expect([batch.Responses, Object.keys(batch.UnprocessedKeys!)]).toEqual([{ counters: [] }, ["counters"]]);
});

test("a conflict refuses a single write, cancels a transaction for one item, and spares other reads", async () => {
  const { client, db, faults } = await withUsers();
  await db.put({ TableName: "counters", Item: { id: "a", n: 1 } });
  await faults.add({ kind: "conflict", table: "counters" });
  const error = await errorOf(client.updateItem({ ...addOne("a"), UpdateExpression: "SET n = n + :one" }));
  expect(error).toBeInstanceOf(TransactionConflictException);
  const cancelled = await errorOf(client.transactWriteItems(BOTH));
  expect(cancelled).toBeInstanceOf(TransactionCanceledException);
  const reason = { Code: "TransactionConflict", Message: "Transaction is ongoing for the item" };
  expect(cancelled).toMatchObject({
    message:
      "Transaction cancelled, please refer cancellation reasons for specific reasons [None, TransactionConflict]",
    CancellationReasons: [{ Code: "None" }, reason],
  });
  const get = client.transactGetItems({ TransactItems: [{ Get: keyOf("a") }] });
  expect(await errorOf(get)).toMatchObject({ CancellationReasons: [reason] });
  expect((await db.scan({ TableName: "counters" })).Items).toEqual([{ id: "a", n: 1 }]);
  expect((await db.scan({ TableName: "users" })).Items).toEqual([]);
});

test("no fault cancels the repeat of a transaction that has been applied", async () => {
  const { client, faults } = await withUsers();
  const transaction = { ...BOTH, ClientRequestToken: "once" };
  await client.transactWriteItems(transaction);
  for (const kind of ["conflict", "throttle"] as const) await faults.add({ kind });
  await client.transactWriteItems(transaction);
  expect(await errorOf(client.transactWriteItems(BOTH))).toBeInstanceOf(TransactionCanceledException);
});

test("after a lost reply, the SDK's retry fails its own condition; a refused write keeps its reply", async () => {
  const { db, faults } = await withUsers({ maxAttempts: 3 });
  const fault = await faults.add({ kind: "lost-reply", times: 1 });
  const put = (ConditionExpression: string) =>
    errorOf(db.put({ TableName: "users", Item: { id: "a" }, ConditionExpression }));
  const name = "ConditionalCheckFailedException";
  expect(await put("attribute_exists(id)")).toMatchObject({ name, $metadata: { attempts: 1 } });
  expect(await put("attribute_not_exists(id)")).toMatchObject({ name, $metadata: { attempts: 2 } });
  expect((await db.scan({ TableName: "users" })).Count).toBe(1);
  expect(await fault.injected()).toEqual([{ request: 2, operation: "PutItem", tables: ["users"], positions: [0] }]);
});

test("an invalid request gets its own error, and does not count", async () => {
  const { client, db, faults } = await withUsers();
  const added = [await faults.add({ kind: "unprocessed" }), await faults.add({ kind: "conflict" })];
  for (const counters of [puts(26), [...puts(2), ...puts(1)]])
    expect(await errorOf(db.batchWrite({ RequestItems: { counters } }))).toMatchObject({ name: "ValidationException" });
  expect(await errorOf(db.put({ TableName: "users", Item: {} }))).toMatchObject({ name: "ValidationException" });
  const missing = client.updateItem({ ...addOne("a"), TableName: "missing" });
  expect(await errorOf(missing)).toMatchObject({ name: "ResourceNotFoundException" });
  for (const fault of added) expect(await fault.injected()).toEqual([]);
});

test("a seed gives the same faults in every run, whatever other faults there are", async () => {
  const run = async (seed: number, other?: DynamoDbFault) => {
    const { client, faults } = await withUsers();
    const fault = await faults.add({ kind: "conflict", probability: 0.5, seed });
    if (other !== undefined) await faults.add(other);
    const errors = await Promise.all(keys(30).map(({ id }) => errorOf(client.updateItem(addOne(id)))));
    const failed = errors.flatMap((error, at) => (error instanceof TransactionConflictException ? at + 1 : []));
    expect((await fault.injected()).map(({ request }) => request)).toEqual(failed);
    return failed;
  };
  const first = await run(1);
  expect(Math.abs(first.length - 15)).toBeLessThan(10);
  expect(await run(1, { kind: "lost-reply", probability: 0.5, seed: 1 })).toEqual(first);
  expect(await run(2)).not.toEqual(first);
});

test("faults can be added before the first table, and clear stops all of them", async () => {
  const cluster = await testCluster(1);
  onTestFinished(() => cluster.close());
  const client = new DynamoDB({ ...dynamodbConfig(cluster.stores[0]!), maxAttempts: 1 });
  for (const kind of ["lag", "throttle"] as const) await dynamodbFaults(cluster.stores[0]!).add({ kind });
  expect(await errorOf(client.getItem(keyOf("a")))).toMatchObject({ name: "ResourceNotFoundException" });
  await client.createTable(COUNTERS);
  expect(await errorOf(client.getItem(keyOf("a")))).toBeInstanceOf(ThrottlingException);
  await dynamodbFaults(cluster.stores[0]!).clear();
  await client.getItem(keyOf("a"));
});

test("a closed store is unavailable, with or without faults", async () => {
  const { store, client, faults } = await withUsers();
  await faults.add({ kind: "lag" });
  await store.close();
  expect(await errorOf(client.getItem(keyOf("a")))).toMatchObject({ name: "ServiceUnavailable" });
  await faults.clear();
});

test("a bad or unknown option is an InvalidArgumentError that names it", async () => {
  const { cluster, faults } = await withUsers();
  for (const [fault, message] of [
    [undefined, /The fault is undefined/],
    [{ kind: "slow" }, /`kind`.*"lag" or "throttle"/],
    [{ kind: "lag", tables: "users" }, /no option `tables`.*Did you mean `table`/],
    [{ kind: "lag", table: `${ARN}/users` }, /`table`/],
    [{ kind: "throttle", probability: Number.NaN }, /`probability`/],
    [{ kind: "throttle", probability: 50 }, /`probability`/],
    [{ kind: "throttle", times: 0 }, /`times`/],
    [{ kind: "throttle", seed: 0.5 }, /`seed`/],
    [{ kind: "conflict", operation: "GetItem" }, /`operation`.*PutItem/],
    [{ kind: "lag", index: "byEmail", operation: ["GetItem"] }, /`operation`.*Query/],
    [{ kind: "conflict", index: "byEmail" }, /`index`/],
    [{ kind: "throttle", catchUpAfter: 1 }, /`catchUpAfter`/],
  ] as const) {
    const error = await errorOf(faults.add(fault as never));
    expect(error).toBeInstanceOf(InvalidArgumentError);
    expect(String(error)).toMatch(message);
  }
  expect(await errorOf((await faults.add({ kind: "conflict" })).catchUp())).toBeInstanceOf(InvalidArgumentError);
  for (const target of [cluster, "localhost:8000"])
    expect(() => dynamodbFaults(target as never)).toThrow("a store, or");
});
