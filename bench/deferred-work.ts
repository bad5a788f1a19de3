/** Runs in a tab: inspects Tabring's journal, and forces a checkpoint between rounds. */

import { rowRange } from "../src/host/browser/indexeddb-storage.ts";
import { JOURNAL_LIMITS } from "../src/host/driver/journal.ts";
import type { Store } from "../src/index.ts";

const LOOK_MS = 250;

function resultOf<Result>(request: IDBRequest<Result>): Promise<Result> {
  return new Promise((resolve, reject) => {
    request.onsuccess = () => resolve(request.result);
    request.onerror = () => reject(request.error!);
  });
}

/** Returns the key of the oldest or newest journal entry, or 0 if the journal is empty. */
export async function journalRow(which: "oldest" | "newest"): Promise<number> {
  for (const { name = "" } of await indexedDB.databases()) {
    if (!name.startsWith("tabring/")) continue;
    const database = await resultOf(indexedDB.open(name));
    try {
      if (!database.objectStoreNames.contains("journal")) continue;
      const rows = database.transaction("journal").objectStore("journal");
      // Skip entry 0, which only reserves space.
      const cursor = await resultOf(rows.openKeyCursor(rowRange(1, Infinity), which === "oldest" ? "next" : "prev"));
      return Number(cursor?.key ?? 0);
    } finally {
      database.close();
    }
  }
  throw new Error("Tabring's journal was not found, so its deferred work cannot be counted.");
}

/**
 * Forces the checkpoint that would otherwise run half a minute later, during another system's round. No round may run
 * at the same time.
 */
export async function finishDeferredWork(store: Store): Promise<void> {
  // Look for the newest entry, because the browser would scan all deleted entries to find the oldest.
  const hasRows = async (): Promise<boolean> => (await journalRow("newest")) > 0;
  if (!(await hasRows())) return;
  const { foldAboveBytes } = JOURNAL_LIMITS;
  JOURNAL_LIMITS.foldAboveBytes = 0;
  try {
    // The journal checks its limits on each commit, so trigger one with a key that this node owns.
    let key = 0;
    while (store.preferenceList(`rest${key}`)[0]!.node !== store.status.node) key++;
    await store.put(`rest${key}`, new Uint8Array(1), { w: 1, policy: "last-write-wins" });
    do await new Promise((resolve) => setTimeout(resolve, LOOK_MS));
    while (store.status.hintsOwed > 0 || (await hasRows()));
  } finally {
    JOURNAL_LIMITS.foldAboveBytes = foldAboveBytes;
  }
}
