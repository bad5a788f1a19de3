/** The protocol version that a node must support to serve a request as its caller intends. */

import { mayBePath } from "./attribute-path.ts";
import type { ItemWrite, TableAsk } from "./table-request.ts";

/**
 * Returns 4 for a request that a leader of protocol 3 would silently misread. Such a leader drops declared key types,
 * treats a path as the name of a single attribute, adds in binary floating point, and ignores a guest's guards.
 */
export function protocolOf(ask: TableAsk): 3 | 4 {
  if (ask.kind === "set-votes" || ask.kind === "dynamodb-read" || ask.kind === "dynamodb-write") return 4;
  if ("guards" in ask && ask.guards !== undefined) return 4;
  if (ask.kind === "define") return (ask.settings.partitionType ?? ask.settings.sortType) === undefined ? 3 : 4;
  return ask.kind === "write" && ask.writes.some((write) => hasPath(write) || hasInexactAmount(write)) ? 4 : 3;
}

export function hasPath({ condition, change: { set = {}, add = {}, remove = [] } = {} }: ItemWrite): boolean {
  const tested = typeof condition === "object" ? condition.map(({ attribute }) => attribute) : [];
  return [...tested, ...Object.keys(set), ...Object.keys(add), ...remove].some(mayBePath);
}

function hasInexactAmount({ change }: ItemWrite): boolean {
  return !Object.values(change?.add ?? {}).every(Number.isSafeInteger);
}
