/** The fault "lag", with the real SDK. */

import { DynamoDB } from "@aws-sdk/client-dynamodb";
import { expect, onTestFinished, test, vi } from "vitest";
import { dynamodbConfig } from "../../../dynamodb.ts";
import { dynamodbFaults } from "../../../testing.ts";
import { COUNTERS, addOne, keyOf } from "../testing/requests.ts";
import { BY_EMAIL, USERS, withUsers } from "../testing/users.ts";

const TableName = "users";
const byEmail = (email: string, table = TableName) => ({
  TableName: table,
  IndexName: "byEmail",
  KeyConditionExpression: "email = :email",
  ExpressionAttributeValues: { ":email": email },
});
const countOf = async (client: DynamoDB) => Number((await client.getItem(keyOf("a"))).Item?.["n"]?.N ?? 0);

test("eventual reads see the earlier items until the lag catches up, and consistent reads never do", async () => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const { db, faults } = await withUsers();
  const [ada, bob] = [
    { id: "ada", email: "old" },
    { id: "bob", email: "old" },
  ];
  for (const Item of [ada, bob]) await db.put({ TableName, Item });
  const lag = await faults.add({ kind: "lag" });
  const now = [
    { id: "ada", email: "new" },
    { id: "cy", email: "new" },
  ];
  for (const Item of now) await db.put({ TableName, Item });
  await db.delete({ TableName, Key: { id: "bob" } });

  const Keys = ["ada", "bob", "cy"].map((id) => ({ id }));
  const expectItems = async (items: object[], ConsistentRead: boolean) => {
    const read = { TableName, ConsistentRead };
    const gets = await Promise.all(Keys.map((Key) => db.get({ ...read, Key })));
    expect(gets.flatMap(({ Item }) => Item ?? [])).toEqual(items);
    const batch = await db.batchGet({ RequestItems: { users: { Keys, ConsistentRead } } });
    expect(batch.Responses).toEqual({ users: items });
    expect(new Set((await db.scan(read)).Items)).toEqual(new Set(items));
    const ofAda = { KeyConditionExpression: "id = :id", ExpressionAttributeValues: { ":id": "ada" } };
    expect((await db.query({ ...read, ...ofAda })).Items).toEqual(items.slice(0, 1));
  };
  const indexCounts = async () => [(await db.query(byEmail("old"))).Count, (await db.query(byEmail("new"))).Count];
  await expectItems([ada, bob], false);
  await expectItems(now, true);
  const { Responses } = await db.transactGet({ TransactItems: [{ Get: { TableName, Key: { id: "ada" } } }] });
  expect(Responses).toEqual([{ Item: now[0] }]);
  expect(await indexCounts()).toEqual([2, 0]);
  expect(await lag.injected()).toHaveLength(8);

  await lag.catchUp();
  await db.delete({ TableName, Key: { id: "cy" } });
  await expectItems(now, false);
  expect(await indexCounts()).toEqual([0, 2]);
  await lag.stop();
  expect(await indexCounts()).toEqual([0, 1]);
});

test("a lag can be limited to one index, or to one table of a batch", async () => {
  const { db, faults } = await withUsers();
  await faults.add({ kind: "lag", index: "byEmail" });
  const lag = await faults.add({ kind: "lag", table: "counters" });
  const [Key, Item] = [{ id: "a" }, { id: "a", email: "a" }];
  for (const table of ["users", "counters"]) await db.put({ TableName: table, Item });
  expect((await db.query(byEmail("a"))).Items).toEqual([]);
  const RequestItems = { users: { Keys: [Key] }, counters: { Keys: [Key] } };
  const batch = await db.batchGet({ RequestItems, ReturnConsumedCapacity: "TOTAL" });
  expect([batch.Responses, batch.UnprocessedKeys]).toEqual([{ users: [Item], counters: [] }, {}]);
  expect(batch.ConsumedCapacity).toHaveLength(2);
  expect(await lag.injected()).toEqual([
    { request: 1, operation: "BatchGetItem", tables: ["counters"], positions: [1] },
  ]);
});

test("with catchUpAfter, a caller who polls sees each write after that many stale reads", async () => {
  const { client, faults } = await withUsers();
  await faults.add({ kind: "lag", catchUpAfter: 2 });
  await client.updateItem(addOne("a"));
  expect([await countOf(client), await countOf(client)]).toEqual([0, 0]);
  await client.updateItem(addOne("a"));
  expect([await countOf(client), await countOf(client), await countOf(client)]).toEqual([1, 1, 2]);
});

test("tables and indexes never lag, and a table that was created again has none of the old items", async () => {
  const { client, db, faults } = await withUsers();
  const Item = { id: "a", email: "a" };
  for (const table of ["users", "counters"]) await db.put({ TableName: table, Item });
  await faults.add({ kind: "lag" });
  const { AttributeDefinitions } = USERS;
  const GlobalSecondaryIndexUpdates = [{ Create: BY_EMAIL }];
  await client.updateTable({ TableName: "counters", AttributeDefinitions, GlobalSecondaryIndexUpdates });
  await db.delete({ TableName: "counters", Key: { id: "a" } });
  expect((await db.query(byEmail("a", "counters"))).Items).toEqual([Item]);
  await client.deleteTable({ TableName });
  await expect(db.scan({ TableName })).rejects.toMatchObject({ name: "ResourceNotFoundException" });
  for (const table of [TableName, "later"]) {
    await client.createTable({ ...COUNTERS, TableName: table });
    await db.put({ TableName: table, Item });
    expect((await db.scan({ TableName: table })).Items).toEqual([]);
  }
});

test("a light client's lag copies many pages, and hides the writes of other stores", async () => {
  const { cluster, client, db, store } = await withUsers({}, 3);
  await store.setTable("plain", { partition: "id", partitions: "auto" });
  for (let i = 0; i < 4; i++) await db.put({ TableName, Item: { id: `${i}`, text: "x".repeat(200_000) } });
  const light = await cluster.add({ light: true });
  await dynamodbFaults(light).add({ kind: "lag" });
  await client.deleteItem({ ...keyOf("0"), TableName });
  await cluster.pass(5_000);
  const count = { TableName, Select: "COUNT" } as const;
  expect((await new DynamoDB(dynamodbConfig(light)).scan(count)).Count).toBe(4);
  expect((await client.scan(count)).Count).toBe(3);
});

test("a stale read uses enforced capacity", async () => {
  const { store, client, faults } = await withUsers();
  await client.updateTable({ TableName: "counters", OnDemandThroughput: { MaxReadRequestUnits: 1 } });
  await faults.add({ kind: "lag" });
  await client.updateItem(addOne("a"));
  const metered = new DynamoDB({ ...dynamodbConfig(store, { enforceCapacity: true }), maxAttempts: 1 });
  const outcomes = new Set<unknown>();
  for (let i = 0; i < 5; i++) outcomes.add(await countOf(metered).catch((error: Error) => error.name));
  expect([...outcomes]).toEqual([0, "ProvisionedThroughputExceededException"]);
});
