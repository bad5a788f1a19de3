/**
 * The snapshots that the leader holds while exports read them page by page. Rows are immutable, so a snapshot is an
 * array of references, and writers do not wait for it. Snapshots do not survive a change of leader; the export then
 * starts again.
 *
 * Limits: SNAPSHOTS_MAX snapshots, each until its export ends or has not asked for HOLD_MS.
 */

import type { Millis } from "../../dynamo/protocol/identifiers.ts";
import { LEFT_BEHIND, tablePrefix } from "../rows/address.ts";
import { type Row, rowWeight } from "../rows/entry.ts";
import { isBump, versionAt } from "../recovery/item-versions.ts";
import { RECEIPTS } from "../partitions/transaction-rows.ts";
import type { Rows } from "../rows/rows.ts";
import { isOfStream } from "../rows/stream-rows.ts";
import type { TableRequest, TableReport, TableResult } from "../table-request.ts";

const SNAPSHOTS_MAX = 4;
const HOLD_MS = 30_000;
/** Small enough that a slow link delivers a page before the router sends its request again. */
const EXPORT_PAGE_WEIGHT = 262_144;

export type ExportRequest = Extract<TableRequest, { kind: "export" }>;

interface Snapshot {
  readonly rows: readonly Row[];
  readonly report: TableReport;
  heldUntil: Millis;
}

export class ExportSnapshots {
  readonly #held = new Map<string, Snapshot>();

  get memory(): unknown {
    return this.#held;
  }

  wakeAt(now: Millis): Millis {
    let at = Infinity;
    for (const { heldUntil } of this.#held.values()) if (heldUntil > now) at = Math.min(at, heldUntil);
    return at;
  }

  /** Releases the snapshots of exports that have stopped asking. */
  advance(now: Millis): void {
    for (const [id, { heldUntil }] of this.#held) if (heldUntil <= now) this.#held.delete(id);
  }

  /** The caller must have confirmed that `committed` is current, as for any strong read. */
  read(
    { id, from, route, group, prefixes }: ExportRequest,
    committed: Rows,
    report: TableReport,
    now: Millis,
  ): TableResult {
    if (from === undefined) {
      this.#held.delete(id);
      return { outcome: "rows", rows: [], report };
    }
    let snapshot = this.#held.get(id);
    if (snapshot === undefined) {
      if (from > 0) return { outcome: "failed", failure: { code: "changes-gone" } };
      if (this.#held.size >= SNAPSHOTS_MAX) return { outcome: "failed", failure: { code: "overloaded" } };
      // Left-behind items, receipts, bumps and streams belong to this cluster's history, not to its tables.
      const leftBehind = tablePrefix(LEFT_BEHIND);
      const wanted = prefixes?.flatMap((prefix) => [...committed.between(prefix, `${prefix}\uffff`)]);
      const rows = (wanted ?? committed.all()).filter(
        (row) => !row[0].startsWith(leftBehind) && !row[0].startsWith(RECEIPTS) && !isBump(row) && !isOfStream(row),
      );
      snapshot = { rows, report, heldUntil: 0 };
      this.#held.set(id, snapshot);
    }
    snapshot.heldUntil = now + HOLD_MS;
    // Other groups hold back their writes until the router has this reply, so it carries no page.
    if (route !== undefined && group === undefined) return { outcome: "rows", rows: [], report: snapshot.report };
    const { rows } = snapshot;
    let end = from;
    for (let weight = 0; end < rows.length && weight < EXPORT_PAGE_WEIGHT; end++) weight += rowWeight(rows[end]!);
    const shown = rows
      .slice(from, end)
      .map(([address, text, index, at]): Row => [address, text, versionAt(committed, index), at]);
    const page = { outcome: "rows", rows: shown, report: snapshot.report } as const;
    // Do not compute `next` as `end` or undefined before the slice. After many exports of one page, the Maglev compiler
    // of Node 26 (V8 14.6) then yields undefined for a longer one too, and the export would end without its other
    // pages.
    return end < rows.length ? { ...page, next: end } : page;
  }
}
