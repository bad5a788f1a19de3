/** The protocol version that a node must support to serve a request as its caller intends. */

import { mayBePath } from "../plain/attribute-path.ts";
import type { ItemWrite, TableAsk } from "../table-request.ts";

const NEW_KINDS: readonly TableAsk["kind"][] = [
  "catalog",
  "partition",
  "batch",
  "draw",
  "drop",
  "scan",
  "tables",
  "set-votes",
  "dynamodb-read",
  "dynamodb-write",
  "export",
  "restore-tables",
  "restore-items",
  "stage",
  "archive",
];

/**
 * Returns 4 for a request that a node of protocol 3 would drop or silently misread. Such a node ignores declared key
 * types, indexes, capacity and a guest's guards, treats a path as the name of a single attribute, and adds in binary
 * floating point.
 */
export function protocolOf(ask: TableAsk): 3 | 4 {
  if (NEW_KINDS.includes(ask.kind) || ("index" in ask && ask.index !== undefined)) return 4;
  if (ask.kind === "recover") return ask.plan.groups === undefined ? 3 : 4;
  if (ask.route !== undefined || (ask.kind === "define" && ask.settings.partitions !== undefined)) return 4;
  if ("guards" in ask && ask.guards !== undefined) return 4;
  if (ask.kind === "define" && ask.settings.capacity !== undefined) return 4;
  if (ask.kind === "define" && ask.settings.history !== undefined) return 4;
  if (ask.kind === "hand-in") return ask.items.some(({ typed }) => typed) ? 4 : 3;
  if (ask.kind === "define") {
    const { partitionType, sortType, indexes = {} } = ask.settings;
    return (partitionType ?? sortType ?? Object.keys(indexes)[0]) === undefined ? 3 : 4;
  }
  return ask.kind === "write" && ask.writes.some((write) => hasPath(write) || hasInexactAmount(write)) ? 4 : 3;
}

export function hasPath({ condition, change: { set = {}, add = {}, remove = [] } = {} }: ItemWrite): boolean {
  const tested = typeof condition === "object" ? condition.map(({ attribute }) => attribute) : [];
  return [...tested, ...Object.keys(set), ...Object.keys(add), ...remove].some(mayBePath);
}

function hasInexactAmount({ change }: ItemWrite): boolean {
  return !Object.values(change?.add ?? {}).every(Number.isSafeInteger);
}
