/**
 * A server that is restored from a backup reuses log indexes within its era, so a position alone does not say which
 * changes its holder has seen. A **tagged** cursor also has the time at which the term of its last entry began, which
 * differs between the two histories (`raft/term-history.ts`). Kafka's consumers send a leader epoch for the same
 * reason.
 *
 * Tagged cursors travel in fields of their own, which older builds drop, and a feed gets them only if it has asked with
 * one. An application can still pass one to an older tab. So a tag looks like the end of the era's name: an older
 * router passes it on, and an older leader replies that the changes are gone, after which callers read again.
 */

import type { Log } from "../raft/log.ts";
import { isPage } from "../request-kinds.ts";
import { CURSOR_TAG, type TableRequest, type TableResult, cursorAt, tagsIn } from "../table-request.ts";

export const untagged = (cursor: string): string => cursor.replace(CURSOR_TAG, "");

/** The fields with which a request for changes continues from this cursor, or starts now. */
export const continuing = (cursor: string | undefined) => ({ since: cursor && untagged(cursor), tagged: cursor ?? "" });

/** Tags the cursors in the result of a read. */
export function withTags(request: TableRequest, log: Log, result: TableResult): TableResult {
  if (request.kind !== "changes") {
    // A router gets the position of a partition that a page has not read with an empty "get".
    const isProbe = request.kind === "get" && request.keys.length === 0;
    if (!(isPage(request) || isProbe) || result.outcome !== "read") return result;
    return { ...result, tagged: taggerOf(log)(cursorAt(result.report.era, result.report.index + 1)) };
  }
  if (result.outcome !== "changes") return result;
  const withTag = taggerOf(log);
  const [given, own] = [tagsIn(request.tagged ?? request.since ?? ""), tagsIn(withTag(untagged(request.since ?? "")))];
  if (given !== "" && own !== "" && given !== own) return { outcome: "failed", failure: { code: "changes-gone" } };
  if (request.tagged === undefined) return result;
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
