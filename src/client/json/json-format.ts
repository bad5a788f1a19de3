/**
 * The format of `exportJson`, which `docs/boards.md` shows. It is permanent; a change needs a new FORMAT.
 *
 *     { "format", "missing"?, "buckets": { NAME: { "sealed"?, KIND: { KEY: value }, "conflicts"?, "expires"? } } }
 */

export const FORMAT = "tabring-json/1";
export const FILE_BYTES_MAX = 64 * 2 ** 20;

/** The sections of a bucket that map keys to values. A counter is its total, and a set is an array of its items. */
export const KINDS = ["values", "records", "counters", "sets"] as const;
export type ItemKind = (typeof KINDS)[number];

/** One key, as the file has it. */
export interface Item {
  readonly kind: ItemKind;
  /** Undefined if a delete hides all values. */
  readonly value: unknown;
  /** The values that lost a conflict. For a record, each is an object with the field concerned. */
  readonly hidden: readonly unknown[];
  readonly expiresAt?: number | undefined;
}
