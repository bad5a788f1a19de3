/** The catalog: a row of group 0 that lists the partitioned tables and their groups. */

import { list, object, or, text } from "../../dynamo/protocol/shapes.ts";
import type { Row } from "../rows/entry.ts";
import { anyText, count, flag, partition } from "../group-message.ts";
import { Refused } from "../rows/refused.ts";
import type { RowView } from "../rows/row-view.ts";
import { JsonRow } from "./json-row.ts";
import { GROUPS_MAX, type Partition, type SplitReport } from "./partition-request.ts";

/** A node that returns after more retirements than this keeps the rows of its retired groups on disk. */
const RETIRED_MAX = 1_024;
const ABANDONED_MAX = 32;
/** A recovery can bring back more groups than the limits would admit. */
const LISTED_MAX = 8 * GROUPS_MAX;

/** A group that is being created. No request is routed to it. */
interface Reservation extends Pick<Partition, "group" | "parent" | "slot"> {
  readonly order: string;
}

export interface ListedTable {
  readonly name: string;
  /** Sorted by `from`. Empty until the first group exists. */
  readonly partitions: readonly Partition[];
  readonly reserved: readonly Reservation[];
  /** The table is removed once all its groups have stopped serving. */
  readonly isDropped: boolean;
}

interface Abandoned extends Pick<Reservation, "group" | "order"> {
  /** The era that has handed in its items. A copy of any other era may have further ones. */
  readonly handedIn?: string | undefined;
}

export interface Catalog {
  readonly tables: readonly ListedTable[];
  /** The groups that every node may delete. */
  readonly retired: readonly number[];
  /**
   * The latest of `retired` that were only reserved, with the report that gave each up, and the lost groups that have
   * been recovered. A restored catalog gives up splits that were in fact finished, and a recovery may start from an old
   * copy, so a copy that has served is not deleted until it has handed in its items.
   */
  readonly abandoned?: readonly Abandoned[] | undefined;
  /** The index at which a partitioned table was last dropped, and its operation ids were lost. */
  readonly droppedAt: number;
  /** The highest log index of any dropped table, above which the versions of a new table begin. */
  readonly highest: number;
}

/** Sorts after the order of every report, so that none lists the group again. */
const LAST_ORDER = "~";

export const NO_CATALOG: Catalog = { tables: [], retired: [], droppedAt: 0, highest: 0 };

const reserved = list(LISTED_MAX, object({ group: count, parent: count, slot: count, order: anyText }));
const listedTable = object({ name: text(1, 64), partitions: list(LISTED_MAX, partition), reserved, isDropped: flag });

export const CATALOG = new JsonRow<Catalog>(
  "catalog",
  object({
    tables: list(LISTED_MAX, listedTable),
    retired: list(RETIRED_MAX, count),
    abandoned: or(
      undefined,
      list(ABANDONED_MAX, object({ group: count, order: anyText, handedIn: or(undefined, anyText) })),
    ),
    droppedAt: count,
    highest: count,
  }),
);

export const catalogIn = (view: RowView): Catalog => CATALOG.of(view.at(CATALOG.address)) ?? NO_CATALOG;

export const listed = ({ tables }: Catalog, table: string): ListedTable | undefined =>
  tables.find(({ name }) => name === table);

export const groupsOf = (table: ListedTable): (Partition | Reservation)[] => [...table.partitions, ...table.reserved];

export const ownerOf = <Each extends Partition>(partitions: readonly Each[], hash: string): Each | undefined =>
  partitions.filter(({ from }) => from <= hash).at(-1);

/** A table counts as one group even before it has its first. */
export const hasRoom = ({ tables }: Catalog): boolean =>
  tables.reduce((sum, table) => sum + Math.max(1, groupsOf(table).length), 0) < GROUPS_MAX;

/** Whether a replica of the group may be deleted. One that has served in an era must first hand in its items. */
export function isRetired({ retired, abandoned = [] }: Catalog, group: number, servedIn: string | undefined): boolean {
  const entry = abandoned.find((each) => each.group === group);
  return entry === undefined ? retired.includes(group) : servedIn === undefined || servedIn === entry.handedIn;
}

/** Retires the copies that one era has of a lost group. */
export function withHandedIn(catalog: Catalog, group: number, era: string): Catalog {
  if (isRetired(catalog, group, era)) return catalog;
  // The group is left out of `retired`, because its copies of other eras may still have items to hand in.
  const { retired, abandoned = [] } = withoutRetired(catalog, [group]);
  return {
    ...catalog,
    retired,
    abandoned: [...abandoned, { group, order: LAST_ORDER, handedIn: era }].slice(-ABANDONED_MAX),
  };
}

/** Retires the groups for good, unless `order` names a report that has abandoned them. */
export function withRetired(catalog: Catalog, groups: readonly number[], order?: string): Catalog {
  const { retired, abandoned = [] } = withoutRetired(catalog, groups);
  const all = [...abandoned, ...(order === undefined ? [] : groups.map((group) => ({ group, order })))];
  const latest = all.length > 0 ? all.slice(-ABANDONED_MAX) : undefined;
  return { ...catalog, retired: [...retired, ...groups].slice(-RETIRED_MAX), abandoned: latest };
}

function withoutRetired(catalog: Catalog, groups: readonly number[]): Catalog {
  const retired = catalog.retired.filter((group) => !groups.includes(group));
  return { ...catalog, retired, abandoned: catalog.abandoned?.filter(({ group }) => !groups.includes(group)) };
}

function withTable(catalog: Catalog, table: ListedTable): Catalog {
  return { ...catalog, tables: catalog.tables.map((each) => (each.name === table.name ? table : each)) };
}

/** The row that lists a new table, or none if it is listed. */
export function addedToCatalog(name: string, index: number, view: RowView): Row[] {
  const catalog = catalogIn(view);
  if (listed(catalog, name) !== undefined) return [];
  if (!hasRoom(catalog)) throw new Refused(`The tables already have the maximum of ${GROUPS_MAX} partitions together`);
  const table = { name, partitions: [], reserved: [], isDropped: false };
  return [CATALOG.row({ ...catalog, tables: [...catalog.tables, table] }, index)];
}

/** The row that begins a drop; undefined if the table is not partitioned. */
export function droppedInCatalog(name: string, index: number, view: RowView): Row | undefined {
  const catalog = catalogIn(view);
  const table = listed(catalog, name);
  return table && CATALOG.row(withTable(catalog, { ...table, isDropped: true }), index);
}

/**
 * Publishes a group's committed splits, retires those that it has abandoned, and reserves its next one. Returns the
 * same object if nothing changes. Reports may be repeated, and may arrive out of order.
 */
export function withReport(catalog: Catalog, { table: name, parent, order, children, wanted }: SplitReport): Catalog {
  const table = listed(catalog, name);
  if (table === undefined || (parent !== 0 && table.partitions.every(({ group }) => group !== parent))) return catalog;
  const partitions = [...table.partitions];
  // A later leader than the one that abandoned a split can report it only if that one came from a restored disk.
  const staysRetired = (group: number): boolean =>
    isRetired(catalog, group, undefined) &&
    !catalog.abandoned?.some((each) => each.group === group && each.order < order);
  const isNew = (group: number): boolean => !staysRetired(group) && partitions.every((each) => each.group !== group);
  for (const child of children) {
    const owner = ownerOf(partitions, child.from);
    // After a recovery, another history may have given this range to a different group.
    if (isNew(child.group) && (owner?.group ?? 0) === parent && owner?.from !== child.from)
      partitions.splice(partitions.indexOf(owner!) + 1, 0, child);
  }
  const open = table.reserved.filter(({ group }) => isNew(group));
  const abandoned = open.filter((each) => each.parent === parent && each.order < order);
  const kept = open.filter((each) => !abandoned.includes(each));
  const retired = abandoned.map(({ group }) => group);
  const inUse = partitions.map(({ group }) => group);
  const next = withRetired(
    withoutRetired(withTable(catalog, { ...table, partitions, reserved: kept }), inUse),
    retired,
    order,
  );
  const isFree = wanted !== undefined && isNew(wanted.group) && kept.every((each) => each.parent !== parent);
  if (!isFree || partitions.length + kept.length >= wanted.max || (parent !== 0 && !hasRoom(next)))
    return partitions.length > table.partitions.length || abandoned.length > 0 ? next : catalog;
  const taken = new Set(next.tables.flatMap(groupsOf).map((each) => each.slot));
  let slot = 0;
  while (taken.has(slot)) slot++;
  return withTable(next, { ...table, partitions, reserved: [...kept, { group: wanted.group, parent, slot, order }] });
}
