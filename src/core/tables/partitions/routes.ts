/** A node's copy of the catalog, together with the settings of the partitioned tables. */

import { hash52 } from "../../../base/hash52.ts";
import { END, addressOf, hashIn } from "../rows/address.ts";
import { capacityAddress } from "../capacity/capacity-setting.ts";
import { sideAddresses } from "../plain/drop.ts";
import type { Row } from "../rows/entry.ts";
import { keyOf, settingsAddress, settingsOf } from "../plain/item.ts";
import { Refused } from "../rows/refused.ts";
import type { RowView } from "../rows/row-view.ts";
import type { Item, TableRequest } from "../table-request.ts";
import { RULE_ADDRESS } from "../raft/vote-rule.ts";
import { CATALOG, type Catalog, catalogIn, ownerOf } from "./catalog.ts";
import type { Partition, Route } from "./partition-request.ts";
import type { Request } from "./tasks.ts";

export interface Target extends Partition {
  readonly route: { readonly to: string; readonly version: number };
}

/** Group 0, which holds every table that is not partitioned. */
export const MAIN: Target = { group: 0, from: "", parent: 0, bornAt: 0, slot: 0, route: { to: END, version: 0 } };

/** The rows of group 0 that each group of this table has a copy of. */
export const copiedAddresses = (table: string): string[] => [
  settingsAddress(table),
  ...sideAddresses(table),
  capacityAddress(table),
  RULE_ADDRESS,
];

/** The reply to the request "catalog". */
export function catalogRows(view: RowView): Row[] {
  const addresses = [CATALOG.address, ...catalogIn(view).tables.flatMap(({ name }) => copiedAddresses(name))];
  return [...new Set(addresses)].flatMap((address) => [view.at(address)].filter((row) => row !== undefined));
}

/** Changes whenever one of those rows does. Undefined if there is no catalog. */
export function catalogVersion(view: RowView): number | undefined {
  if (view.at(CATALOG.address) === undefined) return undefined;
  return hash52(
    catalogRows(view)
      .map(([, , version]) => version)
      .join(),
  );
}

type Metering = Pick<Route<never>, "admitted" | "isFree">;

export const routed = ({ group, route }: Target, request: TableRequest, metering?: Metering): Request => [
  group,
  { ...request, route: { ...route, ...metering } },
];

/** Succeeds once the group agrees with the route, which it otherwise compares with the catalog. */
export const probeOf = (target: Target): Request => routed(target, { kind: "get", keys: [], isEventual: false });

/** Undefined if the table or the key is invalid. Evaluating the request then reports the mistake. */
export function addressIn(view: RowView, table: string, item: Item): string | undefined {
  try {
    const settings = settingsOf(table, (address) => view.at(address));
    return addressOf(table, keyOf(settings, item));
  } catch (error) {
    if (error instanceof Refused) return undefined;
    throw error;
  }
}

export class Routes {
  readonly catalog: Catalog;
  readonly view: RowView;
  /** Equal for equal contents. */
  readonly digest: number;
  /** In locking order: by the table's name, then by range. */
  readonly all: readonly Target[];
  readonly #targets = new Map<string, readonly Target[]>();

  constructor(rows: readonly Row[]) {
    const byAddress = new Map(rows.map((row) => [row[0], row]));
    this.view = {
      at: (address) => byAddress.get(address),
      within: (prefix) => rows.filter(([address]) => address.startsWith(prefix)),
    };
    this.catalog = catalogIn(this.view);
    this.digest = hash52(JSON.stringify(rows));
    for (const { name, partitions, isDropped } of this.catalog.tables) {
      const version = hash52(
        JSON.stringify([isDropped, copiedAddresses(name).map((each) => byAddress.get(each)?.[1])]),
      );
      const targets = partitions.map((each, i) => ({
        ...each,
        route: { to: partitions[i + 1]?.from ?? END, version },
      }));
      this.#targets.set(name, targets);
    }
    this.all = [...this.#targets.keys()].sort().flatMap((name) => this.of(name));
  }

  has(table: string): boolean {
    return this.#targets.has(table);
  }

  of(table: string): readonly Target[] {
    return this.#targets.get(table) ?? [MAIN];
  }

  /** The table must have its first partition. An invalid key goes to that partition, which rejects it. */
  owner(table: string, item: Item): Target {
    if (!this.has(table)) return MAIN;
    return ownerOf(this.of(table), hashIn(addressIn(this.view, table, item) ?? ""))!;
  }

  /** The groups that own these items, in locking order, each with the positions of its items. */
  divide(items: readonly { readonly table: string; readonly item: Item }[]): [Target, number[]][] {
    const owners = items.map(({ table, item }) => this.owner(table, item));
    return [...this.all, MAIN]
      .filter((target) => owners.includes(target))
      .map((target) => [target, [...owners.keys()].filter((position) => owners[position] === target)]);
  }
}
