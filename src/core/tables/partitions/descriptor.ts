/** The descriptor: the row in which the group of a partition records what it serves. */

import { MEMBERS_MAX, type NodeId } from "../../dynamo/protocol/identifiers.ts";
import { type Shape, list, node, object, or } from "../../dynamo/protocol/shapes.ts";
import { END, hashIn, tablePrefix } from "../rows/address.ts";
import type { Row } from "../rows/entry.ts";
import { anyText, count, era, flag, partition } from "../group-message.ts";
import type { Rows } from "../rows/rows.ts";
import type { TableRequest } from "../table-request.ts";
import { JsonRow } from "./json-row.ts";
import { GROUPS_MAX, type Partition } from "./partition-request.ts";

export interface Descriptor {
  readonly table: string;
  /** The range of partition key hashes, without `to`. */
  readonly from: string;
  readonly to: string;
  readonly slot: number;
  /** The tabs that should hold the group while they stay; see `placement.ts`. */
  readonly tabs: readonly NodeId[];
  readonly children: readonly Partition[];
  /** The hash of the table's settings, and its number of partitions, as last copied from the catalog. */
  readonly version: number;
  readonly count: number;
  /** The table is being dropped, or the catalog has lost this group. */
  readonly isSealed: boolean;
  /** The group has found itself among the catalog's partitions, so it may have the only copy of its items. */
  readonly wasListed?: boolean | undefined;
  /** The era in which the range was last compared with the catalog. A recovery may have undone a split. */
  readonly era: string;
}

export const descriptorShape: Shape<Descriptor> = object({
  table: anyText,
  from: anyText,
  to: anyText,
  slot: count,
  tabs: list(MEMBERS_MAX, node),
  children: list(GROUPS_MAX, partition),
  version: count,
  count,
  isSealed: flag,
  wasListed: or(undefined, flag),
  era,
});

export const DESCRIPTOR = new JsonRow("partition", descriptorShape);

/** Undefined in group 0. */
export const partitionIn = (rows: Rows): Descriptor | undefined => DESCRIPTOR.in(rows);

export function covers({ table, from, to }: Pick<Descriptor, "table" | "from" | "to">, address: string): boolean {
  return address.startsWith(tablePrefix(table)) && hashIn(address) >= from && hashIn(address) < to;
}

/** The table's items from this hash on. */
export const itemsFrom = (rows: Rows, table: string, hash: string): Generator<Row> =>
  rows.between(tablePrefix(table) + hash, tablePrefix(table) + END);

/** Whether the router that sent this request agrees with the group about its range and its table's settings. */
export function isRoutedTo(descriptor: Descriptor, { route }: TableRequest, currentEra: string): boolean {
  return route?.to === descriptor.to && route.version === descriptor.version && descriptor.era === currentEra;
}
