/** DynamoDB's backup operations through the SDK of a light client, in a cluster with two servers. */

import { DynamoDB } from "@aws-sdk/client-dynamodb";
import { expect, test } from "vitest";
import { dynamodbConfig } from "../../dynamodb.ts";
import { COUNTERS, addOne } from "../../client/dynamodb/testing/requests.ts";
import { ArchiveCluster } from "./testing/archive-cluster.ts";

const TableName = "counters";
const BY_COUNT = {
  IndexName: "by-count",
  KeySchema: [{ AttributeName: "n", KeyType: "HASH" as const }],
  Projection: { ProjectionType: "ALL" as const },
};
const ONE = [{ id: { S: "a" }, n: { N: "1" } }];

async function counters() {
  const cluster = await ArchiveCluster.recording();
  await cluster.startServer(2);
  const client = new DynamoDB({ ...dynamodbConfig(await cluster.open(3, true)), maxAttempts: 1 });
  client.middlewareStack.add((next) => (given) => cluster.run(next(given)), { step: "deserialize" });
  const AttributeDefinitions = [...COUNTERS.AttributeDefinitions, { AttributeName: "n", AttributeType: "N" as const }];
  await client.createTable({ ...COUNTERS, AttributeDefinitions, GlobalSecondaryIndexes: [BY_COUNT] });
  await client.updateItem(addOne("a"));
  return { cluster, client };
}

const refusalOf = (call: Promise<unknown>) =>
  call.then(
    () => "accepted",
    (error: Error) => error.name,
  );

test("point-in-time recovery restores its earliest and its latest time, and refuses others", async () => {
  const { client } = await counters();
  const restore = (TargetTableName: string, more: object) =>
    client.restoreTableToPointInTime({ SourceTableName: TableName, TargetTableName, ...more });
  const described = async () =>
    (await client.describeContinuousBackups({ TableName })).ContinuousBackupsDescription!
      .PointInTimeRecoveryDescription!;
  const latest = { UseLatestRestorableTime: true };
  expect(await refusalOf(restore("copy", latest))).toBe("PointInTimeRecoveryUnavailableException");
  await client.updateContinuousBackups({
    TableName,
    PointInTimeRecoverySpecification: { PointInTimeRecoveryEnabled: true, RecoveryPeriodInDays: 7 },
  });
  await client.updateItem(addOne("b"));
  const { EarliestRestorableDateTime: RestoreDateTime, RecoveryPeriodInDays } = await described();
  expect(RecoveryPeriodInDays).toBe(7);
  expect((await restore("latest", latest)).TableDescription).toMatchObject({ ItemCount: 2, TableStatus: "ACTIVE" });
  expect(await refusalOf(restore("latest", latest))).toBe("TableAlreadyExistsException");
  expect(await refusalOf(restore("copy", { RestoreDateTime: new Date(Number(RestoreDateTime) - 1) }))).toBe(
    "InvalidRestoreTimeException",
  );
  expect(await refusalOf(restore("copy", {}))).toBe("ValidationException");
  await client.deleteTable({ TableName });
  await restore(TableName, { RestoreDateTime });
  expect((await client.scan({ TableName, IndexName: "by-count" })).Items).toEqual(ONE);
  expect(await described()).toEqual({ PointInTimeRecoveryStatus: "DISABLED" });
});

test("backups are listed in pages, restored with overrides, and deleted", async () => {
  const { cluster, client } = await counters();
  const { BackupArn } = (await client.createBackup({ TableName, BackupName: "first" })).BackupDetails!;
  await client.updateItem(addOne("a"));
  cluster.files(1).isFull = true;
  await client.createBackup({ TableName, BackupName: "on-the-other-server" });
  const page = await client.listBackups({ Limit: 1 });
  const rest = await client.listBackups({ TableName, ExclusiveStartBackupArn: page.LastEvaluatedBackupArn });
  expect([page, rest].map((each) => each.BackupSummaries)).toMatchObject([
    [{ BackupArn }],
    [{ BackupName: "on-the-other-server" }],
  ]);
  expect((await client.listBackups({ TableName: "other" })).BackupSummaries).toEqual([]);
  expect((await client.describeBackup({ BackupArn })).BackupDescription!.SourceTableDetails!.ItemCount).toBe(1);

  const restore = (more: object) => client.restoreTableFromBackup({ BackupArn, TargetTableName: "copy", ...more });
  expect(await refusalOf(restore({ GlobalSecondaryIndexOverride: [{ ...BY_COUNT, IndexName: "new" }] }))).toBe(
    "ValidationException",
  );
  await restore({ TargetTableName: "indexed", GlobalSecondaryIndexOverride: [BY_COUNT] });
  const units = { ReadCapacityUnits: 3, WriteCapacityUnits: 4 };
  await restore({
    GlobalSecondaryIndexOverride: [],
    BillingModeOverride: "PROVISIONED",
    ProvisionedThroughputOverride: units,
  });
  expect((await client.scan({ TableName: "copy" })).Items).toEqual(ONE);
  expect((await client.describeTable({ TableName: "copy" })).Table).toMatchObject({
    ProvisionedThroughput: units,
    AttributeDefinitions: COUNTERS.AttributeDefinitions,
  });
  await client.deleteBackup({ BackupArn });
  expect(await refusalOf(restore({}))).toBe("BackupNotFoundException");
});
