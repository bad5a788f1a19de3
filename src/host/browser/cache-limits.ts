/**
 * Sizes a node's cache from the device's memory. A cache miss costs an IndexedDB read, which takes as long as the rest
 * of the request, so a large cache pays off. However, a phone kills a tab that uses as much memory as a laptop can
 * spare.
 */

import type { Config } from "../../core/dynamo/protocol/config.ts";

/** The cache gets 1/64 of the device's memory. */
const BYTES_PER_GIB = 16 * 1_048_576;
const GIB_MIN = 1;
const GIB_MAX = 16;
/** Only Chromium reports the device's memory. */
const GIB_ASSUMED = 4;
/** Approximate memory use of a small record, including its overhead. */
const RECORD_BYTES = 1_024;

export function cacheLimits(
  { deviceMemory = GIB_ASSUMED } = navigator as { readonly deviceMemory?: number },
): Pick<Config, "cachedRecordsMax" | "cachedBytesMax"> {
  const cachedBytesMax = BYTES_PER_GIB * Math.min(GIB_MAX, Math.max(GIB_MIN, deviceMemory));
  return { cachedBytesMax, cachedRecordsMax: cachedBytesMax / RECORD_BYTES };
}
