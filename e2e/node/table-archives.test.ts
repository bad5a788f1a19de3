/** `tabring export`, `restore` and `status` with tables, against real servers and through the AWS SDK. */

import { join } from "node:path";
import {
  CreateTableCommand,
  DeleteTableCommand,
  DescribeTableCommand,
  DescribeTimeToLiveCommand,
  DynamoDBClient,
  ListTagsOfResourceCommand,
  PutItemCommand,
  ScanCommand,
  UpdateTimeToLiveCommand,
} from "@aws-sdk/client-dynamodb";
import { type TestContext, expect, test } from "vitest";
import { CommandRun } from "../../cli/testing/command-run.ts";
import { dynamodbConfig } from "../../src/dynamodb.ts";
import { world } from "../support/server-world.ts";

const TableName = "books";

async function cluster({ onTestFinished }: TestContext) {
  const hosts = await world(onTestFinished);
  const { store } = await hosts.server("data", { quorum: { partitions: 8 } });
  const run = (...args: string[]) => new CommandRun([...args, "--data", join(hosts.folder, "data")]).ended;
  return { store, run, client: new DynamoDBClient(dynamodbConfig(store)), file: join(hosts.folder, "backup") };
}

const createBooks = (client: DynamoDBClient, AttributeType: "S" | "N") =>
  client.send(
    new CreateTableCommand({
      TableName,
      KeySchema: [{ AttributeName: "id", KeyType: "HASH" }],
      AttributeDefinitions: [
        { AttributeName: "id", AttributeType },
        { AttributeName: "cover", AttributeType: "B" },
      ],
      GlobalSecondaryIndexes: [
        {
          IndexName: "byCover",
          KeySchema: [{ AttributeName: "cover", KeyType: "HASH" }],
          Projection: { ProjectionType: "INCLUDE", NonKeyAttributes: ["genres"] },
          ProvisionedThroughput: { ReadCapacityUnits: 1, WriteCapacityUnits: 2 },
        },
      ],
      ProvisionedThroughput: { ReadCapacityUnits: 3, WriteCapacityUnits: 4 },
      Tags: [{ Key: "team", Value: "library" }],
    }),
  );

/** Everything about the typed table that the SDK can see. */
async function booksAt(client: DynamoDBClient) {
  const { Table } = await client.send(new DescribeTableCommand({ TableName }));
  return [
    Table,
    (await client.send(new DescribeTimeToLiveCommand({ TableName }))).TimeToLiveDescription,
    (await client.send(new ListTagsOfResourceCommand({ ResourceArn: Table!.TableArn }))).Tags,
    (await client.send(new ScanCommand({ TableName }))).Items,
    (await client.send(new ScanCommand({ TableName, IndexName: "byCover" }))).Items,
  ];
}

test("an export during transfers restores into a new cluster with balanced and identical tables", async (context) => {
  const [old, fresh] = await Promise.all([cluster(context), cluster(context)]);
  expect((await fresh.run("status")).output).toMatch(/Tables: +none\./);
  expect(fresh.store.status.tables).toBeUndefined();

  const { store, client, file } = old;
  await createBooks(client, "N");
  const TimeToLiveSpecification = { Enabled: true, AttributeName: "until" };
  await client.send(new UpdateTimeToLiveCommand({ TableName, TimeToLiveSpecification }));
  const more = { cover: { B: new Uint8Array([0, 255]) }, genres: { SS: ["\u{1f4da}"] }, until: { N: "4000000000" } };
  for (const N of ["9".repeat(38), "-0.5"])
    await client.send(new PutItemCommand({ TableName, Item: { id: { N }, ...more } }));
  await store.setTable("notes", { partition: "id", expires: "until", indexes: { byDate: { partition: "until" } } });
  // These put several pages between the two accounts.
  for (let id = 0; id < 8; id++) await store.table("notes").put({ id, until: 4e12 + id, text: "x".repeat(100_000) });
  for (const name of ["checking", "savings"]) await store.setTable(name, { partition: "id" });
  const add = (table: string, cents: number) => ({
    table: store.table(table),
    update: { id: 1 },
    change: { add: { cents } },
  });
  const transfer = () => store.transact([add("checking", -1), add("savings", 1)]);
  await transfer();

  const ended = new AbortController();
  const exporting = old.run("export", file).finally(() => ended.abort());
  while (!ended.signal.aborted) await transfer();
  expect(await exporting).toMatchObject({
    code: 0,
    output: expect.stringContaining("4 tables with 12 items") as string,
  });

  // A table with other keys stops the restore, and can be restored beside it.
  await createBooks(fresh.client, "S");
  expect(await fresh.run("restore", file)).toMatchObject({
    code: 4,
    errors: expect.stringContaining("other keys") as string,
  });
  expect((await fresh.run("restore", file, "--table", "books", "--into", "monday")).output).toBe(
    "Restored 2 items to the new table monday (DynamoDB); 0 unchanged, 0 skipped.\n",
  );
  for (const name of ["books", "monday"]) await fresh.client.send(new DeleteTableCommand({ TableName: name }));

  expect((await fresh.run("restore", file)).code).toBe(0);
  expect(await booksAt(fresh.client)).toEqual(await booksAt(client));
  expect(await fresh.store.tables()).toEqual(await store.tables());
  const notes = await Promise.all([store, fresh.store].map((each) => each.table("notes").scan({ index: "byDate" })));
  expect(notes[1]!.items).toEqual(notes[0]!.items);
  const centsIn = async (table: string) => Number((await fresh.store.table(table).get({ id: 1 })).item?.["cents"]);
  expect((await centsIn("checking")) + (await centsIn("savings"))).toBe(0);
  expect((await fresh.run("status")).output).toContain("available: books (DynamoDB), checking, notes, savings.");

  await fresh.store.table("savings").put({ id: 1, cents: 0 });
  expect(await fresh.run("restore", file)).toMatchObject({
    code: 4,
    output: expect.stringContaining('Skipped (changed): savings {"id":1}') as string,
  });
});
