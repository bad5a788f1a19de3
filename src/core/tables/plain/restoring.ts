/**
 * Evaluates the requests of a restore. They are ordinary writes, so restored items get new versions and appear in the
 * feed of changes. A restore first creates all its tables in one request, so that a table that exists with other keys
 * stops it before any item is written.
 *
 * The store validates an archive with the same `RestoredTable`s before it sends anything.
 */

import type { Millis } from "../../dynamo/protocol/identifiers.ts";
import { REPLY_ADDRESS } from "../rows/address.ts";
import type { DynamoDbEngine } from "../serving/dynamodb-engine.ts";
import type { Row } from "../rows/entry.ts";
import { isSameJson } from "./operations.ts";
import { restoredPlainTable } from "./restored-plain-table.ts";
import { type RestoredTable, type TableState, tableRefusal } from "./restored-table.ts";
import type { RowView } from "../rows/row-view.ts";
import type { ArchivedTable, TableRequest } from "../table-request.ts";

type RestoreRequest = Extract<TableRequest, { kind: "restore-tables" | "restore-items" }>;

export interface TableOutcome {
  readonly state: TableState;
  readonly isEmpty: boolean;
}

/** "changed" and "deleted" mean that the table keeps its different item, or stays without the item. */
export type ItemOutcome = "written" | "unchanged" | "changed" | "deleted" | "expired";

interface Context {
  readonly view: RowView;
  /** The index of the new entry. */
  readonly index: number;
  readonly wall: Millis;
  /** Needed only if the request has a typed table. */
  readonly engine: DynamoDbEngine | undefined;
}

/** Returns the rows for the log entry. The last one is the reply: a JSON array of one outcome per table or item. */
export function restore(request: RestoreRequest, context: Context): { rows: Row[] } {
  const rows: Row[] = [];
  const outcomes =
    request.kind === "restore-tables"
      ? restoreTables(request.tables, context, rows)
      : restoreItems(request, context, rows);
  const written = context.engine?.withRecords(rows, context) ?? rows;
  return { rows: [...written, [REPLY_ADDRESS, JSON.stringify(outcomes), 0, 0]] };
}

export const restoredTable = (table: ArchivedTable, engine: Context["engine"]): RestoredTable =>
  table.typed ? engine!.restoredTable(table) : restoredPlainTable(table);

function restoreTables(tables: readonly ArchivedTable[], { view, index, wall, engine }: Context, rows: Row[]) {
  // The limit on the number of tables must count those that this request has already created.
  const latest: RowView = {
    at: (address) => rows.find((row) => row[0] === address) ?? view.at(address),
    *within(prefix) {
      yield* view.within(prefix);
      yield* rows.filter(([address]) => address.startsWith(prefix));
    },
  };
  return tables.map((archived): TableOutcome => {
    const table = restoredTable(archived, engine);
    const state = table.stateIn(latest);
    if (state === "absent") rows.push(...table.create(latest, index, wall));
    return { state, isEmpty: view.within(table.prefix)[Symbol.iterator]().next().done === true };
  });
}

function restoreItems(request: Extract<RestoreRequest, { kind: "restore-items" }>, context: Context, rows: Row[]) {
  const { view, index, wall, engine } = context;
  const table = restoredTable(request.target, engine);
  // Creating it again would lose the items of the earlier requests without a word.
  if (table.stateIn(view) === "absent") throw tableRefusal(request.target, "was dropped during the restore");
  return request.items.map((given): ItemOutcome => {
    const { address, text, expiresAt, isExpired } = table.itemOf(given);
    const present = view.at(address)?.[1];
    if (typeof present === "string" && isSameJson(present, text)) return "unchanged";
    if (isExpired(wall, view)) return "expired";
    if (present === undefined ? !request.adds : !request.replaces) return present === undefined ? "deleted" : "changed";
    rows.push([address, text, index, expiresAt]);
    return "written";
  });
}
