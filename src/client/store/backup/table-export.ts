/**
 * Reads all tables as of one moment, for an export. The leader holds a snapshot while its pages are read
 * (`core/tables/serving/export-snapshots.ts`).
 *
 * Limits: all items are in memory at once, as on any replica.
 */

import { toHex } from "../../../base/bytes.ts";
import type { Millis } from "../../../core/dynamo/protocol/identifiers.ts";
import { TYPED, tablePrefix, typeIn } from "../../../core/tables/rows/address.ts";
import type { Row } from "../../../core/tables/rows/entry.ts";
import { settingsAddress } from "../../../core/tables/plain/item.ts";
import { viewOf } from "../../../core/tables/rows/row-view.ts";
import { Rows } from "../../../core/tables/rows/rows.ts";
import { listTables } from "../../../core/tables/plain/table-list.ts";
import {
  TABLE_NAME,
  type TableFailure,
  type TableReport,
  type TableSettings,
} from "../../../core/tables/table-request.ts";
import type { TableContents } from "../../../host/wire/archive.ts";
import type { StoreHost } from "../parts.ts";
import { diskFault, voteMessage } from "../tables/table-errors.ts";
import { type Outcome, TableSender } from "../tables/table-sender.ts";
import { type TablesGap, hasHeardOfTables } from "./table-signs.ts";

/** A change of leader takes about three seconds, so a shorter limit would give up on healthy tables. */
const PAGE_TIMEOUT_MS_MIN = 5_000;
/** How often the export starts again because the snapshot's leader has changed. */
const SNAPSHOTS_MAX = 5;
const RELEASE_MS = 1_000;
/** The leader releases a snapshot after 30 seconds without a request, and a page can take longer on a slow line. */
const RENEW_MS = 10_000;

/** Undefined if the cluster has no Raft group. `timeoutMs` limits the silence for each page. */
export async function readTables(
  host: StoreHost,
  timeoutMs: Millis,
  signal: AbortSignal | undefined,
): Promise<TableContents[] | TablesGap | undefined> {
  const read = await readRows(host, timeoutMs, signal);
  return Array.isArray(read) ? tablesIn(read) : read;
}

/** Like `readTables`. With `prefixes`, the leader may omit the rows whose addresses have none of them. */
export async function readRows(
  host: StoreHost,
  timeoutMs: Millis,
  signal: AbortSignal | undefined,
  prefixes?: readonly string[],
): Promise<Row[] | TablesGap | undefined> {
  const sender = new TableSender(host);
  const limits = { timeoutMs: Math.max(timeoutMs, PAGE_TIMEOUT_MS_MIN), signal };
  for (let attempt = 1; ; attempt++) {
    const read = await readSnapshot(host, sender, limits, {
      id: toHex(host.parts().random(16)),
      ...(prefixes && { prefixes }),
    });
    if (Array.isArray(read)) return read;
    if (read.code === "no-table" && !hasHeardOfTables(host)) return undefined;
    if (read.code !== "changes-gone" || attempt === SNAPSHOTS_MAX) return gapOf(read);
  }
}

interface Limits {
  readonly timeoutMs: Millis;
  readonly signal: AbortSignal | undefined;
}

interface SnapshotName {
  readonly id: string;
  readonly group?: number;
  readonly prefixes?: readonly string[];
}

/** `moment` is given if the snapshot has been taken already. */
async function readSnapshot(
  host: StoreHost,
  sender: TableSender,
  limits: Limits,
  name: SnapshotName,
  moment?: string,
): Promise<Row[] | TableFailure> {
  const pages: (readonly Row[])[] = [];
  const { clock } = host.parts();
  const renew = (): void => {
    // No rows follow this position, so the reply is small.
    sender.send({ kind: "export", ...name, from: 2 ** 31 }, undefined, sender.endOf({})).catch(() => {});
    stopRenewing = clock.after(RENEW_MS, renew);
  };
  let stopRenewing = clock.after(RENEW_MS, renew);
  try {
    for (let from: number | undefined = 0; from !== undefined;) {
      const page = await readPage(host, sender, name, from, limits);
      if ("code" in page) return page;
      // Each group's snapshot is renewed under its own name.
      if (page.snapshots !== undefined) stopRenewing();
      if (page.snapshots !== undefined) return await readGroups(host, sender, limits, page.snapshots);
      // A delayed copy of the first request can make another leader take a later snapshot under the same id.
      if ((moment ??= momentOf(page.report)) !== momentOf(page.report)) return { code: "changes-gone" };
      pages.push(page.rows);
      from = page.next;
    }
    return pages.flat();
  } finally {
    stopRenewing();
    // If this fails, the leader releases the snapshot a little later by itself.
    if (moment !== undefined)
      await sender
        .send({ kind: "export", ...name }, undefined, sender.endOf({ timeoutMs: RELEASE_MS }))
        .catch(() => {});
  }
}

/** Reads the snapshots of partitioned tables in parallel, because a leader releases one that nobody reads. */
async function readGroups(
  host: StoreHost,
  sender: TableSender,
  limits: Limits,
  { id, reports }: NonNullable<Outcome<"rows">["snapshots"]>,
) {
  const reads = reports.map((report) =>
    readSnapshot(host, sender, limits, { id, group: report.group ?? 0 }, momentOf(report)),
  );
  const parts: Row[][] = [];
  for (const [i, rows] of (await Promise.all(reads)).entries()) {
    if (!Array.isArray(rows)) return rows;
    // The settings are taken from group 0, because a partition's copy of them may be behind.
    parts.push(
      reports[i]!.group === undefined ? rows : rows.filter(([address]) => TABLE_NAME.test(address.split("\0", 1)[0]!)),
    );
  }
  return parts.flat();
}

const momentOf = ({ by, era, term, index }: TableReport): string => [by, era, term, index].join();

/** Waits for missing voters until the time limit, as the export of a partition waits for missing members. */
async function readPage(host: StoreHost, sender: TableSender, name: SnapshotName, from: number, limits: Limits) {
  const end = sender.endOf({}, limits.timeoutMs);
  let failure: TableFailure | undefined;
  do {
    const result = await sender.send({ kind: "export", ...name, from }, limits.signal, end);
    if (result.outcome !== "failed") return result as Outcome<"rows">;
    const { code } = result.failure;
    // The last attempt has the least time to find out which voters are missing.
    const saysWhy = code !== "no-majority" || result.failure.missing.length > 0 || result.failure.failedDisk;
    if (failure?.code !== "no-majority" || saysWhy) failure = result.failure;
    // The member that knew of no tables may be the last to hear of them.
    if (code === "changes-gone" || (code === "no-table" && !hasHeardOfTables(host))) break;
    await sender.pause();
  } while (end.leftMs > 0);
  return failure;
}

function gapOf(failure: TableFailure): TablesGap {
  if (failure.code === "no-majority" && failure.failedDisk !== undefined && failure.missing.length === 0) {
    const { happened, advice } = diskFault(failure.failedDisk);
    return { why: `${happened} ${advice}.`, unread: [failure.failedDisk.node], areKnown: failure.hasTables };
  }
  if (failure.code === "no-majority")
    return { why: voteMessage(failure), unread: failure.missing.map(({ node }) => node), areKnown: failure.hasTables };
  const reasons: Partial<Record<TableFailure["code"], string>> = {
    "changes-gone": "Their leader changed again and again.",
    overloaded: "Their leader is overloaded, or busy with other exports.",
  };
  const why = reasons[failure.code];
  return { why: why ?? "No node that can serve them was reached.", unread: [], areKnown: why !== undefined };
}

function tablesIn(rows: readonly Row[]): TableContents[] {
  const view = viewOf(new Rows(0, [{ rows, outcomes: [], entries: [] }]));
  return listTables(view).map(({ name, typed, settings }) => {
    const stored = typed ? TYPED + name : name;
    const own = [...view.within(tablePrefix(stored))];
    const text = typed ? view.at(settingsAddress(stored))![1]! : JSON.stringify(upheld(settings!, own));
    return { name, typed, settings: text, items: own.map(([, item]) => item!) };
  });
}

/** Omits a declared key type that items violate. Stored tables may have such items. */
function upheld(settings: TableSettings, rows: readonly Row[]): TableSettings {
  const [partitionType, sortType] = [settings.partitionType, settings.sortType].map((type, place) =>
    type === "mixed" || rows.every(([address]) => typeIn(address, place) === type) ? type : undefined,
  );
  return { ...settings, partitionType, sortType };
}
