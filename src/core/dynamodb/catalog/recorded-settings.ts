/**
 * The settings that connect a table to other services of AWS: its KMS key, its resource-based policy and Contributor
 * Insights. They are stored and described, so that a table definition from production works, but they have no effect.
 */

import { utf8Length } from "../../../base/bytes.ts";
import { DynamoDbError, invalid, invalidParameter } from "../errors.ts";
import type { ReadOperation, WriteOperation } from "../operation.ts";
import { checkTableName, resourceName, tableName } from "../validation/members.ts";
import { type Infer, boolean, integer, oneOf, optional } from "../validation/shape.ts";
import { required, structure, text, validated } from "../validation/shape.ts";
import { viewOf } from "../../tables/rows/row-view.ts";
import { kmsArnOf } from "./arn.ts";
import { type TableSource, type TypedSettings, namedTableIn, settingsRow, tablesIn } from "./table.ts";
import { ResourceArn, checkArn, settingsAt } from "./tags.ts";

export const KMS_KEY_LENGTH_MAX = 2_048;
export const POLICY_BYTES_MAX = 20 * 1_024;
export const INSIGHTS_MODES = ["ACCESSED_AND_THROTTLED_KEYS", "THROTTLED_KEYS"] as const;
const SUMMARIES_MAX = 100;

export const encryption = structure("SSESpecification", {
  Enabled: boolean,
  SSEType: oneOf("AES256", "KMS"),
  KMSMasterKeyId: text({ max: KMS_KEY_LENGTH_MAX }),
});

/** The table's KMS key after a request. Undefined stands for DynamoDB's own key, which is not described. */
export function kmsKeyAfter(before: string | undefined, given: Infer<typeof encryption>): string | undefined {
  if (given === undefined) return before;
  const { Enabled: isEnabled, SSEType: type, KMSMasterKeyId: key } = given;
  if (!(isEnabled ?? (type ?? key) !== undefined)) return undefined;
  if (type === "AES256") throw invalidParameter("SSEType AES256 is not supported");
  return key || "alias/aws/dynamodb";
}

export const encryptionDescription = (key: string | undefined): object | undefined =>
  key === undefined ? undefined : { Status: "ENABLED", SSEType: "KMS", KMSMasterKeyArn: kmsArnOf(key) };

const ExpectedRevisionId = text({ min: 1, max: 255 });
const GET_POLICY = structure("GetResourcePolicyInput", { ResourceArn });
const DELETE_POLICY = structure("DeleteResourcePolicyInput", { ResourceArn, ExpectedRevisionId });
const PUT_POLICY = structure("PutResourcePolicyInput", {
  ResourceArn,
  Policy: required(text()),
  ExpectedRevisionId,
  ConfirmRemoveSelfResourceAccess: boolean,
});

/** Revisions are times in milliseconds, as in DynamoDB. */
export function policyOf(document: string, wall: number, before?: TypedSettings["policy"]): TypedSettings["policy"] {
  if (utf8Length(document) > POLICY_BYTES_MAX)
    throw invalidParameter(`The resource-based policy exceeds the limit of ${POLICY_BYTES_MAX} bytes`);
  try {
    JSON.parse(document);
  } catch {
    throw invalidParameter("Invalid policy document: This policy contains invalid Json");
  }
  if (document === before?.document) return before;
  return { document, revision: Math.max(Math.floor(wall), (before?.revision ?? 0) + 1) };
}

export const getResourcePolicy: ReadOperation = (request, { rows }) => {
  const { ResourceArn: arn } = validated(GET_POLICY, request);
  const { policy } = withRevision(rows, arn, undefined);
  if (policy === undefined) throw policyNotFound(arn);
  return { Policy: policy.document, RevisionId: revisionOf(policy) };
};

export const putResourcePolicy: WriteOperation = (request, { view, index, wall }) => {
  const { ResourceArn: arn, Policy, ExpectedRevisionId: expected } = validated(PUT_POLICY, request);
  const settings = withRevision(view, arn, expected);
  const policy = policyOf(Policy, wall, settings.policy);
  return { rows: [settingsRow({ ...settings, policy }, index)], response: { RevisionId: revisionOf(policy) } };
};

export const deleteResourcePolicy: WriteOperation = (request, { view, index }) => {
  const { ResourceArn: arn, ExpectedRevisionId: expected } = validated(DELETE_POLICY, request);
  const { policy, ...settings } = withRevision(view, arn, expected);
  return { rows: [settingsRow(settings, index)], response: { RevisionId: revisionOf(policy) } };
};

const revisionOf = (policy: TypedSettings["policy"]): string | undefined => policy && String(policy.revision);

function withRevision(source: TableSource, arn: string, expected: string | undefined): TypedSettings {
  checkArn(arn);
  const settings = settingsAt(source, arn);
  if (expected !== undefined && expected !== (revisionOf(settings.policy) ?? "NO_POLICY")) throw policyNotFound(arn);
  return settings;
}

const policyNotFound = (arn: string): DynamoDbError =>
  new DynamoDbError("PolicyNotFoundException", `Resource-based policy not found for the provided ResourceArn: ${arn}`);

const INSIGHTS_TARGET = { TableName: tableName, IndexName: resourceName };
const DESCRIBE_INSIGHTS = structure("DescribeContributorInsightsInput", INSIGHTS_TARGET);
const UPDATE_INSIGHTS = structure("UpdateContributorInsightsInput", {
  ...INSIGHTS_TARGET,
  ContributorInsightsAction: required(oneOf("ENABLE", "DISABLE")),
  ContributorInsightsMode: oneOf(...INSIGHTS_MODES),
});
const LIST_INSIGHTS = structure("ListContributorInsightsInput", {
  TableName: optional(tableName),
  NextToken: text(),
  MaxResults: integer({ min: 0, max: SUMMARIES_MAX }),
});

export const describeContributorInsights: ReadOperation = (request, { rows }) => {
  const { TableName, IndexName } = validated(DESCRIBE_INSIGHTS, request, checkTableName);
  return insightsSummary(withIndex(rows, TableName, IndexName), IndexName);
};

export const updateContributorInsights: WriteOperation = (request, { view, index }) => {
  const { TableName, IndexName, ...input } = validated(UPDATE_INSIGHTS, request, checkTableName);
  const { ContributorInsightsAction: action, ContributorInsightsMode: mode = INSIGHTS_MODES[0] } = input;
  const before = withIndex(view, TableName, IndexName);
  const insights = (before.insights ?? []).filter((each) => each.index !== IndexName);
  if (action === "ENABLE") insights.push({ index: IndexName, mode });
  const settings = { ...before, insights: insights.length === 0 ? undefined : insights };
  const ContributorInsightsStatus = action === "ENABLE" ? "ENABLING" : "DISABLING";
  const response = { ...insightsSummary(settings, IndexName), ContributorInsightsStatus };
  return { rows: [settingsRow(settings, index)], response };
};

export const listContributorInsights: ReadOperation = (request, { rows }) => {
  const { TableName, NextToken = "0", MaxResults } = validated(LIST_INSIGHTS, request);
  if (!/^\d+$/.test(NextToken)) throw invalid("Invalid NextToken");
  const all = (TableName === undefined ? tablesIn(viewOf(rows)) : [namedTableIn(rows, TableName)]).flatMap(
    ({ settings }) => settings.insights?.map(({ index }) => insightsSummary(settings, index)) ?? [],
  );
  const end = Number(NextToken) + (MaxResults || SUMMARIES_MAX);
  return {
    ContributorInsightsSummaries: all.slice(Number(NextToken), end),
    NextToken: end < all.length ? String(end) : undefined,
  };
};

function withIndex(source: TableSource, table: string, index: string | undefined): TypedSettings {
  const { settings } = namedTableIn(source, table);
  if (index === undefined || settings.indexes.some(({ name, isGlobal }) => isGlobal && name === index)) return settings;
  throw new DynamoDbError("ResourceNotFoundException", `Requested resource not found: Index: ${index} not found`);
}

function insightsSummary({ name, insights }: TypedSettings, index: string | undefined): object {
  const mode = insights?.find((each) => each.index === index)?.mode;
  const ContributorInsightsStatus = mode === undefined ? "DISABLED" : "ENABLED";
  return { TableName: name, IndexName: index, ContributorInsightsStatus, ContributorInsightsMode: mode };
}

const DESCRIBE_KINESIS = structure("DescribeKinesisStreamingDestinationInput", { TableName: tableName });

/** Tools read this for every table. Adding a destination is refused, because a consumer would wait for its records. */
export const describeKinesisStreamingDestination: ReadOperation = (request, { rows }) => ({
  TableName: namedTableIn(rows, validated(DESCRIBE_KINESIS, request, checkTableName).TableName).name,
  KinesisDataStreamDestinations: [],
});
