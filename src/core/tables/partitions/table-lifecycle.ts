/** The work of the leader of group 0 for partitioned tables: it founds their first group, and completes their drops. */

import { END } from "../rows/address.ts";
import { removalRows } from "../plain/drop.ts";
import { NO_HISTORY } from "../raft/term-history.ts";
import { settingsAddress } from "../plain/item.ts";
import { bumpAt } from "../recovery/item-versions.ts";
import type { PendingEntries } from "../serving/pending-entries.ts";
import type { Replica } from "../raft/replica.ts";
import { CATALOG, type Catalog, catalogIn, groupsOf, listed, withReport, withRetired } from "./catalog.ts";
import { DESCRIPTOR } from "./descriptor.ts";
import { found, newGroupNumber, orderOf } from "./founding.ts";
import { tabsFor } from "./placement.ts";
import { Routes, catalogRows, copiedAddresses, probeOf } from "./routes.ts";
import { STAMPS, firstStamps } from "./stamps.ts";
import { type Task, type Tasks, allOrFailure, callAll } from "./tasks.ts";

const RETRY_MS = 250;

export function* manageTables(replica: Replica, pending: PendingEntries, tasks: Tasks): Task {
  const busy = new Set<string>();
  // The settings may have been lost in a recovery. The first group then waits until they are defined again.
  const isDefined = (name: string) => replica.log.rows.get(settingsAddress(name)) !== undefined;
  const due = () =>
    CATALOG.in(replica.log.rows)?.tables.find(
      ({ name, partitions, isDropped }) =>
        (isDropped || (partitions.length === 0 && isDefined(name))) && !busy.has(name),
    );
  function* attempt(name: string, work: Task): Task {
    yield* work;
    yield* committed(replica);
    yield { at: replica.host.now + RETRY_MS };
    busy.delete(name);
  }
  for (;;) {
    yield { until: () => due() !== undefined };
    const { name, isDropped } = due()!;
    busy.add(name);
    tasks.start(attempt(name, (isDropped ? completeDrop : foundFirstGroup)(replica, pending, name)));
  }
}

/** Waits until everything that the leader has appended so far is committed. */
export function* committed({ log }: Replica): Task {
  const { index } = log.last;
  yield { until: () => log.commitIndex >= index };
}

function* foundFirstGroup(replica: Replica, pending: PendingEntries, table: string): Task {
  const { log, host, era } = replica;
  const store = (catalog: Catalog) => pending.append({ rows: [CATALOG.row(catalog, log.last.index + 1)] });
  const group = newGroupNumber(replica);
  const report = { table, parent: 0, order: orderOf(replica, log.last.index), children: [] };
  const catalog = withReport(catalogIn(pending.view), { ...report, wanted: { group, max: 1 } });
  const slot = listed(catalog, table)?.reserved.find((each) => each.group === group)?.slot;
  if (slot === undefined) return;
  // The reservation is committed first, so that the next leader can retire a group that this one leaves unfinished.
  store(catalog);
  yield* committed(replica);
  const bornAt = Math.max(log.last.index, catalog.highest);
  // With version 0, the group serves nothing until it has found itself in the catalog.
  const range = { table, from: "", to: END, slot, tabs: tabsFor(slot, host), children: [] };
  const rows = [
    // With the latest bump, the versions continue above those of a dropped table of this name.
    ...[...copiedAddresses(table).map((address) => log.rows.get(address)), bumpAt(log.rows, bornAt)].filter(
      (row) => row !== undefined,
    ),
    DESCRIPTOR.row({ ...range, version: 0, count: 1, isSealed: false, era }, bornAt),
    STAMPS.row(firstStamps(log.rows.get(settingsAddress(table))![2]), bornAt),
  ];
  const pages = [{ rows, outcomes: [], entries: [] }];
  const seed = { era, founder: host.self, holders: [], base: { index: bornAt, term: 0 }, pages, history: NO_HISTORY };
  if (!(yield* found(replica, group, seed))) return;
  store(withReport(catalogIn(pending.view), { ...report, children: [{ group, from: "", parent: 0, bornAt, slot }] }));
}

/** The table is removed only when no group of it serves any more, because a router with an old catalog could write. */
function* completeDrop({ host, log }: Replica, pending: PendingEntries, name: string): Task {
  const targets = new Routes(catalogRows(pending.view)).of(name);
  const sealed = allOrFailure(yield* callAll<"read">(host, targets.map(probeOf)));
  const catalog = catalogIn(pending.view);
  const table = listed(catalog, name);
  if (!Array.isArray(sealed) || table?.partitions.length !== targets.length) return;
  const index = log.last.index + 1;
  const next = {
    ...withRetired(
      catalog,
      groupsOf(table).map(({ group }) => group),
    ),
    tables: catalog.tables.filter((each) => each !== table),
    droppedAt: index,
    highest: Math.max(catalog.highest, ...sealed.map(({ report }) => report.index)),
  };
  pending.append({ rows: [CATALOG.row(next, index), ...removalRows(name, index, pending.view)] });
}
