/**
 * Deletes the receipts of deleted expenses. Pages leave that to the server, because an edit on a device that is offline
 * can still bring the expense back, and it then needs its receipt.
 */

import type { Store } from "tabring";
import { files } from "tabring/files";
import { EXPENSES } from "../shared/data.ts";

const KEPT_MS = 30 * 86_400_000;
const EVERY_MS = 6 * 3_600_000;

export async function deleteOldReceipts(store: Store, now = Date.now()): Promise<void> {
  const [expenses, receipts] = [store.bucket("expenses", EXPENSES), files(store, "receipts")];
  for (const receipt of await receipts.list()) {
    const { value, siblings, reached } = await expenses.get(receipt.name);
    const changedAt = Math.max(receipt.at, ...siblings.map(({ at }) => at));
    if (reached && value === undefined && changedAt + KEPT_MS < now) await receipts.delete(receipt.name);
  }
}

export function keepDeletingOldReceipts(store: Store): void {
  const timer = setInterval(() => {
    if (store.status.state === "closed") clearInterval(timer);
    else deleteOldReceipts(store).catch(console.warn);
  }, EVERY_MS).unref();
}
