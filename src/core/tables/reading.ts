/** Evaluates reads against a replica's committed state. The caller must ensure that this state is recent enough. */

import type { Millis } from "../protocol/identifiers.ts";
import { END, LEFT_BEHIND, addressOf, encodePart, parseAddress, tablePrefix } from "./address.ts";
import { type Row, foundIn, rowWeight } from "./entry.ts";
import { type RowAt, checkedPart, assertPage, keyItem, keyOf, settingsOf } from "./item.ts";
import { KeyChecker } from "./key-checker.ts";
import type { Log } from "./log.ts";
import { guardFailure } from "./partition-guard.ts";
import { Refused } from "./refused.ts";
import { viewOf } from "./row-view.ts";
import {
  type ItemChanged,
  PAGE_BYTES_MAX,
  PAGE_ITEMS_MAX,
  type TableAsk,
  type TableReport,
  type TableResult,
  cursorAt,
} from "./table-request.ts";

type AskOf<Kind extends TableAsk["kind"]> = Extract<TableAsk, { kind: Kind }>;
export type ReadAsk = AskOf<"get" | "query" | "left-behind" | "changes">;

/** Items that have expired by `clock` are hidden. */
export function read(ask: ReadAsk, log: Log, report: TableReport, clock: Millis): TableResult {
  const { rows } = log;
  const rowAt: RowAt = (address) => rows.get(address);
  const checker = new KeyChecker(viewOf(rows));
  const isShown = (row: Row | undefined): boolean => row !== undefined && (row[3] === 0 || row[3] > clock);
  const page = (prefix: string, all: Iterable<Row>, limit: number, after: string | undefined): TableResult => {
    const taken: Row[] = [];
    let weight = 0;
    let next: string | undefined;
    for (const row of all) {
      if (!isShown(row) || (after !== undefined && row[0] === prefix + after)) continue;
      if (taken.length === limit || ((weight += rowWeight(row)) > PAGE_BYTES_MAX && taken.length > 0)) {
        next = taken.at(-1)![0].slice(prefix.length);
        break;
      }
      taken.push(row);
    }
    return { outcome: "read", items: taken.map(foundIn), next, report };
  };
  try {
    if (ask.kind === "changes") return changesOf(ask, log, report.era, rowAt);
    if (ask.kind === "get") {
      const denial = guardFailure(ask, rowAt);
      if (denial !== undefined) throw new Refused(denial);
      const found = ask.keys.map(({ table, key: item }) => {
        const settings = settingsOf(table, rowAt);
        const key = keyOf(settings, item);
        const row = rowAt(addressOf(table, key));
        if (row === undefined) checker.assertKnownTypes(table, settings, key);
        return row;
      });
      assertPage(found);
      return { outcome: "read", items: found.map((row) => foundIn(isShown(row) ? row : undefined)), report };
    }
    const { after } = ask;
    if (ask.kind === "left-behind") {
      const prefix = tablePrefix(LEFT_BEHIND);
      return page(prefix, rows.between(prefix + (after ?? ""), prefix + END), PAGE_ITEMS_MAX, after);
    }
    const settings = settingsOf(ask.table, rowAt);
    const { partition, sort } = settings;
    if (sort === undefined && (ask.from ?? ask.to) !== undefined)
      throw new Refused("The table has no sort key, so a query cannot use `from` or `to`");
    if (after !== undefined && !/^[ns]/.test(after))
      throw new Refused("`after` must be the `next` of a previous query");
    const prefix = addressOf(ask.table, [checkedPart(partition, ask.partition)]);
    for (const bound of [ask.from, ask.to]) checker.assertKnownTypes(ask.table, settings, [ask.partition, bound]);
    let first = ask.from === undefined ? "" : encodePart(ask.from);
    let last = ask.to === undefined ? END : encodePart(ask.to);
    if (after !== undefined && ask.isReverse && after < last) last = after;
    if (after !== undefined && !ask.isReverse && after > first) first = after;
    return page(prefix, rows.between(prefix + first, prefix + last, ask.isReverse), ask.limit, after);
  } catch (error) {
    if (error instanceof Refused) return { outcome: "failed", failure: error.failure };
    throw error;
  }
}

function changesOf({ table, since }: AskOf<"changes">, log: Log, era: string, rowAt: RowAt): TableResult {
  const settings = settingsOf(table, rowAt);
  if (since === undefined) return { outcome: "changes", changes: [], cursor: cursorAt(era, log.commitIndex + 1) };
  const [, ofEra, from, skipped] = /^([\d.a-f]+):(\d{1,16}):(\d{1,6})$/.exec(since) ?? [];
  if (ofEra === undefined) throw new Refused("`since` must be the cursor of a previous change");
  const first = Number(from);
  if (ofEra !== era || first <= log.base.index || first > log.commitIndex + 1)
    throw new Refused({ code: "changes-gone" });
  const changes: ItemChanged[] = [];
  let index = first;
  // End a page only between entries, so that it never splits a transaction.
  for (let weight = 0; index <= log.commitIndex && weight < PAGE_BYTES_MAX && changes.length < PAGE_ITEMS_MAX; index++)
    for (const [i, row] of log.entry(index)!.rows.entries()) {
      if (row[2] !== index || !row[0].startsWith(tablePrefix(table)) || (index === first && i < Number(skipped)))
        continue;
      weight += rowWeight(row);
      const key = keyItem(settings, parseAddress(row[0]).key);
      changes.push({ ...foundIn(row), version: index, key, cursor: cursorAt(era, index, i + 1) });
    }
  return { outcome: "changes", changes, cursor: cursorAt(era, index) };
}
