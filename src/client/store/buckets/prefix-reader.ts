/** Reads all keys with a prefix, partition by partition. Used for members with older builds that cannot be followed. */

import { PART_TIMEOUT_MS, forEachConcurrently } from "../backup/bulk-work.ts";
import { NotReadyError } from "../../../base/errors.ts";
import { PartitionReader } from "../../../core/extensions/backup/partition-reader.ts";
import type { GatheredRecord } from "../../../core/extensions/backup/partition-read.ts";
import type { Driver } from "../../../host/driver/driver.ts";

const PARTITION_CONCURRENCY = 32;

export async function readPrefix(driver: Driver, prefix: string, signal: AbortSignal): Promise<GatheredRecord[]> {
  const found: GatheredRecord[] = [];
  const partitions = driver.view?.claims.map((_, partition) => partition) ?? [];
  await forEachConcurrently(PARTITION_CONCURRENCY, partitions, async (partition) => {
    const stores = ["hints", "records"] as const;
    const wanted = { partition, stores, prefix, moment: 0, w: undefined, timeoutMs: PART_TIMEOUT_MS };
    for await (const what of driver.gather(PartitionReader, wanted)) {
      signal.throwIfAborted();
      if (what.outcome === "failed") throw new NotReadyError("The keys could not be read. Nothing was changed.");
      if (what.outcome === "page") found.push(...what.records);
    }
  });
  return found;
}
