/** An item in a row. The row's text is the item in DynamoDB's JSON, with normalized values. */

import type { Row } from "../../tables/rows/entry.ts";
import { checkRowLength } from "../message-size.ts";
import type { TypedItem } from "../values/attribute-value.ts";

export const itemIn = (row: Row | undefined): TypedItem | undefined =>
  typeof row?.[1] === "string" ? (JSON.parse(row[1]) as TypedItem) : undefined;

/** Without an item, the row deletes. The row never expires by itself, because a table's time to live can be changed. */
export function rowOf(address: string, item: TypedItem | undefined, index: number): Row {
  const text = item === undefined ? null : JSON.stringify(item);
  checkRowLength(text);
  return [address, text, index, 0];
}
