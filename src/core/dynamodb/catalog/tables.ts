/** DescribeTable, DeleteTable and ListTables, and the descriptions that tools ask for on their own. */

import { TYPED } from "../../tables/rows/address.ts";
import { dropMarker } from "../../tables/plain/drop.ts";
import { historyRows } from "../../tables/point-in-time/history-setting.ts";
import { viewOf } from "../../tables/rows/row-view.ts";
import { invalid } from "../errors.ts";
import type { ReadOperation, WriteOperation } from "../operation.ts";
import { closingRows } from "../streams/stream.ts";
import { checkTableName, resourceName, tableName } from "../validation/members.ts";
import { integer, structure, validated } from "../validation/shape.ts";
import { nameIn } from "./arn.ts";
import { descriptionOf } from "./description.ts";
import { UNITS_MAX } from "./table-options.ts";
import { isBeingRestored, namedTableIn, tablesIn } from "./table.ts";

const NAMES_MAX = 100;

const DESCRIBE = structure("DescribeTableInput", { TableName: tableName });
const DELETE = structure("DeleteTableInput", { TableName: tableName });
const LIST = structure("ListTablesInput", {
  Limit: integer({ min: 1, max: NAMES_MAX }),
  ExclusiveStartTableName: resourceName,
});
const LIMITS = structure("DescribeLimitsInput", {});

export const describeTable: ReadOperation = (request, { rows }) => {
  const table = namedTableIn(rows, validated(DESCRIBE, request, checkTableName).TableName);
  return { Table: descriptionOf(table, viewOf(rows)) };
};

export const deleteTable: WriteOperation = (request, { view, index, wall }) => {
  const TableName = nameIn(validated(DELETE, request, checkTableName).TableName);
  if (isBeingRestored(view, TableName)) {
    const response = { TableDescription: { TableName, TableStatus: "DELETING" } };
    return { rows: [dropMarker(TYPED + TableName, index)], response };
  }
  const table = namedTableIn(view, TableName);
  if (table.settings.isProtected === true)
    throw invalid(
      "Resource cannot be deleted as it is currently protected against deletion. Disable deletion protection first.",
    );
  const TableDescription = descriptionOf(table, view, "DELETING");
  const ofHistory = historyRows(table.storedName, { history: "off" }, index, view);
  const ofStream = closingRows(view, table.settings, index, wall);
  return { rows: [dropMarker(table.storedName, index), ...ofHistory, ...ofStream], response: { TableDescription } };
};

export const listTables: ReadOperation = (request, { rows }) => {
  const { Limit = NAMES_MAX, ExclusiveStartTableName: after = "" } = validated(LIST, request);
  const names = tablesIn(viewOf(rows))
    .map((table) => table.name)
    .filter((name) => name > after)
    .sort();
  return {
    TableNames: names.slice(0, Limit),
    LastEvaluatedTableName: names.length > Limit ? names[Limit - 1] : undefined,
  };
};

/** There are no quotas on throughput, so each limit is the greatest value that a table may record. */
export const describeLimits: ReadOperation = (request) => {
  validated(LIMITS, request);
  return {
    AccountMaxReadCapacityUnits: UNITS_MAX,
    AccountMaxWriteCapacityUnits: UNITS_MAX,
    TableMaxReadCapacityUnits: UNITS_MAX,
    TableMaxWriteCapacityUnits: UNITS_MAX,
  };
};
