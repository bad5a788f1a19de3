/** One script of SDK, lib-dynamodb and ElectroDB calls, which `stores/dynamodb.e2e.ts` runs in a page and in Node. */

import { DynamoDB, type DynamoDBClientConfig, paginateScan } from "@aws-sdk/client-dynamodb";
import { DynamoDBDocument, NumberValue } from "@aws-sdk/lib-dynamodb";
import { Entity, Service } from "electrodb";

export { dynamodbConfig } from "../../src/dynamodb.ts";

const TableName = "library";
const keys = (hash: string, range: string) => [
  { AttributeName: hash, KeyType: "HASH" as const },
  { AttributeName: range, KeyType: "RANGE" as const },
];

function booksOf(client: DynamoDBDocument) {
  const schema = {
    model: { entity: "book", service: "library", version: "1" },
    attributes: { isbn: { type: "string" }, author: { type: "string" }, left: { type: "number" } },
    indexes: {
      byIsbn: { pk: { field: "pk", composite: ["isbn"] }, sk: { field: "sk", composite: [] } },
      byAuthor: {
        index: "gsi",
        pk: { field: "gpk", composite: ["author"] },
        sk: { field: "gsk", composite: ["isbn"] },
      },
    },
  } as const;
  return new Entity(schema, { client, table: TableName });
}

/** Converts what JSON cannot hold, and drops the request ids. */
function plain(name: string, value: unknown): unknown {
  if (name === "$metadata") return undefined;
  if (typeof value === "bigint") return String(value);
  return value instanceof Uint8Array || value instanceof Set ? [...value] : value;
}

/** Returns the result or the error of each step by its name. Leaves no table behind. */
export async function runScript(config: DynamoDBClientConfig): Promise<Record<string, unknown>> {
  const results: Record<string, unknown> = {};
  const step = async (name: string, call: Promise<unknown>): Promise<void> => {
    results[name] = await call.catch((error: Error & { Item?: unknown; CancellationReasons?: unknown }) => {
      return { error: error.name, message: error.message, item: error.Item, reasons: error.CancellationReasons };
    });
  };
  const client = new DynamoDB(config);
  await client.createTable({
    TableName,
    AttributeDefinitions: ["pk", "sk", "gpk", "gsk"].map((AttributeName) => ({ AttributeName, AttributeType: "S" })),
    KeySchema: keys("pk", "sk"),
    GlobalSecondaryIndexes: [
      { IndexName: "gsi", KeySchema: keys("gpk", "gsk"), Projection: { ProjectionType: "ALL" } },
    ],
    BillingMode: "PAY_PER_REQUEST",
  });
  await step("tables", client.listTables());
  const Item = { pk: { S: "größe 📚" }, sk: { S: "1" }, cover: { B: Uint8Array.of(0, 255) }, sizes: { NS: ["1.50"] } };
  await step("put", client.putItem({ TableName, Item, ReturnConsumedCapacity: "TOTAL" }));
  await step("get", client.getItem({ TableName, Key: { pk: Item.pk, sk: Item.sk } }));
  const absent = { ConditionExpression: "attribute_not_exists(pk)" };
  await step("refused", client.putItem({ TableName, Item, ...absent, ReturnValuesOnConditionCheckFailure: "ALL_OLD" }));
  await step("invalid", client.query({ TableName, KeyConditionExpression: "pk = " }));

  const documents = DynamoDBDocument.from(client, { unmarshallOptions: { wrapNumbers: String } });
  const Key = { pk: "account", sk: "ada" };
  const add = (amount: unknown) => ({
    TableName,
    Key,
    UpdateExpression: "ADD balance :amount",
    ExpressionAttributeValues: { ":amount": amount },
  });
  await documents.put({ TableName, Item: { ...Key, balance: NumberValue.from("1e30"), tags: new Set(["new"]) } });
  await step("exact", documents.update({ ...add(1e-7), ReturnValues: "ALL_NEW" }));
  const taken = { Put: { TableName, Item: { pk: "größe 📚", sk: "1" }, ...absent } };
  await step("cancelled", documents.transactWrite({ TransactItems: [{ Update: add(1) }, taken] }));
  const puts = ["a", "b", "c"].map((sk) => ({ PutRequest: { Item: { pk: "shelf", sk, place: { row: [1, null] } } } }));
  await step("batch", documents.batchWrite({ RequestItems: { [TableName]: puts } }));
  const shelf = { KeyConditionExpression: "pk = :pk", ExpressionAttributeValues: { ":pk": "shelf" } };
  await step("query", documents.query({ TableName, ...shelf, ScanIndexForward: false, Limit: 2 }));

  const books = booksOf(DynamoDBDocument.from(new DynamoDB(config)));
  for (const isbn of ["emma", "persuasion"]) await books.create({ isbn, author: "austen", left: 2 }).go();
  await step("lent", books.patch({ isbn: "emma" }).subtract({ left: 1 }).go({ response: "all_new" }));
  const library = new Service({ books });
  const renew = library.transaction.write((all) => [all.books.patch({ isbn: "persuasion" }).add({ left: 3 }).commit()]);
  await step("transaction", renew.go());
  const several = books.query.byAuthor({ author: "austen" }).where(({ left }, { gt }) => gt(left, 1));
  await step("index", several.go());
  await step("cursor", books.query.byAuthor({ author: "austen" }).go({ limit: 1, pager: "raw" }));

  const pages = [];
  for await (const page of paginateScan({ client, pageSize: 3 }, { TableName })) pages.push(page.Items);
  results["scan"] = pages;
  await client.deleteTable({ TableName });
  await step("deleted", client.scan({ TableName }));
  client.destroy();
  return JSON.parse(JSON.stringify(results, plain)) as Record<string, unknown>;
}
