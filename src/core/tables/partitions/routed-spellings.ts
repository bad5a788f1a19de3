/** Finds the spellings under which partitioned tables store the keys of a request; see `key-spellings.ts`. */

import type { Millis } from "../../dynamo/protocol/identifiers.ts";
import { addressOf, hashIn } from "../rows/address.ts";
import type { GroupHost } from "../group-host.ts";
import { indexesOf } from "../plain/indexes.ts";
import { settingsOf } from "../plain/item.ts";
import { type HasItem, spelledItem, spelledQuery, spelledWrite } from "../plain/key-spellings.ts";
import { isEventual, writesItems } from "../request-kinds.ts";
import type { TableRequest } from "../table-request.ts";
import { ownerOf } from "./catalog.ts";
import { type Routes, routed } from "./routes.ts";
import { type Failed, type Request, type Task, callAll, isFailed } from "./tasks.ts";

/** No new key is stored uncomposed, so what the lookups find cannot race with another writer of the same name. */
export function* withStoredKeys(
  host: GroupHost,
  request: TableRequest,
  routes: Routes,
  deadline: Millis,
): Task<TableRequest | Failed> {
  const paging = { limit: 1, isReverse: false, isEventual: isEventual(request) };
  const found = new Map<string, boolean>();
  for (;;) {
    const lookups = new Map<string, Request>();
    const spelled = spelledRequest(request, routes, (table) => (partition, from, isPrefix) => {
      const to = isPrefix === true ? `${from}\uffff` : from;
      const name = JSON.stringify([table, partition, from, to]);
      if (found.has(name)) return found.get(name)!;
      const owner = ownerOf(routes.of(table), hashIn(addressOf(table, [partition])))!;
      const query = { kind: "query", table, partition, from, to, ...paging } as const;
      lookups.set(name, routed(owner, query, { isFree: true }));
      return false;
    });
    if (lookups.size === 0) return spelled;
    const pages = yield* callAll<"read">(host, [...lookups.values()], deadline);
    for (const [i, name] of [...lookups.keys()].entries()) {
      const page = pages[i]!;
      // The request itself reports an invalid key.
      if (isFailed(page) && page.failure.code !== "invalid") return page;
      found.set(name, !isFailed(page) && page.items.length > 0);
    }
  }
}

function spelledRequest(request: TableRequest, routes: Routes, hasIn: (table: string) => HasItem): TableRequest {
  const settings = (table: string) => settingsOf(table, (address) => routes.view.at(address));
  if (request.kind === "get") {
    const keys = request.keys.map(({ table, key }) => ({
      table,
      key: routes.has(table) ? spelledItem(key, settings(table), hasIn(table)) : key,
    }));
    return { ...request, keys };
  }
  if (writesItems(request)) {
    const writes = request.writes.map((write) =>
      routes.has(write.table) ? spelledWrite(write, settings(write.table), hasIn(write.table)) : write,
    );
    return { ...request, writes };
  }
  if (request.kind !== "query") return request;
  const index = request.index === undefined ? undefined : indexesOf(request.table, routes.view).get(request.index);
  return index === undefined || index.partition === settings(request.table).partition
    ? spelledQuery(request, hasIn(request.table))
    : request;
}
