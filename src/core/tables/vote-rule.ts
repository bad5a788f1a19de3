/**
 * The cluster's `tableVotes` setting. It is stored as a row, because builds of protocol 3 replicate any row but drop
 * the fields that they do not know. Tables from before the setting have no such row.
 */

import { addressOf } from "./address.ts";
import type { Row } from "./entry.ts";
import type { GroupMember } from "./group-host.ts";
import type { Rows } from "./rows.ts";
import type { TableVotes } from "./table-request.ts";

/** No table of an application can have the name "#". */
const ADDRESS = addressOf("#", ["votes"]);
const RULES = ["servers", "shared"] as const;
const textOf = (votes: TableVotes): string => JSON.stringify({ votes });

export const ruleIn = (rows: Rows): TableVotes | undefined =>
  RULES.find((rule) => rows.get(ADDRESS)?.[1] === textOf(rule));

export const ruleRow = (rule: TableVotes, index: number): Row => [ADDRESS, textOf(rule), index, 0];

/** The rule of new tables for which no operator has chosen one. */
export function defaultRule(members: readonly GroupMember[]): TableVotes {
  return members.some(({ isKeeper }) => isKeeper) ? "servers" : "shared";
}
