/**
 * Reads one page of a query, a scan or the left-behind items. A page continues after the position of the previous
 * page's last row, so writes between two pages neither repeat nor hide the items that they do not change.
 */

import { hash52 } from "../../../base/hash52.ts";
import { END, LEFT_BEHIND, addressOf, encodePart, tablePrefix } from "../rows/address.ts";
import { type Row, foundIn, rowWeight } from "../rows/entry.ts";
import * as shapes from "../group-message.ts";
import { definitionOf, indexOf, indexPart } from "./indexes.ts";
import { checkedPart, settingsOf } from "./item.ts";
import { KeyChecker } from "./key-checker.ts";
import { hasItemIn, spelledQuery } from "./key-spellings.ts";
import { Refused } from "../rows/refused.ts";
import type { IndexEntry } from "../rows/row-index.ts";
import { viewOf } from "../rows/row-view.ts";
import type { Rows } from "../rows/rows.ts";
import { type FoundItem, PAGE_BYTES_MAX, PAGE_ITEMS_MAX, type RequestOf } from "../table-request.ts";

/** A scan's page ends after this many rows, even if they have all expired and wait for the leader to delete them. */
const SCANNED_MAX = 10 * PAGE_ITEMS_MAX;

/** The rows that a request pages through. Positions begin with `prefix`; the inclusive bounds follow it. */
interface Range {
  readonly between: (first: string, last: string, isReverse: boolean) => Iterable<IndexEntry>;
  readonly prefix: string;
  readonly first?: string | undefined;
  readonly last?: string | undefined;
  /** Identifies the range in its cursors. A query without an index has the bare position as its cursor. */
  readonly name?: string;
}

export function pageOf(
  request: RequestOf<"query" | "scan" | "left-behind">,
  rows: Rows,
  isShown: (row: Row) => boolean,
): { items: FoundItem[]; next: string | undefined; cursors?: string[] } {
  const range = rangeOf(request, rows);
  const { prefix, name } = range;
  const limit = "limit" in request ? request.limit : PAGE_ITEMS_MAX;
  const isReverse = request.kind === "query" && request.isReverse;
  const after =
    name === undefined || request.after === undefined ? request.after : positionIn(request.after, name, request.kind);
  let { first = "", last = END } = range;
  if (after !== undefined && isReverse && after < last) last = after;
  if (after !== undefined && !isReverse && after > first) first = after;
  const items: FoundItem[] = [];
  // A router merges the pages of several groups, and may end its own page after any item.
  const merging = request.route !== undefined && name !== undefined ? { cursors: [] as string[] } : undefined;
  let [weight, scanned, reached] = [0, 0, ""];
  for (const [position, row] of range.between(prefix + first, prefix + last, isReverse)) {
    if (after !== undefined && position === prefix + after) continue;
    const isTaken = isShown(row);
    const isFull = isTaken && (items.length === limit || ((weight += rowWeight(row)) > PAGE_BYTES_MAX && scanned > 0));
    if (isFull || (request.kind === "scan" && scanned === SCANNED_MAX)) {
      const rest = reached.slice(prefix.length);
      return { items, next: name === undefined ? rest : cursorOf(rest, name), ...merging };
    }
    if (isTaken) items.push(foundIn(row));
    if (isTaken) merging?.cursors.push(cursorOf(position.slice(prefix.length), name!));
    if (isTaken || request.kind === "scan") [scanned, reached] = [scanned + 1, position];
  }
  return { items, next: undefined, ...merging };
}

function rangeOf(request: RequestOf<"query" | "scan" | "left-behind">, rows: Rows): Range {
  function* between(first: string, last: string, isReverse: boolean): Iterable<IndexEntry> {
    for (const row of rows.between(first, last, isReverse)) yield [row[0], row];
  }
  if (request.kind === "left-behind") return { between, prefix: tablePrefix(LEFT_BEHIND) };
  const { table } = request;
  if (request.index !== undefined) return indexRange(request, request.index, rows);
  const settings = settingsOf(table, (address) => rows.get(address));
  if (request.kind === "scan") return { between, prefix: tablePrefix(table), name: table };
  if (settings.sort === undefined && (request.from ?? request.to) !== undefined)
    throw new Refused("The table has no sort key, so a query cannot use `from` or `to`");
  if (request.after !== undefined && !/^[ns]/.test(request.after))
    throw new Refused("`after` must be the `next` of a previous query");
  const { partition, from, to } = spelledQuery(request, hasItemIn(viewOf(rows), table, settings, rows));
  const prefix = addressOf(table, [checkedPart(settings.partition, partition)]);
  const checker = new KeyChecker(viewOf(rows));
  for (const bound of [request.from, request.to]) checker.assertKnownTypes(table, settings, [request.partition, bound]);
  const [first, last] = [from, to].map((bound) => (bound === undefined ? bound : encodePart(bound)));
  return { between, prefix, first, last };
}

function indexRange(request: RequestOf<"query" | "scan">, name: string, rows: Rows): Range {
  const { table } = request;
  const view = viewOf(rows);
  const settings = settingsOf(table, (address) => rows.get(address));
  const index = indexOf(table, name, view);
  // The index is built at its first use, so wait until the request has passed every check.
  const between: Range["between"] = (...bounds) => rows.index(definitionOf(table, name, index)).between(...bounds);
  const names = [table, name, index.partition, index.sort];
  if (request.kind === "scan") return { between, prefix: "", name: JSON.stringify(names) };
  const { partition, from, to } = request;
  if (index.partition === settings.partition) new KeyChecker(view).assertKnownTypes(table, settings, [partition]);
  else if (request.isConfined === true) {
    const denial = { why: "rights", action: "read-table", target: table } as const;
    throw new Refused({ code: "denied", mayTakeEffect: false, denial });
  }
  if (index.sort === undefined && (from ?? to) !== undefined)
    throw new Refused(`The index "${name}" has no sort key, so a query cannot use \`from\` or \`to\``);
  return {
    between,
    prefix: `${indexPart(partition)}\0`,
    first: from === undefined ? from : indexPart(from),
    // In a position, U+0000 and the item's address follow the sort key.
    last: to === undefined ? to : `${indexPart(to)}\0${END}`,
    name: JSON.stringify([...names, partition]),
  };
}

/** A cursor begins with a digit, so that a query without an index rejects it. */
const tagOf = (name: string): string => `${hash52(name)}:`;

/** JSON escapes U+0000 and lone surrogates, which would not survive in a URL or an HTML attribute. */
const cursorOf = (position: string, name: string): string => tagOf(name) + JSON.stringify(position);

function positionIn(cursor: string, name: string, call: string): string {
  const tag = tagOf(name);
  const position = cursor.startsWith(tag) ? shapes.parsed(shapes.anyText, cursor.slice(tag.length)) : undefined;
  if (position !== undefined) return position;
  const same = call === "query" ? "table, index and partition key" : "table and index";
  throw new Refused(`\`after\` must be the \`next\` of a previous ${call} of the same ${same}`);
}
