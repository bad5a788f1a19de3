/** Everything that the adapter needs of a collection's internal state, for which TanStack DB 0.15 has no public API. */

import type { PendingMutation, SyncConfig } from "@tanstack/db";
import { callAside } from "../../../host/driver/request-errors.ts";
import type { Fields, RowKey } from "./rows.ts";

type Collection = Parameters<SyncConfig<Fields, RowKey>["sync"]>[0]["collection"];

export function rollBackUncommitted({ _state }: Collection): void {
  for (const transaction of [..._state.transactions.values()])
    if (transaction.state === "pending") callAside(() => void transaction.rollback());
}

/** The keys of the collection's rows, without the effects of its open transactions. */
export function syncedKeys({ _state }: Collection): RowKey[] {
  return [..._state.syncedData.keys()];
}

/** The collection's mutations that are being written, oldest first. */
export function mutationsInFlight(collection: Collection): PendingMutation<Fields>[] {
  return [...collection._state.transactions.values()]
    .flatMap(({ state, mutations }) => (state === "persisting" ? (mutations as PendingMutation<Fields>[]) : []))
    .filter((mutation) => mutation.collection === collection);
}

/**
 * TanStack DB holds synced changes back while any transaction is being written, and those of a typing user overlap
 * without a gap. Its only exception is `truncate`, which would make every query process all rows for each change.
 */
export function commitAtOnce({ _state }: Collection, commit: () => unknown): void {
  _state.hasPersistingTransaction = () => false;
  try {
    commit();
  } finally {
    Reflect.deleteProperty(_state, "hasPersistingTransaction");
  }
}
