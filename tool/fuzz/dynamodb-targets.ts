/** Fuzz targets for what the leader evaluates on behalf of DynamoDB's clients: expressions, requests and PartiQL. */

import { deepStrictEqual, equal, ok } from "node:assert";
import type { Prng } from "../../src/base/prng.ts";
import { DynamoDbError } from "../../src/core/dynamodb/errors.ts";
import { applyUpdate } from "../../src/core/dynamodb/expressions/apply-update.ts";
import { matches } from "../../src/core/dynamodb/expressions/matches.ts";
import { parseExpressions } from "../../src/core/dynamodb/expressions/parse-expressions.ts";
import { project } from "../../src/core/dynamodb/expressions/project.ts";
import { LocalEngine, attributeDefinitions, keySchema } from "../../src/core/dynamodb/testing/local-engine.ts";
import { TYPED_ITEM_BYTES_MAX, type TypedItem } from "../../src/core/dynamodb/values/attribute-value.ts";
import { parseItem } from "../../src/core/dynamodb/values/parse-value.ts";
import { itemBytes } from "../../src/core/dynamodb/values/size.ts";
import { TYPED } from "../../src/core/tables/rows/address.ts";
import { DYNAMODB_BYTES_MAX, ROW_LENGTH_MAX } from "../../src/core/tables/table-request.ts";
import {
  type ExpressionKind,
  type Members,
  some,
  someExpressions,
  someItem,
  someKey,
  someLegacyParameters,
} from "./dynamodb-inputs.ts";
import type { Target } from "./fuzzer.ts";
import { mutateJson, mutateText, oneOf } from "./mutations.ts";
import { somePartiQlRequest } from "./partiql-inputs.ts";

const TableName = "things";
const KINDS = {
  UpdateItem: ["Update", "Condition"],
  Query: ["KeyCondition", "Filter", "Projection"],
  Scan: ["Filter", "Projection"],
} as const;

const someParameters = (prng: Prng, kinds: readonly ExpressionKind[], rate = 0.05): Members =>
  prng.chance(0.2) ? someLegacyParameters(prng, kinds) : someExpressions(prng, kinds, rate);

function unlessInvalid<T>(evaluate: () => T): T | undefined {
  try {
    return evaluate();
  } catch (error) {
    if (error instanceof DynamoDbError) return undefined;
    throw error;
  }
}

/** Everything that the engine stores or returns must be an item that a client could have put. */
function checkNormalized(text: string): void {
  equal(JSON.stringify(parseItem(JSON.parse(text))), text, "an item is not normalized");
}

function evaluateExpressions(prng: Prng): boolean {
  const action = prng.pick(["UpdateItem", "UpdateItem", "Query", "Scan"] as const)!;
  const valid = someParameters(prng, KINDS[action], 0.3);
  const request = prng.chance(0.8) ? valid : membersIn(mutateJson(prng, valid));
  const parsed = unlessInvalid(() => parseExpressions(request, action));
  const item = unlessInvalid(() => parseItem(someItem(prng)));
  if (parsed === undefined || item === undefined) return false;
  const { condition = parsed.filter, projection, update } = parsed;
  const before = JSON.stringify(item);
  if (condition !== undefined) matches(condition, item);
  if (projection !== undefined) checkNormalized(JSON.stringify(project(projection, item)));
  if (update !== undefined) checkNormalized(JSON.stringify(unlessInvalid(() => applyUpdate(update, item)) ?? {}));
  equal(JSON.stringify(item), before, "an expression modified its item");
  return true;
}

function membersIn(text: string): Members {
  try {
    return { ...(JSON.parse(text) as Members) };
  } catch {
    return {};
  }
}

const index = (IndexName: string, keys: string[], ProjectionType: string): Members => ({
  IndexName,
  KeySchema: keySchema(...keys),
  Projection: { ProjectionType, ...(ProjectionType === "INCLUDE" && { NonKeyAttributes: ["l"] }) },
});

const TABLE = {
  TableName,
  KeySchema: keySchema("pk", "sk"),
  AttributeDefinitions: attributeDefinitions({ pk: "S", sk: "N", g: "B", n: "N" }),
  GlobalSecondaryIndexes: [index("global", ["g", "sk"], "INCLUDE")],
  LocalSecondaryIndexes: [index("local", ["pk", "n"], "KEYS_ONLY")],
  BillingMode: "PAY_PER_REQUEST",
};

function someItemRequest(prng: Prng): [action: string, request: Members] {
  const capacity = { ReturnConsumedCapacity: prng.pick(["INDEXES", "TOTAL", undefined]) };
  const metrics = { ...capacity, ReturnItemCollectionMetrics: "SIZE" };
  const onFailure = { TableName, ReturnValuesOnConditionCheckFailure: "ALL_OLD" };
  const keyed = (): Members => ({ ...onFailure, Key: someKey(prng) });
  const put = (): Members => ({ ...onFailure, Item: someItem(prng) });
  const old = (): Members => ({ ...metrics, ReturnValues: "ALL_OLD", ...someParameters(prng, ["Condition"]) });
  const page = (): Members => ({
    ...capacity,
    TableName,
    Limit: prng.pick([1, 2, undefined]),
    ExclusiveStartKey: prng.chance(0.2) ? someKey(prng) : undefined,
    Select: prng.chance(0.1) ? prng.pick(["COUNT", "ALL_ATTRIBUTES", "ALL_PROJECTED_ATTRIBUTES"]) : undefined,
  });
  const transactWrite = (): Members => {
    const kind = prng.pick(["Put", "Update", "Delete", "ConditionCheck"])!;
    const expressions = someExpressions(prng, kind === "Update" ? KINDS.UpdateItem : ["Condition"], 0.02);
    return { [kind]: { ...(kind === "Put" ? put() : keyed()), ...expressions } };
  };
  const batchWrite = (): Members =>
    prng.chance(0.7) ? { PutRequest: { Item: someItem(prng) } } : { DeleteRequest: { Key: someKey(prng) } };
  const requests: Record<string, () => Members> = {
    GetItem: () => ({ ...capacity, TableName, Key: someKey(prng), ...someParameters(prng, ["Projection"]) }),
    PutItem: () => ({ ...put(), ...old() }),
    DeleteItem: () => ({ ...keyed(), ...old() }),
    UpdateItem: () => ({
      ...keyed(),
      ...metrics,
      ReturnValues: prng.pick(["ALL_NEW", "UPDATED_OLD", "UPDATED_NEW"]),
      ...someParameters(prng, prng.chance(0.7) ? ["Update"] : KINDS.UpdateItem),
    }),
    Query: () => ({ ...page(), ScanIndexForward: prng.chance(0.5), ...someParameters(prng, KINDS.Query) }),
    Scan: () => ({
      ...page(),
      IndexName: prng.pick(["global", "local", undefined]),
      ...(prng.chance(0.3) && { Segment: prng.below(3), TotalSegments: 3 }),
      ...someParameters(prng, KINDS.Scan),
    }),
    BatchGetItem: () => ({
      ...capacity,
      RequestItems: {
        [TableName]: { Keys: some(prng, 3, () => someKey(prng)), ...someParameters(prng, ["Projection"]) },
      },
    }),
    BatchWriteItem: () => ({ ...metrics, RequestItems: { [TableName]: some(prng, 3, batchWrite) } }),
    TransactGetItems: () => ({
      ...capacity,
      TransactItems: some(prng, 3, () => ({
        Get: { TableName, Key: someKey(prng), ...someExpressions(prng, ["Projection"], 0.02) },
      })),
    }),
    TransactWriteItems: () => ({ ...metrics, ClientRequestToken: "t", TransactItems: some(prng, 3, transactWrite) }),
  };
  const action = prng.pick([...Object.keys(requests), "UpdateItem", "UpdateItem"])!;
  return [action, requests[action]!()];
}

function someTableRequest(prng: Prng, ResourceArn: unknown): [action: string, request: Members] {
  const Tags = [{ Key: "k", Value: "v" }];
  const ProvisionedThroughput = { ReadCapacityUnits: 1, WriteCapacityUnits: 1 };
  const change = oneOf<Members>(
    prng,
    () => ({
      AttributeDefinitions: attributeDefinitions({ s: prng.pick(["S", "N"])! }),
      GlobalSecondaryIndexUpdates: [{ Create: index("added", ["s"], "ALL") }],
    }),
    () => ({ GlobalSecondaryIndexUpdates: [{ Delete: { IndexName: "global" } }] }),
    () => ({
      BillingMode: "PROVISIONED",
      ProvisionedThroughput,
      GlobalSecondaryIndexUpdates: [{ Update: { IndexName: "global", ProvisionedThroughput } }],
    }),
  );
  return prng.pick<[string, Members]>([
    ["CreateTable", { ...TABLE, TableName: prng.pick([TableName, "other"]), Tags }],
    ["UpdateTable", { TableName, ...change }],
    [prng.pick(["DescribeTable", "DeleteTable", "DescribeTimeToLive", "DescribeContinuousBackups"])!, { TableName }],
    ["ListTables", { Limit: 1, ExclusiveStartTableName: "other" }],
    ["UpdateTimeToLive", { TableName, TimeToLiveSpecification: { Enabled: true, AttributeName: "n" } }],
    ["TagResource", { ResourceArn, Tags }],
    ["UntagResource", { ResourceArn, TagKeys: ["k"] }],
    ["ListTagsOfResource", { ResourceArn }],
  ])!;
}

/** Returns whether the request succeeded. */
function sendChecked(engine: LocalEngine, action: string, body: string): boolean {
  const earlier = engine.lastEntry;
  const reply = engine.send(action, body);
  const rows = engine.lastEntry === earlier ? [] : engine.lastEntry!.rows;
  ok(!reply.isError || !reply.body.includes("#InternalServerError"), `${action}: ${reply.body.slice(0, 300)}`);
  ok(Buffer.byteLength(JSON.stringify(rows.length > 0 ? rows : reply.body)) <= DYNAMODB_BYTES_MAX, "too long to send");
  const writes = rows.filter(([, , version]) => version > 0);
  if (reply.isError) deepStrictEqual(writes, [], "a request that failed wrote rows");
  for (const [address, text] of writes) {
    ok(Math.max(address.length, text?.length ?? 0) <= ROW_LENGTH_MAX, "a row is too long");
    if (text === null || !address.startsWith(TYPED)) continue;
    checkNormalized(text);
    ok(itemBytes(JSON.parse(text) as TypedItem) <= TYPED_ITEM_BYTES_MAX, "an item is too large");
  }
  return !reply.isError;
}

/** One case is a short history of a new table, so that later requests meet what earlier ones wrote. */
function evaluateRequests(prng: Prng): boolean {
  const engine = new LocalEngine();
  const { TableArn } = engine.call("CreateTable", TABLE)["TableDescription"] as Members;
  for (let i = 0; i < 8; i++) sendChecked(engine, "PutItem", JSON.stringify({ TableName, Item: someItem(prng) }));
  let isAccepted = false;
  for (let i = 0; i < 10; i++) {
    const [action, request] = prng.chance(0.15) ? someTableRequest(prng, TableArn) : someItemRequest(prng);
    isAccepted = sendChecked(engine, action, prng.chance(0.4) ? mutateJson(prng, request) : JSON.stringify(request));
  }
  return isAccepted;
}

/** Like `evaluateRequests`. A SELECT is also continued, with its NextToken or a damaged one. */
function evaluateStatements(prng: Prng): boolean {
  const engine = new LocalEngine();
  engine.call("CreateTable", TABLE);
  for (let i = 0; i < 8; i++) sendChecked(engine, "PutItem", JSON.stringify({ TableName, Item: someItem(prng) }));
  let isAccepted = false;
  for (let i = 0; i < 10; i++) {
    const [action, request] = somePartiQlRequest(prng);
    const body = prng.chance(0.15) ? mutateJson(prng, request) : JSON.stringify(request);
    const earlier = engine.lastEntry;
    isAccepted = sendChecked(engine, action, body);
    if (engine.lastEntry !== earlier) continue;
    const { NextToken: token } = membersIn(engine.send(action, body).body);
    if (typeof token !== "string") continue;
    const next = (NextToken: string) => sendChecked(engine, action, JSON.stringify({ ...membersIn(body), NextToken }));
    ok(next(token), "a NextToken was refused");
    next(Buffer.from(mutateText(prng, Buffer.from(token, "base64").toString())).toString("base64"));
  }
  return isAccepted;
}

export const DYNAMODB_TARGETS: Readonly<Record<string, Target>> = {
  expression: evaluateExpressions,
  dynamodb: evaluateRequests,
  partiql: evaluateStatements,
};
