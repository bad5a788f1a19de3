/** Evaluates reads against a replica's committed state. The caller must ensure that this state is recent enough. */

import { feedsOf } from "./change-feeds.ts";
import type { Millis } from "../../dynamo/protocol/identifiers.ts";
import { addressOf, parseAddress } from "../rows/address.ts";
import { untagged } from "../recovery/cursor-tags.ts";
import { type Row, foundIn, rowWeight } from "../rows/entry.ts";
import { type RowAt, assertPage, keyItem, keyOf, settingsOf } from "../plain/item.ts";
import { withVersions } from "../recovery/item-versions.ts";
import { KeyChecker } from "../plain/key-checker.ts";
import { hasItemIn, spelledItem } from "../plain/key-spellings.ts";
import type { Log } from "../raft/log.ts";
import { pageOf } from "../plain/pages.ts";
import { guardFailure } from "../guests/partition-guard.ts";
import { covers, partitionIn } from "../partitions/descriptor.ts";
import { catalogRows } from "../partitions/routes.ts";
import { Refused } from "../rows/refused.ts";
import { viewOf } from "../rows/row-view.ts";
import type { Rows } from "../rows/rows.ts";
import { listTables } from "../plain/table-list.ts";
import type { ReadRequest } from "../request-kinds.ts";
import {
  type ItemChanged,
  PAGE_BYTES_MAX,
  PAGE_ITEMS_MAX,
  type RequestOf,
  type TableReport,
  type TableResult,
  cursorAt,
} from "../table-request.ts";

/** The reads that need nothing but rows. The DynamoDB engine and `export-snapshots.ts` evaluate the others. */
export type PlainRead = Exclude<ReadRequest, RequestOf<"dynamodb-read" | "export">>;

interface Context {
  readonly log: Log;
  readonly rows: Rows;
  readonly rowAt: RowAt;
  readonly report: TableReport;
  /** False for an absent row, and for an expired one that is hidden. */
  readonly isShown: (row: Row | undefined) => boolean;
}

/** May throw `Refused`. */
type Reader<Request> = (request: Request, context: Context) => TableResult;

const page: Reader<Parameters<typeof pageOf>[0]> = (request, { rows, isShown, report }) => ({
  outcome: "read",
  ...pageOf(request, rows, isShown),
  report,
});

const READERS: { readonly [Kind in PlainRead["kind"]]: Reader<RequestOf<Kind>> } = {
  get: itemsOf,
  query: page,
  scan: page,
  "left-behind": page,
  changes: changesOf,
  tables: (_, { rows, report }) => ({ outcome: "tables", tables: listTables(viewOf(rows)), report }),
  catalog: (_, { rows, report }) => ({ outcome: "rows", rows: catalogRows(viewOf(rows)), report }),
};

/** Items that have expired by `clock` are hidden, unless their addresses are in `kept`. */
export function read(
  request: PlainRead,
  log: Log,
  report: TableReport,
  clock: Millis,
  rows = log.rows,
  kept?: ReadonlySet<string>,
): TableResult {
  const rowAt: RowAt = (address) => rows.get(address);
  const isShown = (row: Row | undefined): boolean =>
    row !== undefined && (row[3] === 0 || row[3] > clock || kept?.has(row[0]) === true);
  const reader = READERS[request.kind] as Reader<PlainRead>;
  try {
    return withVersions(reader(request, { log, rows, rowAt, report, isShown }), rows);
  } catch (error) {
    if (error instanceof Refused) return { outcome: "failed", failure: error.failure };
    throw error;
  }
}

function itemsOf(request: RequestOf<"get">, { rows, rowAt, report, isShown }: Context): TableResult {
  const denial = guardFailure(request, rowAt);
  if (denial !== undefined) throw new Refused(denial);
  const checker = new KeyChecker(viewOf(rows));
  const found = request.keys.map(({ table, key: item }) => {
    const settings = settingsOf(table, rowAt);
    const key = keyOf(settings, spelledItem(item, settings, hasItemIn(viewOf(rows), table, settings)));
    const row = rowAt(addressOf(table, key));
    if (row === undefined) checker.assertKnownTypes(table, settings, key);
    return row;
  });
  assertPage(found);
  const items = request.keys.map(({ table, key }, at) => {
    const { partition, sort } = settingsOf(table, rowAt);
    const keyNames = sort === undefined ? [partition] : [partition, sort];
    const item = foundIn(isShown(found[at]) ? found[at] : undefined);
    return Object.keys(key).length > keyNames.length ? { ...item, keyNames } : item;
  });
  return { outcome: "read", items, report };
}

function changesOf({ table, since }: RequestOf<"changes">, { log, rowAt, report: { era } }: Context): TableResult {
  if (since === undefined) {
    settingsOf(table, rowAt);
    return { outcome: "changes", changes: [], cursor: cursorAt(era, log.commitIndex + 1) };
  }
  const [, ofEra, from, skipped] = /^([\d.a-f]+):(\d{1,16}):(\d{1,6})$/.exec(untagged(since)) ?? [];
  // A cursor with group numbers is from an earlier, partitioned table of this name.
  if (/^\d+=/.test(since)) throw new Refused({ code: "changes-gone" });
  if (ofEra === undefined) throw new Refused("`since` must be the cursor of a previous change");
  const first = Number(from);
  const entries = feedsOf(log).from(table, first);
  if (ofEra !== era || entries === undefined || first > log.commitIndex + 1)
    throw new Refused({ code: "changes-gone" });
  const settings = settingsOf(table, rowAt);
  const changes: ItemChanged[] = [];
  const range = partitionIn(log.rows);
  let weight = 0;
  for (const { index, rows, positions } of entries) {
    // End a page only between entries, so that it never splits a transaction.
    if (weight >= PAGE_BYTES_MAX || changes.length >= PAGE_ITEMS_MAX)
      return { outcome: "changes", changes, cursor: cursorAt(era, index) };
    for (const [k, row] of rows.entries()) {
      const i = positions[k]!;
      if (index === first && i < Number(skipped)) continue;
      // After a split both groups have the earlier entries, and each reports those of its own range.
      if (range !== undefined && !covers(range, row[0])) continue;
      weight += rowWeight(row);
      const key = keyItem(settings, parseAddress(row[0]).key);
      changes.push({ ...foundIn(row), version: index, key, cursor: cursorAt(era, index, i + 1) });
    }
  }
  return { outcome: "changes", changes, cursor: cursorAt(era, log.commitIndex + 1) };
}
