/**
 * Finds tables and reads pages of their items. No request lists the tables or the partition keys of a cluster, so only
 * a node with a replica can show all of them. Any other node can query one partition key.
 */

import type { Store } from "../api.ts";
import { acquaintanceOf } from "../core/membership/acquaintance.ts";
import { defaultConfig } from "../core/protocol/config.ts";
import { END, SETTINGS, parseAddress, tablePrefix } from "../core/tables/address.ts";
import { type KeyPart, TABLE_NAME } from "../core/tables/table-request.ts";
import { InvalidArgumentError } from "../driver/arguments.ts";
import { knownRefusal } from "../store/tables/table-denials.ts";
import { tableError } from "../store/tables/table-errors.ts";
import { type ListPage, PAGE_ENTRIES, internalsOf } from "./inspected-store.ts";

export interface ItemEntry {
  /** The partition key and the sort key. Undefined after a query, whose reply does not name the key attributes. */
  readonly key?: readonly KeyPart[];
  /** The item as JSON. */
  readonly text: string;
  readonly version: number;
}

const NO_TABLES =
  "No member has told this node that the cluster has tables. If the first one is new, reload this page.";

const replicaOf = (store: Store) => internalsOf(store)[0].driver().tables?.rows;

export const hasReplica = (store: Store): boolean => replicaOf(store) !== undefined;

/** In a cluster without tables, even a read makes the members bootstrap their Raft group, and keep it for good. */
function mayAsk(store: Store): boolean {
  const [host] = internalsOf(store);
  const { view, tables } = host.driver();
  // Members bootstrap nothing for a guest. A light client has the table code only after a request of its application.
  if (host.guest() !== undefined || (host.parts().light === true && tables !== undefined)) return true;
  return hasReplica(store) || view?.members.some((member) => acquaintanceOf(member) === "knows-tables") === true;
}

/** Maps each known name, in order, to the table's settings as JSON if this node's replica has them. */
export function knownTables(store: Store): Map<string, string | undefined> {
  const [host, , opened] = internalsOf(store);
  const prefix = tablePrefix(SETTINGS);
  const rows = [...(replicaOf(store)?.between(prefix, prefix + END) ?? [])];
  const settings = new Map(rows.map(([address, text]) => [String(parseAddress(address).key[0]), text!]));
  const patterns = host.guest()?.rights?.allowed("read-table") ?? [];
  const names = [...settings.keys(), ...opened.keys(), ...patterns.map((pattern) => pattern.split("/")[0]!)];
  const valid = names.filter((name) => TABLE_NAME.test(name));
  return new Map(valid.sort().map((name) => [name, settings.get(name)]));
}

/** Reads all items from this node's replica, or else asks for those with one partition key. */
export async function readItems(
  store: Store,
  { table, partition, after }: { table: string; partition?: KeyPart | undefined; after?: string | undefined },
  signal: AbortSignal,
): Promise<ListPage<ItemEntry, string>> {
  const [host] = internalsOf(store);
  if (!TABLE_NAME.test(table))
    throw new InvalidArgumentError('The name of a table has 1 to 64 letters, digits, "_", "." and "-".');
  host.assertOpen();
  if (partition === undefined) return readReplica(store, table, after);
  if (!mayAsk(store)) return { entries: [], gaps: [NO_TABLES] };
  // An eventual read is served by any replica, so it needs no majority if this node has one.
  const [limit, isEventual] = [PAGE_ENTRIES, true];
  const ask = { kind: "query", table, partition, after, limit, isReverse: false, isEventual } as const;
  const guest = host.guest();
  const refusal = guest && knownRefusal(guest, ask);
  if (refusal !== undefined) throw refusal;
  const result = await host.driver().table(ask, defaultConfig.requestTimeoutMs, signal);
  if (result.outcome === "failed") throw tableError(result.failure, ask, guest);
  const { items, next } = result as Extract<typeof result, { outcome: "read" }>;
  return { entries: items.map(({ text, version }) => ({ text: text!, version })), next };
}

function readReplica(store: Store, table: string, after: string | undefined): ListPage<ItemEntry, string> {
  const rows = replicaOf(store);
  if (rows === undefined || knownTables(store).get(table) === undefined)
    return { entries: [], gaps: ["This node has no replica of this table. Enter a partition key to ask the members."] };
  const gaps =
    store.status.tables?.available === true ? [] : ["No majority is reachable, so items may be out of date."];
  const wall = internalsOf(store)[0].wall();
  const prefix = tablePrefix(table);
  const entries: ItemEntry[] = [];
  let last = after;
  for (const [address, text, version, expiresAt] of rows.between(after ?? prefix, prefix + END)) {
    if (address === after || (expiresAt > 0 && expiresAt <= wall)) continue;
    if (entries.length === PAGE_ENTRIES) return { entries, next: last, gaps };
    entries.push({ key: parseAddress(address).key, text: text!, version });
    last = address;
  }
  return { entries, gaps };
}
