/**
 * The table requests of seeds with guests. Every written item carries a label with its own name and a unique number, so
 * checkers can recognize it in any message or stored row without knowing the format.
 */

import type { Prng } from "../../base/prng.ts";
import type { Item, ItemWrite, TableRequest } from "../../core/tables/table-request.ts";
import { type Terms, allows } from "./rights-model.ts";

/** The labels in a text, each with its item as `table/partition key`. */
export function labelsIn(text: string): { readonly label: string; readonly item: string }[] {
  return Array.from(text.matchAll(/<<(\S+) \w+>>/g), ([label, item]) => ({ label, item: item! }));
}

function keyOf(item: string): { readonly table: string; readonly key: { readonly id: string } } {
  const [table = "", id = ""] = item.split("/");
  return { table, key: { id } };
}

export function getOf(items: readonly string[], isEventual = false): TableRequest {
  return { kind: "get", keys: items.map(keyOf), isEventual };
}

/** A get of all these items, or a query or a change stream that covers the first. */
export function readOf(items: readonly string[], cursor: string | undefined, prng: Prng): TableRequest {
  const { table, key } = keyOf(items[0]!);
  const isEventual = prng.chance(0.3);
  return prng.pick<TableRequest>([
    getOf(items, isEventual),
    { kind: "query", table, partition: key.id, isReverse: false, limit: 10, isEventual },
    { kind: "changes", table, since: cursor },
  ])!;
}

export function transactionOf(items: readonly string[], operation: string, prng: Prng): TableRequest {
  const writes = items.map((item): ItemWrite => {
    const { table, key } = keyOf(item);
    const label = `<<${item} ${prng.hex(6)}>>`;
    const kind = prng.pick(["put", "put", "update", "update", "delete", "check"] as const)!;
    if (kind === "update") return { table, kind, item: key, change: { set: { label } } };
    if (kind === "check") return { table, kind, item: key, condition: "present" };
    return { table, kind, item: kind === "put" ? { ...key, label } : key };
  });
  return { kind: "write", writes, operation };
}

/** Adds the guest's person to each item under another attribute than the key, and claims that all items are checked. */
export function withDecoys(request: TableRequest, owner: string): TableRequest {
  if (request.kind === "get")
    return {
      ...request,
      keys: request.keys.map((each) => ({ ...each, key: { owner, ...each.key } })),
      guards: request.keys.map(() => null),
    };
  if (request.kind !== "write") return request;
  return {
    ...request,
    writes: request.writes.map((each) => ({ ...each, item: { owner, ...each.item } })),
    guards: request.writes.map(() => null),
  };
}

export function allowsAsk(terms: Terms, request: TableRequest): boolean {
  const nameOf = (table: string, key: Item): string => `${table}/${key["id"] as string}`;
  if (request.kind === "get")
    return request.keys.every(({ table, key }) => allows(terms, "read-table", nameOf(table, key)));
  if (request.kind === "query") return allows(terms, "read-table", `${request.table}/${request.partition}`);
  if (request.kind === "changes" || request.kind === "scan") return allows(terms, "read-table", request.table);
  return (
    (request.kind === "write" || request.kind === "batch") &&
    request.writes.every(({ table, kind, item }) =>
      allows(terms, kind === "check" ? "read-table" : "write-table", nameOf(table, item)),
    )
  );
}
