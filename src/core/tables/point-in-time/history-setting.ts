/** The `history` setting of a plain or typed table, and the row that stores it. */

import { HISTORY, addressOf, tablePrefix } from "../rows/address.ts";
import type { Row } from "../rows/entry.ts";
import type { GroupHost } from "../group-host.ts";
import * as shapes from "../group-message.ts";
import { Refused } from "../rows/refused.ts";
import type { RowView } from "../rows/row-view.ts";
import type { TableSettings } from "../table-request.ts";

/** In the stored format, this setting has a row of its own beside the table's settings. */
export const historyAddress = (table: string): string => addressOf(HISTORY, [table]);

export const historyIn = (row: Row | undefined) => row && shapes.parsed(shapes.retention, row[1]);

export function historyRows(
  table: string,
  { history, partitions }: Pick<TableSettings, "history" | "partitions">,
  version: number,
  view: RowView,
): Row[] {
  if (history === undefined) return [];
  if (history !== "off" && partitions !== undefined)
    throw new Refused("A table cannot have both `history` and `partitions`");
  const [address, text] = [historyAddress(table), history === "off" ? null : JSON.stringify(history)];
  return (view.at(address)?.[1] ?? null) === text ? [] : [[address, text, version, 0]];
}

/** The members that can keep an archive, with the reachable ones first. */
export function archiveServers(host: GroupHost) {
  const servers = host.members().flatMap(({ node, isServer }) => (isServer ? [node] : []));
  return servers.sort((a, b) => Number(host.reachable(b)) - Number(host.reachable(a)));
}

/** Refuses rows that turn on a history that no member would record. */
export function assertRecordable(written: readonly Row[], host: GroupHost): void {
  const enables = written.some(([address, text]) => text !== null && address.startsWith(tablePrefix(HISTORY)));
  if (enables && archiveServers(host).length === 0)
    throw new Refused("A table's history is kept by a server, and this cluster has no server that supports it");
}
