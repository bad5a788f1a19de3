/** Keeps a device's receipts (`receipts.ts`) within their limits, and lets them forget what the cluster has. */

import type { Generation } from "../../core/dynamo/horizon/horizon.ts";
import type { Millis } from "../../core/dynamo/protocol/identifiers.ts";
import type { Device } from "./device.ts";
import { STEP, bytesOf } from "./receipts.ts";

export const RECEIPTS_BYTES_MAX = 16 * 2 ** 20;
/** Steps have their own budget, so that they never displace the last write of another key. */
const STEPS_BYTES_MAX = 4 * 2 ** 20;
const RECEIPTS_MS = 30 * 86_400_000;

/** The cache must have been reviewed for `floor`, so that it shows which of the writes the cluster still has. */
export async function trimReceipts({ receipts, cache }: Device, floor: Generation, wall: Millis): Promise<void> {
  const all = await receipts.read();
  const steps = await receipts.read(undefined, STEP);
  // Any of them may be the last copy of its write.
  if (receipts.isCheckDue) return;
  let bytes = 0;
  for (const receipt of all.reverse()) {
    const { key, value, since, savedAt } = receipt;
    bytes += bytesOf(receipt);
    if (bytes > RECEIPTS_BYTES_MAX || wall - savedAt > RECEIPTS_MS) receipts.replace(receipt);
    // The receipt of a delete has no value to forget, and a backup from before a purge still needs it.
    else if (since < floor && value !== null) {
      const isLive = cache.get(key).siblings.some(({ operation }) => operation === receipt.operation);
      receipts.replace(receipt, isLive ? { ...receipt, since: cache.sinceOf(key)! } : undefined);
    }
  }
  bytes = 0;
  for (const step of steps.reverse()) {
    bytes += bytesOf(step);
    // The cluster may have forgotten a step from before the floor, which then could not be sent again.
    if (bytes > STEPS_BYTES_MAX || wall - step.savedAt > RECEIPTS_MS || step.since < floor) receipts.replace(step);
  }
  receipts.note({ floor, trimmedAt: wall });
}
