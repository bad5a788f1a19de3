/** The read of one item by its key, which GetItem, BatchGetItem and TransactGetItems share. */

import type { Rows } from "../../tables/rows/rows.ts";
import { project } from "../expressions/project.ts";
import type { Projection } from "../expressions/syntax-tree.ts";
import type { TypedItem } from "../values/attribute-value.ts";
import { itemBytes } from "../values/size.ts";
import { itemIn } from "./stored-item.ts";

export interface ItemRead {
  /** The attributes to return. An item that has none of them is still returned, as an empty one. */
  readonly item: TypedItem | undefined;
  /** The size of the whole item, whatever the projection. */
  bytes(): number;
}

export function readItem(rows: Rows, address: string, projection: Projection | undefined): ItemRead {
  const whole = itemIn(rows.get(address));
  return {
    item: whole === undefined || projection === undefined ? whole : project(projection, whole),
    bytes: () => itemBytes(whole ?? {}),
  };
}
