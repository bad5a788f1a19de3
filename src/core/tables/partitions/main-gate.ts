/**
 * What the leader of group 0 checks once there is a catalog. This is not in the lazy chunk with `gate.ts`, so that
 * ordinary tables work on a node that cannot load that chunk.
 */

import { firstIndexOf } from "../era.ts";
import { settingsAddress } from "../item.ts";
import type { PendingEntries } from "../pending-entries.ts";
import type { Replica } from "../replica.ts";
import type { TableAsk, TableResult } from "../table-request.ts";
import { CATALOG, catalogIn, listed } from "./catalog.ts";
import { needsRouter } from "./needs-router.ts";
import { ELSEWHERE, failed } from "./tasks.ts";
import { type WritesAsk, ownWrites } from "./transaction-rows.ts";

/** Returns a result that ends the request, or undefined if group 0 may serve it. */
export function admitToMain(ask: TableAsk, { log, era }: Replica, pending: PendingEntries): TableResult | undefined {
  const latest = catalogIn(pending.view);
  const catalogs = [latest, CATALOG.in(log.rows) ?? latest];
  if (catalogs.some((catalog) => needsRouter(ask, catalog))) return ELSEWHERE;
  const isUnknownWrite = "writes" in ask && pending.indexOf(ask.operation) === undefined;
  if (isUnknownWrite && (mayPrecedeDrop(ask, latest.droppedAt, pending) || mayPrecedeRecovery(ask, era)))
    return failed({ code: "forgotten", mayTakeEffect: false, index: log.commitIndex });
  const isDropping = (ask.kind === "define" || ask.kind === "drop") && listed(latest, ask.table)?.isDropped === true;
  return isDropping ? ELSEWHERE : undefined;
}

/** Whether a group of a dropped table may have committed this write, and taken its operation id along. */
function mayPrecedeDrop(ask: WritesAsk, droppedAt: number, { view }: PendingEntries): boolean {
  const { since = Infinity } = ask;
  if (since >= droppedAt) return false;
  return ownWrites(ask).some(({ table }) => (view.at(settingsAddress(table))?.[2] ?? Infinity) > since);
}

/** Whether a recovery may have lost this group's share of the transaction, while other groups have kept theirs. */
const mayPrecedeRecovery = ({ route, since = Infinity }: WritesAsk, era: string): boolean =>
  route?.transaction !== undefined && since < firstIndexOf(era);
