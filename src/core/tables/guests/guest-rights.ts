/**
 * Decides whether a guest's rights cover a table request. Members enforce the decision, and the guest's store makes it
 * too, so that it can refuse a call immediately.
 *
 * Which attribute of an item is its partition key depends on the table's settings. The guest's member may have no
 * replica, or a stale one. It therefore lists the attributes whose values the guest may use as a partition key, and the
 * replica that evaluates the request checks that the real attribute is among them (`partition-guard.ts`).
 *
 * `write` includes `read`, and `orders/12` covers both the number and the string. Rights do not hide the versions,
 * cursors and reports in results, which show how many writes all tables have had and which members vote.
 */

import type { Rights } from "../../extensions/access/rights.ts";
import { guardedItems } from "./guarded-items.ts";
import { has } from "../request-kinds.ts";
import type { Item, PartitionGuard, TableAction, TableRequest, TableDenial } from "../table-request.ts";

/** Returns the denial, or the request to serve. Any guards that the guest supplied are replaced. */
export function authorize(request: TableRequest, rights: Rights): TableRequest | TableDenial {
  if (request.route !== undefined) return { why: "members-only" };
  if (has(request, "guests", "items")) {
    const guards: PartitionGuard[] = [];
    for (const { action, table, item } of guardedItems(request))
      if (rights.can(action, table)) guards.push(null);
      else if (coversPartOf(rights, action, table)) guards.push(guardOf(rights, action, table, item));
      else return { why: "rights", action, target: table };
    if (guards.length === 0) return { why: "members-only" };
    return { ...request, guards: guards.every((guard) => guard === null) ? undefined : guards };
  }
  if (has(request, "guests", "partition-key")) {
    // An index may group the items by another attribute. Only the serving replica knows whether this one does.
    const query =
      request.index === undefined ? request : { ...request, isConfined: !rights.can("read-table", request.table) };
    return ifReadable(query, rights, `${request.table}/${request.partition}`);
  }
  if (has(request, "guests", "table")) return ifReadable(request, rights, request.table);
  return { why: "members-only" };
}

/** Whether `rights` allow everything that was allowed when `authorize` returned this request. */
export function isStillAuthorized(request: TableRequest, rights: Rights): boolean {
  const again = authorize(request, rights);
  if ("why" in again || (isConfined(again) && !isConfined(request))) return false;
  return guardsOf(again).every((guard, i) => {
    const names = new Set(guard);
    return guard === null || guardsOf(request)[i]?.every((name) => names.has(name)) === true;
  });
}

const isConfined = (request: TableRequest): boolean =>
  has(request, "guests", "partition-key") && request.isConfined === true;
const guardsOf = (request: TableRequest): readonly PartitionGuard[] =>
  has(request, "guests", "items") ? (request.guards ?? []) : [];

function ifReadable(request: TableRequest, rights: Rights, target: string): TableRequest | TableDenial {
  return rights.can("read-table", target) ? request : { why: "rights", action: "read-table", target };
}

/** A guest without any right to a table must not even learn whether the table exists. */
function coversPartOf(rights: Rights, action: TableAction, table: string): boolean {
  // The table replaces the first segment, and in any other segment one scope is as good as the next.
  return rights.allowed(action, 1).some((pattern) => rights.can(action, pattern.replace(/^[^/]*/, table)));
}

function guardOf(rights: Rights, action: TableAction, table: string, item: Item): string[] {
  return Object.entries(item).flatMap(([name, value]) =>
    (typeof value === "string" || typeof value === "number") && rights.can(action, `${table}/${value}`) ? [name] : [],
  );
}
