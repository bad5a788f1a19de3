/** What a restore needs to know about one archived table. Plain and typed tables each implement it. */

import type { Millis } from "../../dynamo/protocol/identifiers.ts";
import type { Row } from "../rows/entry.ts";
import { Refused } from "../rows/refused.ts";
import type { RowView } from "../rows/row-view.ts";
import type { ArchivedTable, Item } from "../table-request.ts";

/** "other" means that the table has the archive's keys, but that its other settings differ. */
export type TableState = "absent" | "same" | "other";

export interface RestoredItem {
  readonly address: string;
  /** Normalized, as a write of the item would store it. */
  readonly text: string;
  /** The row's `expiresAt`. */
  readonly expiresAt: Millis;
  /** The key attributes. */
  readonly key: Item;
  /** By the settings of the table in `view`, which must exist. */
  readonly isExpired: (wall: Millis, view: RowView) => boolean;
}

/** Making one validates the archived settings. That and every method throw `Refused`. */
export interface RestoredTable {
  /** The prefix of the table's addresses. */
  readonly prefix: string;
  /** Throws if a table of this name exists with other keys. */
  stateIn(view: RowView): TableState;
  /** The rows that create the table, for the log entry at `index`. With `wall`, an archived stream is begun anew. */
  create(view: RowView, index: number, wall?: Millis): Row[];
  /** Validates an archived item. It accepts whatever any release may have stored in such a table. */
  itemOf(text: string): RestoredItem;
}

export const tableRefusal = ({ name, typed }: ArchivedTable, fault: string): Refused =>
  new Refused(`The ${typed ? "DynamoDB " : ""}table "${name}" ${fault}`);
