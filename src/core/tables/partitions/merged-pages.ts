/**
 * Queries and scans of a partitioned table. A page's `next` is a position in the table or the index, whichever group
 * holds it, so it stays valid across splits.
 */

import type { Millis } from "../../dynamo/protocol/identifiers.ts";
import { addressOf, hashIn } from "../rows/address.ts";
import { capacityAddress } from "../capacity/capacity-setting.ts";
import { withUnitsOf } from "../capacity/units.ts";
import { bytesIn, withCost } from "../guests/costs.ts";
import type { GroupHost } from "../group-host.ts";
import { anyText, parsed } from "../group-message.ts";
import { indexesOf } from "../plain/indexes.ts";
import { settingsOf } from "../plain/item.ts";
import { PAGE_BYTES_MAX, type TableRequest, cursorAt } from "../table-request.ts";
import { ownerOf } from "./catalog.ts";
import { type Positions, cursorOf } from "./merged-changes.ts";
import { type Routes, type Target, routed } from "./routes.ts";
import { type Failed, type ResultOf, type Task, allOrFailure, call, callAll, isFailed } from "./tasks.ts";

type PageRequest = Extract<TableRequest, { kind: "query" | "scan" }>;
type Page = Exclude<ResultOf<"read">, Failed>;

/** The groups validate the rest of the cursor. */
const positionIn = (cursor = ""): string => parsed(anyText, cursor.slice(cursor.indexOf(":") + 1)) ?? "";

export function* readPage(
  host: GroupHost,
  request: PageRequest,
  routes: Routes,
  deadline: Millis,
): Task<ResultOf<"read">> {
  const targets = routes.of(request.table);
  if (request.kind === "query" && isOfOnePartitionKey(request, routes)) {
    const owner = ownerOf(targets, hashIn(addressOf(request.table, [request.partition])))!;
    const page = yield* call<"read">(host, ...routed(owner, request), deadline);
    return isFailed(page) ? page : { ...page, cursors: undefined, ...feedCursors(targets, [page]) };
  }
  const pages =
    request.index === undefined
      ? yield* scanInOrder(host, request, targets, deadline)
      : yield* readAll(host, request, routes, deadline);
  if (!Array.isArray(pages)) return pages;
  const read = pages.reduce((sum, page) => sum + bytesIn(page), 0);
  return withCost({ ...merged(request, pages), ...feedCursors(targets, pages) }, { read, written: 0 });
}

function isOfOnePartitionKey({ table, index }: PageRequest, { view }: Routes): boolean {
  const { partition } = settingsOf(table, (address) => view.at(address));
  return index === undefined || indexesOf(table, view).get(index)?.partition === partition;
}

/** Reads all groups at once. If the table has a capacity, the first group must admit the request beforehand. */
function* readAll(host: GroupHost, request: PageRequest, routes: Routes, deadline: Millis): Task<Page[] | Failed> {
  const targets = routes.of(request.table);
  const isLimited = routes.view.at(capacityAddress(request.table)) !== undefined;
  const first = isLimited ? [yield* call<"read">(host, ...routed(targets[0]!, request), deadline)] : [];
  const others = targets.slice(first.length).map((target) => routed(target, request, { admitted: [request.table] }));
  return first.find(isFailed) ?? allOrFailure([...first, ...(yield* callAll<"read">(host, others, deadline))]);
}

/** Reads the groups in the order of their ranges, until there are more items than fit on the page. */
function* scanInOrder(
  host: GroupHost,
  request: PageRequest,
  targets: readonly Target[],
  deadline: Millis,
): Task<Page[] | Failed> {
  const unread = targets.slice(targets.indexOf(ownerOf(targets, positionIn(request.after))!));
  const pages: Page[] = [];
  for (let count = 0; unread.length > 0 && (pages.length === 0 || merged(request, pages).next === undefined);) {
    const limit = Math.max(1, request.limit - count);
    const admitted = pages.length === 0 ? [] : [request.table];
    const page = yield* call<"read">(host, ...routed(unread.shift()!, { ...request, limit }, { admitted }), deadline);
    if (isFailed(page)) return page;
    pages.push(page);
    count += page.items.length;
  }
  if (request.after !== undefined) return pages;
  // A feed from the first page's cursor must also cover the groups that later pages will read.
  const probes = unread.map((target) => routed(target, { kind: "get", keys: [], isEventual: request.isEventual }));
  const others = allOrFailure(yield* callAll<"read">(host, probes, deadline));
  return Array.isArray(others) ? [...pages, ...others] : others;
}

function merged(request: PageRequest, pages: readonly Page[]): Page {
  const sign = request.kind === "query" && request.isReverse ? -1 : 1;
  // A group's `next` marks how far it has been read. No item beyond the first such mark may be returned yet.
  const entries = pages
    .flatMap(({ items, cursors = [], next }) => [
      ...items.map((item, i) => ({ item, cursor: cursors[i]! })),
      ...(next === undefined ? [] : [{ item: undefined, cursor: next }]),
    ])
    .map((entry) => ({ ...entry, position: positionIn(entry.cursor) }))
    .sort((a, b) => (a.position === b.position ? 0 : a.position < b.position ? -sign : sign));
  const report = withUnitsOf(pages[0]!.report, pages);
  const page = { outcome: "read", items: [] as Page["items"][number][], report } as const;
  let bytes = 0;
  for (const [i, { item, cursor }] of entries.entries()) {
    if (item === undefined) return { ...page, next: cursor };
    bytes += item.text?.length ?? 0;
    if (i === request.limit || (bytes > PAGE_BYTES_MAX && i > 0)) return { ...page, next: entries[i - 1]!.cursor };
    page.items.push(item);
  }
  return page;
}

function feedCursors(targets: readonly Target[], pages: readonly Page[]): Pick<Page, "cursor"> {
  const positions: Positions = new Map(targets.map(({ group }) => [group, ""]));
  for (const { report, cursor } of pages)
    positions.set(report.group!, cursor ?? cursorAt(report.era, report.index + 1));
  return { cursor: cursorOf(positions) };
}
