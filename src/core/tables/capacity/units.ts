/** DynamoDB's capacity units, which plain and typed tables share. */

const READ_UNIT_BYTES = 4_096;
const WRITE_UNIT_BYTES = 1_024;

/** A transaction touches each item twice, once to prepare and once to commit. */
export const TRANSACTION_FACTOR = 2;

/** Reading nothing costs as much as reading one byte. */
export const readUnits = (bytes: number, isConsistent: boolean): number =>
  Math.max(1, Math.ceil(bytes / READ_UNIT_BYTES)) / (isConsistent ? 1 : 2);

export const writeUnits = (bytes: number): number => Math.max(1, Math.ceil(bytes / WRITE_UNIT_BYTES));
