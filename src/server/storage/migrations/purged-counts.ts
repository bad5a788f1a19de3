/**
 * Release 0.6.0 kept a reaction's purged deletes in memory, and stored only their number, in `reaction/purged/NAME`.
 * Each such row is reported and then deleted, so an interruption can only repeat the report.
 */

import type { Storage } from "../../../host/driver/ports.ts";
import { pagesOf } from "../database.ts";

const PREFIX = "reaction/purged/";

export async function reportPurgedCounts(disk: Storage, report: (name: string, count: number) => void): Promise<void> {
  for await (const page of pagesOf(disk, "meta", PREFIX, "reaction/purged0"))
    for (const [key, count] of page) {
      report(key.slice(PREFIX.length), Number(Buffer.from(count).toString()));
      await disk.commit([{ store: "meta", key, value: null }], "relaxed");
    }
}
