/**
 * Gives a node the code of tables, with its rows from the disk. A driver loads this file at the first call to a table,
 * at the first message about one, or at its start if the disk has such rows.
 */

import type { LightClient } from "../core/light-client.ts";
import { memberOf } from "../core/membership/membership.ts";
import type { MemberNode } from "../core/node.ts";
import { isEnough } from "../core/tables/seats.ts";
import { Tables } from "../core/tables/tables.ts";
import { decodeTableRow, encodeTableRow } from "../wire/table-row.ts";
import type { NodeDisk } from "./node-disk.ts";

const PAGE_ROWS = 4_096;

/**
 * Rejects, and leaves the node without tables, if a page of rows cannot be read: a node that took this for an empty
 * disk would forget its votes. Nothing writes such rows meanwhile.
 */
export async function startTables(node: MemberNode | LightClient, disk: NodeDisk): Promise<TablesWatch> {
  const saved = new Map<string, string | undefined>();
  for (let after: string | undefined, done = false; !done;) {
    const page = await disk.tableRows(PAGE_ROWS, after);
    for (const [key, bytes] of page.entries) saved.set((after = key), decodeTableRow(bytes));
    done = page.done;
  }
  disk.encodeTableRow = encodeTableRow;
  node.addTables(Tables, saved);
  return new TablesWatch(node);
}

/** The status of a node's tables. `api/tables.ts` explains it. */
export class TablesWatch {
  readonly #node: MemberNode | LightClient;
  #before: string | undefined;
  #sources: readonly unknown[] = [];

  constructor(node: MemberNode | LightClient) {
    this.#node = node;
  }

  get status() {
    const { tables, view: cluster } = this.#node;
    const view = tables?.group?.view;
    if (view === undefined || cluster === undefined) return undefined;
    const { era, leader, needed, reached, missing, isDoubtful: doubtful, tableVotes } = view;
    const zones = new Set([...reached, ...missing].map(({ node }) => memberOf(cluster, node)?.zone));
    const available = isEnough(view);
    return { era, leader, needed, reached, missing, available, oneZone: zones.size === 1, doubtful, tableVotes };
  }

  /** Since the last call. A follower learns of a leader or of new seats without a note. */
  hasChanged(): boolean {
    const { tables } = this.#node;
    const { era, leader, knownSeats, isDoubtful, suspended, rule } = tables?.group?.replica ?? {};
    // It is called after each step, so it first compares what the status is made of.
    const sources = [era, leader, knownSeats, isDoubtful, suspended?.size, rule, tables?.peerChanges];
    if (sources.every((source, i) => source === this.#sources[i])) return false;
    this.#sources = sources;
    const before = this.#before;
    this.#before = JSON.stringify(this.status);
    return this.#before !== before;
  }
}
