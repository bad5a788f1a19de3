/**
 * While a table is being restored, a marker takes the place of its settings. The marker does not parse as settings,
 * so no node serves, lists or exports the incomplete table.
 */

import { SETTINGS, TYPED, parseAddress, tablePrefix } from "../rows/address.ts";
import type { Row } from "../rows/entry.ts";
import { Refused } from "../rows/refused.ts";

const START = '{"restoring":';

/** `job` is the id of the restoring server, followed by the id of the restore. */
export const restoreMarker = (job: string, steps: number): string => JSON.stringify({ restoring: job, steps });

export const isRestoreMarker = (row: Row | undefined): boolean =>
  row?.[1]?.startsWith(START) === true && row[0].startsWith(tablePrefix(SETTINGS));

export const jobIn = (marker: Row): string => (JSON.parse(marker[1]!) as { restoring: string }).restoring;

export function assertNotRestoring(row: Row | undefined): void {
  if (!isRestoreMarker(row)) return;
  const name = String(parseAddress(row![0]).key[0]).replace(TYPED, "");
  throw new Refused(`The table "${name}" is being restored. Wait for the restore, or drop the table to cancel it`);
}
