/** Names the coverage points (`sometimes.ts`) that a reply reaches, once the checker has accepted it. */

import { type Reply, type Request, tablesOf } from "./table-requests.ts";
import { isTyped } from "./typed-values.ts";

export function pointsOf(ask: Request, reply: Reply): string[] {
  const points = plainPointsOf(ask, reply).filter((point) => point !== false);
  return tablesOf(ask).some(isTyped) ? points.map((point) => `typed ${point}`) : points;
}

function plainPointsOf(ask: Request, reply: Reply): (string | false)[] {
  if (reply.outcome === "tables") return ["listing checked"];
  if (ask.kind === "query" || ask.kind === "scan") {
    if (reply.outcome === "failed") return [reply.failure.code === "invalid" && "read rejected for its index"];
    const page = ask.index !== undefined ? "index page" : ask.kind === "scan" ? "scan page" : undefined;
    if (reply.outcome !== "read" || page === undefined) return [];
    return [
      `${page} checked`,
      reply.items.length === 0 && `${page} empty`,
      ask.after !== undefined && `${page} continued`,
      ask.kind === "query" && ask.isReverse && `${page} in reverse`,
      reply.report.proof === "copy" && `${page} of a copy`,
    ];
  }
  if (reply.outcome !== "written") return [];
  if (ask.kind === "drop") return [ask.index === undefined ? "drop checked" : "index dropped"];
  if (ask.kind === "batch") return [reply.failed !== undefined && "batch partly refused"];
  if (ask.kind === "write") return [ask.writes.length > 1 && reply.failed !== undefined && "transaction refused"];
  return [ask.kind === "add-index" && "index added"];
}
