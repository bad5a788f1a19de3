/** In a tab: looks at Tabring's journal, and has it folded between rounds. */

import { rowRange } from "../src/browser/indexeddb-storage.ts";
import { JOURNAL_LIMITS } from "../src/driver/journal.ts";
import type { Store } from "../src/index.ts";

const LOOK_MS = 250;

function resultOf<Result>(request: IDBRequest<Result>): Promise<Result> {
  return new Promise((resolve, reject) => {
    request.onsuccess = () => resolve(request.result);
    request.onerror = () => reject(request.error!);
  });
}

/** The key of the oldest or the newest row; 0 if there is none. */
export async function journalRow(which: "oldest" | "newest"): Promise<number> {
  for (const { name = "" } of await indexedDB.databases()) {
    if (!name.startsWith("tabring/")) continue;
    const database = await resultOf(indexedDB.open(name));
    try {
      if (!database.objectStoreNames.contains("journal")) continue;
      const rows = database.transaction("journal").objectStore("journal");
      // Row 0 only reserves room, and row 1 marks the index by key.
      const cursor = await resultOf(rows.openKeyCursor(rowRange(2, Infinity), which === "oldest" ? "next" : "prev"));
      return Number(cursor?.key ?? 0);
    } finally {
      database.close();
    }
  }
  throw new Error("Tabring's journal was not found, so its deferred work cannot be counted.");
}

/** Does now what the store would do half a minute later, during another system's round. No round runs meanwhile. */
export async function finishDeferredWork(store: Store): Promise<void> {
  // To find the oldest row, the browser would step over all that were removed.
  const hasRows = async (): Promise<boolean> => (await journalRow("newest")) > 0;
  if (!(await hasRows())) return;
  const { foldAboveBytes } = JOURNAL_LIMITS;
  JOURNAL_LIMITS.foldAboveBytes = 0;
  try {
    // The journal looks at its limits at each commit.
    let key = 0;
    while (store.preferenceList(`rest${key}`)[0]!.node !== store.status.node) key++;
    await store.put(`rest${key}`, new Uint8Array(1), { w: 1, policy: "last-write-wins" });
    do await new Promise((resolve) => setTimeout(resolve, LOOK_MS));
    while (store.status.hintsOwed > 0 || (await hasRows()));
  } finally {
    JOURNAL_LIMITS.foldAboveBytes = foldAboveBytes;
  }
}
