/** DynamoDB's capacity units, which plain and typed tables share. */

import type { TableReport, TableResult } from "../table-request.ts";

const READ_UNIT_BYTES = 4_096;
const WRITE_UNIT_BYTES = 1_024;

/** A transaction touches each item twice, once to prepare and once to commit. */
export const TRANSACTION_FACTOR = 2;

/** Reading nothing costs as much as reading one byte. */
export const readUnits = (bytes: number, isConsistent: boolean): number =>
  Math.max(1, Math.ceil(bytes / READ_UNIT_BYTES)) / (isConsistent ? 1 : 2);

export const writeUnits = (bytes: number): number => Math.max(1, Math.ceil(bytes / WRITE_UNIT_BYTES));

/** The report of a request that several groups have served, with the units of all its parts. */
export function withUnitsOf(report: TableReport, parts: readonly TableResult[]): TableReport {
  const units = parts.reduce((sum, part) => sum + ("report" in part ? (part.report.units ?? 0) : 0), 0);
  return units === 0 ? report : { ...report, units };
}
