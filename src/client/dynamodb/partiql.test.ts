/** PartiQL through the gateway, where a statement decides whether its request is a read or a write. */

import { expect, test } from "vitest";
import { dynamodbConfig } from "../../dynamodb.ts";
import { TableCluster } from "../store/tables/testing/table-cluster.ts";
import { COUNTERS } from "./testing/requests.ts";

const ADD = { Statement: "/* SELECT */ update counters SET n = n + 1 WHERE id = 'a' RETURNING MODIFIED NEW *" };
const GET = { Statement: "SELECT n FROM counters WHERE id = 'a'" };
const INSERT = { Statement: "INSERT INTO counters VALUE {'id': 'a', 'n': 0}" };
const counted = (n: number) => ({ n: { N: String(n) } });
const failure = (type: string, text: string) => ({
  __type: expect.stringContaining(type) as unknown,
  message: expect.stringContaining(text) as unknown,
});

function clientOf(cluster: TableCluster, { requestHandler }: ReturnType<typeof dynamodbConfig>) {
  return async (action: string, input: object, more = {}): Promise<unknown> => {
    const headers = { "x-amz-target": `DynamoDB_20120810.${action}`, ...more };
    const { response } = await cluster.run(requestHandler.handle({ headers, body: JSON.stringify(input) }));
    return JSON.parse(new TextDecoder().decode(response.body));
  };
}

async function counters(size: number, table: object = {}, options?: Parameters<typeof dynamodbConfig>[1]) {
  const cluster = await TableCluster.bare(size);
  const at = (n: number) => clientOf(cluster, dynamodbConfig(cluster.at(n), options));
  await at(1)("CreateTable", { ...COUNTERS, ...table });
  await at(1)("ExecuteStatement", INSERT);
  await cluster.clock.pass(5_000);
  const { leader } = cluster.votes(1);
  return { cluster, at, follower: (leader % size) + 1 };
}

test("the attempts of a statement or batch apply it once, also through another gateway", async () => {
  const { at } = await counters(2);
  for (const n of [1, 2]) {
    const headers = { "amz-sdk-invocation-id": "x", "amz-sdk-request": `attempt=${n}; max=3` };
    expect(await at(n)("ExecuteStatement", ADD, headers)).toEqual({ Items: [counted(1)] });
    expect(await at(n)("BatchExecuteStatement", { Statements: [ADD] }, headers)).toMatchObject({
      Responses: [{ Item: counted(2) }],
    });
  }
});

test("a copy that is cut off serves a SELECT once its index is built, but not a consistent one", async () => {
  const { KeySchema } = COUNTERS;
  const GlobalSecondaryIndexes = [{ IndexName: "ids", KeySchema, Projection: { ProjectionType: "KEYS_ONLY" } }];
  const { cluster, at, follower } = await counters(3, { GlobalSecondaryIndexes }, { timeoutMs: 2_000 });
  const call = at(follower);
  // The index of these items needs several slices.
  for (const id of "bcdef")
    await call("ExecuteStatement", {
      Statement: `INSERT INTO counters VALUE {'id': '${id}', 'text': ?}`,
      Parameters: [{ S: "x".repeat(140_000) }],
    });
  await call("ExecuteStatement", GET);
  await cluster.clock.pass(1_000);
  cluster.cutOff(follower);
  expect(await call("ExecuteStatement", { Statement: "SELECT * FROM counters.ids" })).toHaveProperty("Items.length", 6);
  for (const [action, input] of [
    ["ExecuteStatement", { ...GET, ConsistentRead: true }],
    ["BatchExecuteStatement", { Statements: [GET, { ...GET, ConsistentRead: true }] }],
    ["ExecuteTransaction", { TransactStatements: [GET] }],
  ] as const)
    expect(await call(action, input), action).toEqual(failure("ServiceUnavailable", "Nothing was changed"));
});

test("statements use up a table's capacity, and a batch reports each one that is throttled", async () => {
  const units = { BillingMode: "PROVISIONED", ProvisionedThroughput: { ReadCapacityUnits: 1, WriteCapacityUnits: 1 } };
  const { at } = await counters(1, units, { enforceCapacity: true });
  const large = {
    Statement: "INSERT INTO counters VALUE {'id': 'b', 's': ?}",
    Parameters: [{ S: "x".repeat(350_000) }],
  };
  expect(await at(1)("BatchExecuteStatement", { Statements: [large, ADD] })).toMatchObject({
    Responses: [{ TableName: "counters" }, { Error: { Code: "ProvisionedThroughputExceeded" } }],
  });
  expect(await at(1)("ExecuteStatement", ADD)).toEqual(failure("ProvisionedThroughputExceeded", "counters"));
  expect(await at(1)("ExecuteStatement", GET)).toEqual({ Items: [counted(0)] });
});
