/** Simulates a full disk. SQLite writes from native code, so the fault is injected where its result arrives. */

import { vi } from "vitest";
import { Database } from "../database.ts";
import { WatermarkFile } from "../watermark.ts";

/** From now on, a commit succeeds only while a reserve is released. Returns the function that frees space. */
export function fillDisk(): () => void {
  const { commit } = Database.prototype as { commit: (this: Database, ...given: unknown[]) => Promise<void> };
  let hasRoom = false;
  const spies = [
    vi.spyOn(WatermarkFile.prototype, "releaseReserve").mockImplementation(async () => void (hasRoom = true)),
    vi.spyOn(WatermarkFile.prototype, "fillReserve").mockImplementation(async () => void (hasRoom = false)),
    vi.spyOn(Database.prototype, "commit").mockImplementation(function (this: Database, writes) {
      return hasRoom ? commit.call(this, writes) : Promise.reject(Object.assign(Error("injected"), { code: "ENOSPC" }));
    }),
  ];
  return () => {
    for (const spy of spies) spy.mockRestore();
  };
}
