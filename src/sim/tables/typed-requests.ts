/**
 * Writes the model's requests to typed tables as requests of DynamoDB's protocol. By convention, every partition key is
 * a string and every sort key a number.
 */

import { TYPED } from "../../core/tables/rows/address.ts";
import type { IndexSettings, Item, ItemWrite, Json, TableRequest } from "../../core/tables/table-request.ts";
import {
  type PageRequest,
  type ReadRequest,
  type Request,
  type WriteRequest,
  isRead,
  isWrite,
  tablesOf,
} from "./table-requests.ts";
import { isTyped, typedItem, typedValue } from "./typed-values.ts";

type Call = readonly [action: string, body: object];

const requests = new WeakMap<TableRequest, Request>();

/** The request from which `askOf` made this ask. The checkers see only the ask. */
export const requestOf = (ask: TableRequest): Request => requests.get(ask) ?? ask;

/** `committed` is a log index that the caller has seen. An eventual read of a typed table must not be older. */
export function askOf(request: Request, committed: number): TableRequest {
  if (!tablesOf(request).some(isTyped) && !("isTyped" in request)) return request as TableRequest;
  let ask: TableRequest;
  if (isWrite(request)) {
    const [action, body] = writeCall(request);
    const since = ("since" in request ? request.since : undefined) ?? committed;
    ask = { kind: "dynamodb-write", action, body: JSON.stringify(body), operation: request.operation, since };
  } else if (isRead(request)) {
    const [action, body] = readCall(request);
    const { isEventual } = request;
    ask = { kind: "dynamodb-read", action, body: JSON.stringify(body), isEventual, atLeast: committed };
  } else throw new Error(`a typed table has no request "${request.kind}"`);
  requests.set(ask, request);
  return ask;
}

const nameOf = (table: string): string => table.slice(TYPED.length);

function writeCall(request: WriteRequest): Call {
  if (request.kind === "write") {
    if (request.writes.length > 1) return ["TransactWriteItems", { TransactItems: request.writes.map(transactItem) }];
    const [write] = request.writes as [ItemWrite];
    const returns = { ReturnValuesOnConditionCheckFailure: "ALL_OLD" };
    const ReturnValues = write.kind === "update" ? "ALL_NEW" : undefined;
    return [`${ACTIONS[write.kind]}Item`, { ...itemRequest(write), ...returns, ReturnValues }];
  }
  if (request.kind === "batch") {
    const writes = request.writes.map(({ kind, item }) =>
      kind === "put" ? { PutRequest: { Item: typedItem(item) } } : { DeleteRequest: { Key: typedItem(item) } },
    );
    return ["BatchWriteItem", { RequestItems: { [nameOf(request.writes[0]!.table)]: writes } }];
  }
  const TableName = nameOf(request.table);
  if (request.kind === "set-ttl") {
    const TimeToLiveSpecification = { AttributeName: request.attribute, Enabled: request.isEnabled };
    return ["UpdateTimeToLive", { TableName, TimeToLiveSpecification }];
  }
  if (request.kind === "drop") {
    if (request.index === undefined) return ["DeleteTable", { TableName }];
    return ["UpdateTable", { TableName, GlobalSecondaryIndexUpdates: [{ Delete: { IndexName: request.index } }] }];
  }
  if (request.kind === "add-index") {
    const GlobalSecondaryIndexUpdates = [{ Create: indexOf([request.index, request.settings]) }];
    return [
      "UpdateTable",
      { TableName, AttributeDefinitions: definitionsOf([request.settings]), GlobalSecondaryIndexUpdates },
    ];
  }
  const { settings } = request;
  const indexes = Object.entries(settings.indexes ?? {});
  const [local, global] = [true, false].map((isLocal) =>
    indexes.filter(([, index]) => (index.partition === settings.partition) === isLocal).map(indexOf),
  );
  const table = {
    TableName,
    BillingMode: "PAY_PER_REQUEST",
    KeySchema: schemaOf(settings),
    AttributeDefinitions: definitionsOf([settings, ...indexes.map(([, index]) => index)]),
    ...(request.hasStream && { StreamSpecification: { StreamEnabled: true, StreamViewType: "NEW_AND_OLD_IMAGES" } }),
    ...(local!.length > 0 && { LocalSecondaryIndexes: local }),
    ...(global!.length > 0 && { GlobalSecondaryIndexes: global }),
  };
  return ["CreateTable", table];
}

function readCall(request: ReadRequest): Call {
  if (request.kind === "tables") return ["ListTables", {}];
  if (request.kind !== "get") return [request.kind === "query" ? "Query" : "Scan", pageRequest(request)];
  const gets = request.keys.map(({ table, key }) => ({ TableName: nameOf(table), Key: typedItem(key) }));
  if (gets.length === 1) return ["GetItem", { ...gets[0], ConsistentRead: !request.isEventual }];
  return ["TransactGetItems", { TransactItems: gets.map((Get) => ({ Get })) }];
}

function pageRequest(request: PageRequest): object {
  const { table, index, limit, after } = request;
  const ExclusiveStartKey = after === undefined ? undefined : (JSON.parse(after) as object);
  const paging = { TableName: nameOf(table), IndexName: index, Limit: limit, ExclusiveStartKey };
  if (request.kind === "scan") return paging;
  const { keys, partition, from, to, isReverse } = request;
  const words = new Placeholders();
  const tests = [`${words.name(keys!.partition)} = ${words.value(partition)}`];
  if (from !== undefined && to !== undefined)
    tests.push(`${words.name(keys!.sort!)} BETWEEN ${words.value(from)} AND ${words.value(to)}`);
  else if (from !== undefined) tests.push(`${words.name(keys!.sort!)} >= ${words.value(from)}`);
  else if (to !== undefined) tests.push(`${words.name(keys!.sort!)} <= ${words.value(to)}`);
  return { ...paging, KeyConditionExpression: tests.join(" AND "), ScanIndexForward: !isReverse, ...words.members };
}

// Items

const ACTIONS = { put: "Put", update: "Update", delete: "Delete", check: "ConditionCheck" } as const;

const transactItem = (write: ItemWrite): object => ({ [ACTIONS[write.kind]]: itemRequest(write) });

/** The first attribute of `item` must be the partition key. */
function itemRequest({ table, kind, item, change = {}, condition = [] }: ItemWrite): object {
  const words = new Placeholders();
  const exists = (name: string, does: boolean): string => `attribute_${does ? "" : "not_"}exists(${words.name(name)})`;
  const compare = (name: string, sign: string, value: Json | undefined): string[] =>
    value === undefined ? [] : [`${words.name(name)} ${sign} ${words.value(value)}`];
  const tests =
    typeof condition === "string"
      ? [exists(Object.keys(item)[0]!, condition === "present")]
      : condition.flatMap((test) => [
          ...compare(test.attribute, "=", test.is),
          ...compare(test.attribute, "<>", test.not),
          ...compare(test.attribute, ">=", test.atLeast),
          ...compare(test.attribute, "<=", test.atMost),
          ...(test.exists === undefined ? [] : [exists(test.attribute, test.exists)]),
        ]);
  const clause = (verb: string, parts: readonly string[]): string[] =>
    parts.length === 0 ? [] : [`${verb} ${parts.join(", ")}`];
  const pairs = (values: Item = {}, sign: string): string[] =>
    Object.entries(values).map(([name, value]) => `${words.name(name)}${sign}${words.value(value)}`);
  const removed = (change.remove ?? []).map((name) => words.name(name));
  const clauses = [
    ...clause("SET", pairs(change.set, " = ")),
    ...clause("ADD", pairs(change.add, " ")),
    ...clause("REMOVE", removed),
  ];
  return {
    TableName: nameOf(table),
    [kind === "put" ? "Item" : "Key"]: typedItem(item),
    ConditionExpression: tests.join(" AND ") || undefined,
    UpdateExpression: clauses.join(" ") || undefined,
    ...words.members,
  };
}

/** Collects the names and values of a request's expressions. */
class Placeholders {
  readonly #names: Record<string, string> = {};
  readonly #values: Record<string, object> = {};

  get members(): object {
    const given = (all: object): object | undefined => (Object.keys(all).length > 0 ? all : undefined);
    return { ExpressionAttributeNames: given(this.#names), ExpressionAttributeValues: given(this.#values) };
  }

  name(attribute: string): string {
    this.#names[`#${attribute}`] = attribute;
    return `#${attribute}`;
  }

  value(value: Json): string {
    const word = `:v${Object.keys(this.#values).length}`;
    this.#values[word] = typedValue(value);
    return word;
  }
}

// Keys and indexes

function schemaOf({ partition, sort }: IndexSettings): object[] {
  const hash = { AttributeName: partition, KeyType: "HASH" };
  return sort === undefined ? [hash] : [hash, { AttributeName: sort, KeyType: "RANGE" }];
}

function definitionsOf(keys: readonly IndexSettings[]): object[] {
  const types = new Map<string, string>();
  for (const { partition, sort } of keys) {
    types.set(partition, "S");
    if (sort !== undefined) types.set(sort, "N");
  }
  return [...types].map(([AttributeName, AttributeType]) => ({ AttributeName, AttributeType }));
}

function indexOf([IndexName, settings]: readonly [string, IndexSettings]): object {
  return { IndexName, KeySchema: schemaOf(settings), Projection: { ProjectionType: "ALL" } };
}
