/** The requests of the backup operations that a server's archive evaluates. */

import { DynamoDbError } from "../errors.ts";
import { resourceName, tableName } from "../validation/members.ts";
import { boolean, integer, oneOf, optional, required, structure, text } from "../validation/shape.ts";
import { RESTORE_TARGET } from "./restored-settings.ts";

const SECONDS_MAX = 8.64e12;

/** Converts seconds to milliseconds. */
const timestamp = optional((value) => {
  if (typeof value === "number" && Math.abs(value) <= SECONDS_MAX) return Math.round(value * 1_000);
  throw new DynamoDbError("SerializationException", "A timestamp must be a number of seconds since 1970");
});
const backupArn = text({ min: 37, max: 1_024 });

export const CREATE = structure("CreateBackupInput", { TableName: tableName, BackupName: required(resourceName) });
export const ONE_BACKUP = structure("BackupInput", { BackupArn: required(backupArn) });
export const LIST = structure("ListBackupsInput", {
  TableName: optional(tableName),
  Limit: integer({ min: 1, max: 100 }),
  TimeRangeLowerBound: timestamp,
  TimeRangeUpperBound: timestamp,
  ExclusiveStartBackupArn: backupArn,
  BackupType: oneOf("USER", "SYSTEM", "AWS_BACKUP", "ALL"),
});
export const RESTORE_BACKUP = structure("RestoreTableFromBackupInput", {
  BackupArn: required(backupArn),
  ...RESTORE_TARGET,
});
export const RESTORE_MOMENT = structure("RestoreTableToPointInTimeInput", {
  SourceTableArn: optional(tableName),
  SourceTableName: resourceName,
  UseLatestRestorableTime: boolean,
  RestoreDateTime: timestamp,
  ...RESTORE_TARGET,
});
