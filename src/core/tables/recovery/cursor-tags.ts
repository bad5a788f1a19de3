/**
 * A server that is restored from a backup reuses log indexes within its era, so a position alone does not say which
 * changes its holder has seen. A **tagged** cursor also has the time at which the term of its last entry began, which
 * differs between the two histories (`raft/term-history.ts`). Kafka's consumers send a leader epoch for the same
 * reason.
 *
 * The tag follows the era's name. Applications store cursors, so one without a tag is valid too, but is not compared.
 */

import type { Log } from "../raft/log.ts";
import { isPage } from "../request-kinds.ts";
import { CURSOR_TAG, type TableRequest, type TableResult, cursorAt, tagsIn } from "../table-request.ts";

export const untagged = (cursor: string): string => cursor.replace(CURSOR_TAG, "");

/** Tags the cursors in the result of a read. */
export function withTags(request: TableRequest, log: Log, result: TableResult): TableResult {
  if (request.kind !== "changes") {
    // A router gets the position of a partition that a page has not read with an empty "get".
    const isProbe = request.kind === "get" && request.keys.length === 0;
    if (!(isPage(request) || isProbe) || result.outcome !== "read") return result;
    return { ...result, cursor: taggerOf(log)(cursorAt(result.report.era, result.report.index + 1)) };
  }
  if (result.outcome !== "changes") return result;
  const withTag = taggerOf(log);
  const [given, own] = [tagsIn(request.since ?? ""), tagsIn(withTag(untagged(request.since ?? "")))];
  if (given !== "" && own !== "" && given !== own) return { outcome: "failed", failure: { code: "changes-gone" } };
  const changes = result.changes.map((change) => ({ ...change, cursor: withTag(change.cursor) }));
  return { ...result, changes, cursor: withTag(result.cursor) };
}

/** A cursor stays without a tag if the log no longer remembers the term. */
function taggerOf({ history }: Log): (cursor: string) => string {
  return (cursor) => {
    const [, index, row] = cursor.split(":");
    const last = Number(index) - (Number(row) === 0 ? 1 : 0);
    const wall = history.starts.filter((start) => start[0] <= last).at(-1)?.[2];
    return wall === undefined ? cursor : cursor.replace(":", `..${Math.floor(wall).toString(16)}:`);
  };
}
