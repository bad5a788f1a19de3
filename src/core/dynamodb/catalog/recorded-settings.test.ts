/** What infrastructure tools send and read besides a table's keys and indexes. */

import { expect, test } from "vitest";
import { restoredSettings } from "../backups/restored-settings.ts";
import { restoredTypedTable } from "../restored-typed-table.ts";
import { LocalEngine, keySchema } from "../testing/local-engine.ts";
import { namedTableIn } from "./table.ts";

const TableName = "books";
const ResourceArn = "arn:aws:dynamodb:us-east-1:123456789012:table/books";
const KMS = "arn:aws:kms:us-east-1:123456789012:";
const INDEX = { IndexName: "again", KeySchema: keySchema("id"), Projection: { ProjectionType: "ALL" } };
const units = (read: number, write: number) => ({ ReadCapacityUnits: read, WriteCapacityUnits: write });
const warm = (ReadUnitsPerSecond: number, WriteUnitsPerSecond: number) => ({
  WarmThroughput: { ReadUnitsPerSecond, WriteUnitsPerSecond, Status: "ACTIVE" },
});

function books(more?: object) {
  const db = new LocalEngine();
  db.createTable(TableName, { id: "S" }, more);
  const call = (action: string, request?: object) => db.call(action, { TableName, ...request });
  return { db, call, described: () => call("DescribeTable").Table as Record<string, unknown> };
}

test("every table and global index is described with a warm throughput", () => {
  expect(books({ GlobalSecondaryIndexes: [INDEX] }).described()).toMatchObject({
    ...warm(12_000, 4_000),
    GlobalSecondaryIndexes: [warm(12_000, 4_000)],
  });
  expect(books({ WarmThroughput: { ReadUnitsPerSecond: 13_000 } }).described()).toMatchObject(warm(13_000, 4_000));
  const provisioned = { BillingMode: "PROVISIONED", ProvisionedThroughput: units(5, 7) };
  expect(books(provisioned).described()).toMatchObject(warm(5, 7));
  expect(books({ ...provisioned, WarmThroughput: { WriteUnitsPerSecond: 9 } }).described()).toMatchObject(warm(5, 9));
});

test("a KMS key is described by its ARN, until encryption is switched off", () => {
  const { db, call, described } = books({ SSESpecification: { Enabled: true } });
  const withKey = (KMSMasterKeyArn: string) => ({ Status: "ENABLED", SSEType: "KMS", KMSMasterKeyArn });
  expect(described().SSEDescription).toEqual(withKey(`${KMS}alias/aws/dynamodb`));
  const foreign = "arn:aws:kms:eu-west-1:111122223333:key/1";
  for (const [KMSMasterKeyId, arn] of Object.entries({ [foreign]: foreign, "12ab": `${KMS}key/12ab` })) {
    call("UpdateTable", { SSESpecification: { Enabled: true, SSEType: "KMS", KMSMasterKeyId } });
    call("UpdateTable", { DeletionProtectionEnabled: false });
    expect(described().SSEDescription).toEqual(withKey(arn));
  }
  const restoredKey = (input: object) =>
    restoredSettings(namedTableIn(db.rows, TableName).settings, { TargetTableName: "copy", ...input } as never, 0)
      .kmsKey;
  expect([restoredKey({}), restoredKey({ SSESpecificationOverride: { Enabled: false } })]).toEqual(["12ab", undefined]);
  call("UpdateTable", { SSESpecification: { Enabled: false } });
  expect(described()).not.toHaveProperty("SSEDescription");
});

test("a resource-based policy is replaced and deleted only at the expected revision", () => {
  const { db } = books({ ResourcePolicy: "{}" });
  const call = (verb: string, request?: object) => db.call(`${verb}ResourcePolicy`, { ResourceArn, ...request });
  const { Policy, RevisionId: first } = call("Get");
  expect([Policy, call("Put", { Policy }).RevisionId]).toEqual(["{}", first]);
  expect(() => call("Put", { Policy: "{ }", ExpectedRevisionId: "NO_POLICY" })).toThrow("PolicyNotFoundException");
  const { RevisionId: second } = call("Put", { Policy: "{ }", ExpectedRevisionId: first });
  expect(() => call("Delete", { ExpectedRevisionId: first })).toThrow("PolicyNotFoundException");
  expect([call("Delete"), call("Delete")]).toEqual([{ RevisionId: second }, {}]);
  expect(() => call("Get")).toThrow("PolicyNotFoundException");
});

test("Contributor Insights are recorded for a table and each index, and end with the index", () => {
  const { call } = books({ GlobalSecondaryIndexes: [INDEX] });
  const status = (IndexName?: string) => call("DescribeContributorInsights", { IndexName }).ContributorInsightsStatus;
  call("UpdateContributorInsights", { IndexName: "again", ContributorInsightsAction: "ENABLE" });
  expect([status(), status("again")]).toEqual(["DISABLED", "ENABLED"]);
  call("UpdateContributorInsights", { ContributorInsightsAction: "ENABLE" });
  const { NextToken, ContributorInsightsSummaries } = call("ListContributorInsights", { MaxResults: 1 });
  expect(ContributorInsightsSummaries).toMatchObject([{ IndexName: "again" }]);
  expect(call("ListContributorInsights", { NextToken }).ContributorInsightsSummaries).toHaveLength(1);
  call("UpdateTable", { GlobalSecondaryIndexUpdates: [{ Delete: { IndexName: "again" } }] });
  expect(() => status("again")).toThrow("Index: again not found");
  call("UpdateContributorInsights", { ContributorInsightsAction: "DISABLE" });
  expect(call("ListContributorInsights")).toEqual({ ContributorInsightsSummaries: [] });
  expect(call("DescribeKinesisStreamingDestination")).toEqual({ TableName, KinesisDataStreamDestinations: [] });
});

test("an archive with these settings can be restored", () => {
  const { db, call } = books({ ResourcePolicy: "{}", SSESpecification: { Enabled: true } });
  call("UpdateContributorInsights", { ContributorInsightsAction: "ENABLE" });
  const settings = JSON.stringify(namedTableIn(db.rows, TableName).settings);
  expect(() => restoredTypedTable({ name: TableName, typed: true, settings })).not.toThrow();
});
