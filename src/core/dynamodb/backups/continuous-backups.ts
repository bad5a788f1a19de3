/** The point-in-time recovery setting. Only servers know the restorable times, so the gateway adds those. */

import { historyAddress, historyIn, historyRows } from "../../tables/point-in-time/history-setting.ts";
import { nameIn } from "../catalog/arn.ts";
import { type TableSource, type TypedTable, findTable } from "../catalog/table.ts";
import { DynamoDbError, invalid } from "../errors.ts";
import type { ReadOperation, WriteOperation } from "../operation.ts";
import { checkTableName, tableName } from "../validation/members.ts";
import { boolean, integer, required, structure, validated } from "../validation/shape.ts";

const DAY_MS = 86_400_000;
const DAYS_MAX = 35;

const DESCRIBE = structure("DescribeContinuousBackupsInput", { TableName: tableName });
const UPDATE = structure("UpdateContinuousBackupsInput", {
  TableName: tableName,
  PointInTimeRecoverySpecification: required(
    structure("PointInTimeRecoverySpecification", {
      PointInTimeRecoveryEnabled: required(boolean),
      RecoveryPeriodInDays: integer({ min: 1, max: DAYS_MAX }),
    }),
  ),
});

/** Throws the TableNotFoundException of operations on backups. */
export function sourceTableIn(source: TableSource, nameOrArn: string): TypedTable {
  const table = findTable(source, nameOrArn);
  if (table === undefined) throw new DynamoDbError("TableNotFoundException", `Table not found: ${nameIn(nameOrArn)}`);
  return table;
}

export const describeContinuousBackups: ReadOperation = (request, { rows }) => {
  const { storedName } = sourceTableIn(rows, validated(DESCRIBE, request, checkTableName).TableName);
  return responseOf(historyIn(rows.get(historyAddress(storedName)))?.keepMs);
};

export const updateContinuousBackups: WriteOperation = (request, { view, index }) => {
  const { TableName, PointInTimeRecoverySpecification: wanted } = validated(UPDATE, request, checkTableName);
  const { PointInTimeRecoveryEnabled: isEnabled, RecoveryPeriodInDays: days } = wanted;
  if (!isEnabled && days !== undefined)
    throw invalid("RecoveryPeriodInDays cannot be specified when point-in-time recovery is disabled");
  const keepMs = (days ?? DAYS_MAX) * DAY_MS;
  const { storedName } = sourceTableIn(view, TableName);
  const rows = historyRows(storedName, { history: isEnabled ? { keepMs } : "off" }, index, view);
  return { rows, response: responseOf(isEnabled ? keepMs : undefined) };
};

const responseOf = (keepMs: number | undefined): object => ({
  ContinuousBackupsDescription: {
    ContinuousBackupsStatus: "ENABLED",
    PointInTimeRecoveryDescription: {
      PointInTimeRecoveryStatus: keepMs === undefined ? "DISABLED" : "ENABLED",
      RecoveryPeriodInDays: keepMs && keepMs / DAY_MS,
    },
  },
});
