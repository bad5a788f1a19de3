/**
 * Passes DynamoDB's backup operations to the servers' archives, and combines their replies.
 *
 * A backup is on one server, so `ListBackups` fails while any server is unreachable; its list would be incomplete.
 * There can be gaps between the earliest and the latest restorable time, and a moment in a gap gets an
 * `InvalidRestoreTimeException`. `RestoreDateTime` also works for a deleted table. A restore accepts overrides of
 * billing, throughput and indexes. The new table has no stream, and only the restore's own reply has a
 * `RestoreSummary`.
 */

import { TableRestoreError, TabringError } from "../../base/errors.ts";
import { nameIn } from "../../core/dynamodb/catalog/arn.ts";
import { DynamoDbError } from "../../core/dynamodb/errors.ts";
import { TYPED } from "../../core/tables/rows/address.ts";
import type { DynamoDbCall, DynamoDbReply } from "../../core/tables/table-request.ts";
import { type ArchiveCalls, valueOf } from "../store/point-in-time/archive-calls.ts";

const ACTIONS = /^((Create|Describe|Delete|RestoreTableFrom)Backup|ListBackups|RestoreTableToPointInTime)$/;
const ERRORS: Readonly<Record<TableRestoreError["reason"], string>> = {
  "no-server": "ValidationException",
  "no-history": "PointInTimeRecoveryUnavailableException",
  "not-covered": "InvalidRestoreTimeException",
  exists: "TableAlreadyExistsException",
  corrupt: "ValidationException",
  failed: "ValidationException",
  unavailable: "ServiceUnavailable",
  // SDKs do not retry this one. A restarted server would take the retry for a new request.
  interrupted: "OutcomeUnknownException",
};

export const isBackupCall = ({ action }: DynamoDbCall): boolean => ACTIONS.test(action);

export async function backupReply(call: DynamoDbCall, archives: ArchiveCalls): Promise<DynamoDbReply> {
  const job = { type: "dynamodb", ...call } as const;
  try {
    if (call.action !== "ListBackups") return await archives.onAny<DynamoDbReply>(job);
    const replies = (await archives.onAll<DynamoDbReply>(job)).map(valueOf);
    return replies.find(({ isError }) => isError) ?? pageOf(call, replies);
  } catch (error) {
    if (!(error instanceof TabringError)) throw error;
    const reason = error instanceof TableRestoreError ? error.reason : "interrupted";
    const isMissingBackup = reason === "no-history" && call.action.endsWith("Backup");
    throw new DynamoDbError(isMissingBackup ? "BackupNotFoundException" : ERRORS[reason], error.message);
  }
}

/** The last part of a backup's ARN begins with its time, so the oldest backup comes first. */
function pageOf({ body }: DynamoDbCall, replies: readonly DynamoDbReply[]): DynamoDbReply {
  const request = JSON.parse(body) as { Limit?: number | null; ExclusiveStartBackupArn?: string | null };
  const orderOf = (arn: string): string => arn.slice(arn.lastIndexOf("/") + 1);
  const all = replies
    .flatMap((reply) => JSON.parse(reply.body) as { BackupArn: string }[])
    .filter(({ BackupArn }) => orderOf(BackupArn) > orderOf(request.ExclusiveStartBackupArn ?? ""))
    .sort((a, b) => (orderOf(a.BackupArn) < orderOf(b.BackupArn) ? -1 : 1));
  const page = all.slice(0, request.Limit ?? undefined);
  const LastEvaluatedBackupArn = page.length < all.length ? page.at(-1)!.BackupArn : undefined;
  return { isError: false, body: JSON.stringify({ BackupSummaries: page, LastEvaluatedBackupArn }) };
}

/** Adds the restorable times to a description of continuous backups. They are absent if no server can restore any. */
export async function withRestorableTimes(call: DynamoDbCall, body: string, archives: ArchiveCalls): Promise<string> {
  const response = JSON.parse(body) as { ContinuousBackupsDescription: { PointInTimeRecoveryDescription: object } };
  const description = response.ContinuousBackupsDescription.PointInTimeRecoveryDescription;
  if (!("RecoveryPeriodInDays" in description)) return body;
  const { TableName } = JSON.parse(call.body) as { TableName: string };
  const spans = await archives.spansOf(TYPED + nameIn(TableName)).catch(() => []);
  if (spans.length === 0) return body;
  Object.assign(description, {
    EarliestRestorableDateTime: spans[0]![0] / 1_000,
    LatestRestorableDateTime: (spans.at(-1)![1] - 1) / 1_000,
  });
  return JSON.stringify(response);
}
