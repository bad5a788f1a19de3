/** Inspects the groups of all members after the faults and the requests have ended. */

import type { NodeId } from "../../core/dynamo/protocol/identifiers.ts";
import { END } from "../../core/tables/rows/address.ts";
import { CATALOG, type Catalog, NO_CATALOG, isRetired } from "../../core/tables/partitions/catalog.ts";
import { DESCRIPTOR, type Descriptor, covers, partitionIn } from "../../core/tables/partitions/descriptor.ts";
import { firstIndexOf } from "../../core/tables/raft/era.ts";
import type { Replica } from "../../core/tables/raft/replica.ts";
import { TABLE_NAME } from "../../core/tables/table-request.ts";
import type { Simulator } from "../world/simulator.ts";

function groupsAt(simulator: Simulator, node: NodeId): ReadonlyMap<number, { readonly replica: Replica }> {
  return simulator.tablesOf(node)?.groups ?? new Map();
}

export function leadersIn(simulator: Simulator): Map<number, Replica> {
  const groups = simulator.running.flatMap((node) => [...groupsAt(simulator, node).values()]);
  return new Map(groups.flatMap(({ replica }) => (replica.role === "leading" ? [[replica.group, replica]] : [])));
}

export const catalogOf = ({ log }: Replica): Catalog => CATALOG.in(log.rows) ?? NO_CATALOG;

/** A node that keeps a served copy of a group that the catalog has abandoned, and that has no leader. */
export function holderOfAbandoned(simulator: Simulator): NodeId | undefined {
  const leaders = leadersIn(simulator);
  const abandoned = leaders.has(0) ? (catalogOf(leaders.get(0)!).abandoned ?? []) : [];
  return simulator.running.find((node) =>
    abandoned.some(({ group }) => {
      const rows = groupsAt(simulator, node).get(group)?.replica.log.rows;
      return !leaders.has(group) && rows !== undefined && partitionIn(rows)?.wasListed === true;
    }),
  );
}

/** The ranges that this node's copy of a group gives to new groups in entries that it does not know as committed. */
export function uncommittedSplits(simulator: Simulator, node: NodeId, group: number): Descriptor[] {
  const log = simulator.running.includes(node) ? groupsAt(simulator, node).get(group)?.replica.log : undefined;
  const before = log && partitionIn(log.rows);
  if (log === undefined || before === undefined) return [];
  const rows = log.entriesFrom(log.commitIndex + 1, Infinity).flatMap((entry) => entry.rows);
  const after = rows.flatMap((row) => (row[0] === DESCRIPTOR.address ? (DESCRIPTOR.of(row) ?? []) : []));
  return after.filter(({ to }) => to < before.to).map(({ to }) => ({ ...before, from: to }));
}

/** Describes what is unfinished, misplaced or left over; undefined if nothing is. */
export function unrestIn(simulator: Simulator): string | undefined {
  const leaders = leadersIn(simulator);
  if (!leaders.has(0)) return "group 0 has no leader";
  const catalog = catalogOf(leaders.get(0)!);
  const [first] = [
    ...wrongRanges(catalog, leaders),
    ...wrongRows(catalog, leaders),
    ...leftovers(simulator, catalog, leaders),
  ];
  return first;
}

function* wrongRanges({ tables }: Catalog, leaders: ReadonlyMap<number, Replica>): Generator<string> {
  for (const { name, partitions, reserved, isDropped } of tables) {
    if (isDropped || reserved.length > 0 || partitions[0]?.from !== "")
      yield `a split or drop of ${name} is unfinished`;
    for (const [i, { group, from }] of partitions.entries()) {
      const leader = leaders.get(group);
      const own = leader && partitionIn(leader.log.rows);
      if (leader === undefined) yield `group ${group} has no leader`;
      else if (own?.table !== name || own.from !== from || own.to !== (partitions[i + 1]?.from ?? END) || own.isSealed)
        yield `group ${group} disagrees with the catalog about its range`;
    }
  }
}

/** The ranges do not overlap, so an address that is only within its group's range is in exactly one group. */
function* wrongRows({ tables }: Catalog, leaders: ReadonlyMap<number, Replica>): Generator<string> {
  for (const [group, { log }] of leaders)
    for (const [address] of log.rows.all()) {
      const [table, range] = [address.split("\0", 1)[0]!, partitionIn(log.rows)];
      const isOwn = range === undefined ? tables.every(({ name }) => name !== table) : covers(range, address);
      if (table.startsWith("!") || (TABLE_NAME.test(table) && !isOwn))
        yield `group ${group} still has the row ${JSON.stringify(address)}`;
    }
}

function* leftovers(simulator: Simulator, catalog: Catalog, leaders: ReadonlyMap<number, Replica>): Generator<string> {
  const listed = [0, ...catalog.tables.flatMap(({ partitions }) => partitions.map(({ group }) => group))];
  const isRecovered = firstIndexOf(leaders.get(0)!.era) > 0;
  for (const node of simulator.running) {
    const [name, tables] = [simulator.nameOf(node), simulator.tablesOf(node)];
    for (const key of simulator.diskOf(node).tables.keys()) {
      const group = Number(key.split("/")[1]);
      // If only a lost history of the catalog has retired a group, a node that merely heard of it keeps one state row.
      const isHearsay = isRecovered && key.endsWith("/state") && !isRetired(catalog, group, undefined);
      if (!listed.includes(group) && !isHearsay) yield `${name} still stores ${key} of an unlisted group`;
    }
    for (const [group, { replica, wakeAt }] of tables?.groups ?? []) {
      if (wakeAt < Infinity) yield `group ${group} is not idle at ${name}`;
      if (replica.left.length > 0) yield `${name} has not handed in the left-behind items of group ${group}`;
      const { log } = leaders.get(group) ?? replica;
      const isVoter = log.config.now.some((seat) => seat.node === node);
      if (replica.log.isLogOnly && replica.host.isLogOnly !== true) yield `${name} is still a log replica of ${group}`;
      if (isVoter && !replica.log.isLogOnly && String(replica.log.rows.all()) !== String(log.rows.all()))
        yield `the rows of group ${group} at ${name} differ from the leader's`;
    }
    if ((tables?.hosted?.wakeAt ?? Infinity) < Infinity) yield `the router of ${name} is not idle`;
  }
}
