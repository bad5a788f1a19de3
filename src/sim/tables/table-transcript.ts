/** Formats table requests and results concisely, for scenarios and for the checker's failure messages. */

import type { NodeId } from "../../core/dynamo/protocol/identifiers.ts";
import type { FoundItem, Item, Seat } from "../../core/tables/table-request.ts";
import type { Reply, Request } from "./table-requests.ts";

const VALUE_CHARACTERS_MAX = 24;

type NameOf = (node: NodeId) => string;

/** `id=hamlet by=ada` */
export function formatItem(item: Item): string {
  const texts = Object.entries(item).map(([name, value]) => {
    const text = typeof value === "string" ? value : JSON.stringify(value);
    return `${name}=${text.length > VALUE_CHARACTERS_MAX ? `(${text.length} characters)` : text}`;
  });
  return texts.join(" ");
}

export function formatFound({ text }: FoundItem): string {
  return text === undefined ? "nothing" : formatItem(JSON.parse(text) as Item);
}

/** `a:2 b c`: a has two votes. */
export function formatSeats(seats: readonly Seat[], nameOf: NameOf): string {
  return seats.map(({ node, votes }) => nameOf(node) + (votes > 1 ? `:${votes}` : "")).join(" ") || "nobody";
}

export function formatAsk(ask: Request): string {
  if (ask.kind === "write")
    return ask.writes.map(({ kind, table, item }) => `${kind} ${table} ${formatItem(item)}`).join(", ");
  if (ask.kind === "get") return `get ${ask.keys.map(({ table, key }) => `${table} ${formatItem(key)}`).join(", ")}`;
  if (ask.kind === "batch") return `batch of ${ask.writes.length} writes to ${ask.writes[0]?.table}`;
  if (!("table" in ask)) return ask.kind;
  const { kind, table, ...all } = ask;
  const isShown = ([name, value]: [string, unknown]): boolean =>
    value !== undefined && value !== false && !["operation", "since", "settings"].includes(name);
  return `${kind} ${table} ${formatItem(Object.fromEntries(Object.entries(all).filter(isShown)) as Item)}`.trimEnd();
}

/** One word: `written`, `refused`, `read`, `tables`, `changes`, `plan`, `bare`, `none`, or the code of the failure. */
export function outcomeOf(result: Reply | undefined): string {
  if (result === undefined) return "none";
  if (result.outcome === "failed") return result.failure.code;
  return result.outcome === "written" && result.failed !== undefined ? "refused" : result.outcome;
}

export function formatTableResult(result: Reply | undefined, nameOf: NameOf): string {
  const outcome = outcomeOf(result);
  if (result === undefined) return "no answer";
  if (result.outcome === "archive") return result.body ?? "running";
  if (result.outcome === "granted") return `${result.units} capacity units`;
  if (result.outcome === "changes") return `${result.changes.length} changes`;
  if (result.outcome === "tables") return `tables: ${result.tables.map(({ name }) => name).join(", ")}`;
  if (result.outcome === "rows") return `${result.rows.length} rows as of entry ${result.report.index}`;
  if (result.outcome === "plan") {
    const { isNeeded, missing, source, lastIndex, isLastLeader } = result.plan;
    const what = `from entry ${lastIndex} of ${nameOf(source)}${isLastLeader ? ", the last leader" : ""}`;
    return isNeeded ? `plan: without ${formatSeats(missing, nameOf)}, ${what}` : "plan: no recovery is needed";
  }
  if (result.outcome === "failed") {
    const { failure } = result;
    if (failure.code !== "no-majority") return outcome;
    const effect = failure.mayTakeEffect ? "; it may take effect" : "";
    return `${outcome}: needs ${failure.needed} votes, misses ${formatSeats(failure.missing, nameOf)}${effect}`;
  }
  const { by, term, index, proof, votes } = result.report;
  const items = contentOf(result);
  const voters = votes.length === 0 ? "" : ` of ${votes.map(nameOf).join(",")}`;
  return `${outcome}${items} by ${nameOf(by)} term=${term} entry=${index}, ${proof}${voters}`;
}

function contentOf(reply: Reply): string {
  if (reply.outcome === "tables") return reply.tables.map(({ name }) => ` ${name}`).join("");
  if (!("items" in reply)) return reply.outcome === "dynamodb" ? ` ${reply.body}` : "";
  const more = "next" in reply && reply.next !== undefined ? " and more" : "";
  return reply.items.map((item) => ` {${formatFound(item)}}`).join("") + more;
}
