/** Tracks the replication progress of a cart change, from the result of its write and from later reads. */

import type { BucketGetResult, BucketPutResult, Store } from "../../src/client/api.ts";

/**
 * saving: the write is in flight. page: the change could not be saved anywhere. device: only this device has it. one:
 * fewer than W nodes have it. confirmed: W nodes have it, or all nodes if there are fewer. refused: it missed
 * the W that the visitor chose.
 */
export type KeptAs = "saving" | "page" | "device" | "one" | "confirmed" | "refused";

export interface Progress {
  readonly kept: KeptAs;
  /** The nodes that have the change. */
  readonly nodes: readonly string[];
  /** The error with which the store rejected the change. */
  readonly error?: unknown;
}

export const SAVING: Progress = { kept: "saving", nodes: [] };
export const ON_DEVICE: Progress = { kept: "device", nodes: [] };

export function afterPut(store: Store, { local, reached, report }: BucketPutResult): Progress {
  if (local) return ON_DEVICE;
  const isConfirmed = reached || report.answered.length >= store.status.members;
  return { kept: isConfirmed ? "confirmed" : "one", nodes: report.answered };
}

/** The progress after a read that contains the change. The store counts a write in `unspread` until W nodes have it. */
export function afterReread(store: Store, read: BucketGetResult<unknown>, before: Progress): Progress {
  if (read.local) return before;
  const { answered } = read.report;
  const isConfirmed = read.reached && (store.unspread.current === 0 || answered.length >= store.status.members);
  return { kept: isConfirmed ? "confirmed" : "one", nodes: answered };
}
