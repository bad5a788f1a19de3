/** The protocol version that a node must support to serve a request as its caller intends. */

import { mayBePath } from "../plain/attribute-path.ts";
import type { ItemWrite, TableRequest } from "../table-request.ts";

const NEW_KINDS: readonly TableRequest["kind"][] = [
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
export function protocolOf(request: TableRequest): 3 | 4 {
  if (NEW_KINDS.includes(request.kind) || ("index" in request && request.index !== undefined)) return 4;
  if (request.kind === "recover") return request.plan.groups === undefined ? 3 : 4;
  if (request.route !== undefined || (request.kind === "define" && request.settings.partitions !== undefined)) return 4;
  if ("guards" in request && request.guards !== undefined) return 4;
  if (request.kind === "define" && request.settings.capacity !== undefined) return 4;
  if (request.kind === "define" && request.settings.history !== undefined) return 4;
  if (request.kind === "hand-in") return request.items.some(({ typed }) => typed) ? 4 : 3;
  if (request.kind === "define") {
    const { partitionType, sortType, indexes = {} } = request.settings;
    return (partitionType ?? sortType ?? Object.keys(indexes)[0]) === undefined ? 3 : 4;
  }
  return request.kind === "write" && request.writes.some((write) => hasPath(write) || hasInexactAmount(write)) ? 4 : 3;
}

export function hasPath({ condition, change: { set = {}, add = {}, remove = [] } = {} }: ItemWrite): boolean {
  const tested = typeof condition === "object" ? condition.map(({ attribute }) => attribute) : [];
  return [...tested, ...Object.keys(set), ...Object.keys(add), ...remove].some(mayBePath);
}

function hasInexactAmount({ change }: ItemWrite): boolean {
  return !Object.values(change?.add ?? {}).every(Number.isSafeInteger);
}
