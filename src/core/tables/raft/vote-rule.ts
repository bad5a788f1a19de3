/**
 * The cluster's `tableVotes` setting. It is stored as a row.
 * Tables created before the setting existed have no such row.
 */

import { addressOf } from "../rows/address.ts";
import type { Row } from "../rows/entry.ts";
import type { GroupMember } from "../group-host.ts";
import type { Rows } from "../rows/rows.ts";
import type { TableVotes } from "./public-terms.ts";

/** "#" is not a valid name for an application's table, so this address cannot collide. */
export const RULE_ADDRESS = addressOf("#", ["votes"]);
const RULES = ["servers", "shared"] as const;
const textOf = (votes: TableVotes): string => JSON.stringify({ votes });
const BY_TEXT = new Map<unknown, TableVotes>(RULES.map((rule) => [textOf(rule), rule]));

/** Called several times in every step. */
export const ruleIn = (rows: Rows): TableVotes | undefined => BY_TEXT.get(rows.get(RULE_ADDRESS)?.[1]);

export const ruleRow = (rule: TableVotes, index: number): Row => [RULE_ADDRESS, textOf(rule), index, 0];

/** The setting for a new group if no operator has chosen one. */
export function defaultRule(members: readonly GroupMember[]): TableVotes {
  return members.some(({ isKeeper }) => isKeeper) ? "servers" : "shared";
}
