/** The rows that a request is evaluated against, excluding deleted items. */

import { END } from "./address.ts";
import type { Row } from "./entry.ts";
import type { Rows } from "./rows.ts";

export interface RowView {
  at(address: string): Row | undefined;
  /** The rows whose address begins with the prefix of a table, in no particular order. */
  within(prefix: string): Iterable<Row>;
}

const NONE: ReadonlyMap<string, Row> = new Map();

/** The committed rows, overlaid with the leader's uncommitted rows in `pending`. */
export function viewOf(committed: Pick<Rows, "get" | "between">, pending = NONE): RowView {
  return {
    at(address) {
      const row = pending.get(address) ?? committed.get(address);
      return row?.[1] === null ? undefined : row;
    },
    *within(prefix) {
      for (const row of committed.between(prefix, prefix + END)) if (!pending.has(row[0])) yield row;
      for (const row of pending.values()) if (row[1] !== null && row[0].startsWith(prefix)) yield row;
    },
  };
}
