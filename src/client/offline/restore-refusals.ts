/** Tells which refused entries `restore-retries.ts` sends again, and which of them are steps of one write. */

import type { AccessReason } from "../../base/errors.ts";
import { type Row, includes } from "./outbox-row.ts";

/** The refusals that other returning writes, or the operator's steps after a restore, can end. */
export const PASSING: readonly AccessReason[] = ["invalid", "rights", "quota"];

/** Whether this refused entry was lost in a restore, or was waiting on the device when that met the restored server. */
export const followsRestore = ({ lost, refusal }: Row): boolean =>
  refusal !== undefined && PASSING.includes(refusal.reason) && (lost !== undefined || refusal.followsRestore === true);

/**
 * A check may need the steps of a key one by one, so they stay apart after a restore, and the last one stands for the
 * others. Returns the last entries, each with its steps and itself, oldest first.
 */
export function chainsOf(refused: Iterable<Row>): Map<Row, readonly Row[]> {
  const chains = new Map<Row, Row[]>();
  const open = new Map<string, Row[]>();
  for (const row of [...refused].sort((a, b) => b.order - a.order)) {
    const mayBeStep = followsRestore(row) && row.file === undefined;
    const last = mayBeStep ? open.get(row.key)?.find((later) => includes(later, row)) : undefined;
    if (last !== undefined) chains.get(last)!.unshift(row);
    else chains.set(row, [row]);
    if (last === undefined && mayBeStep) open.set(row.key, [...(open.get(row.key) ?? []), row]);
  }
  return chains;
}
