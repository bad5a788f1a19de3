/**
 * A check may accept a key's last write only after the earlier ones, or a comment only before its issue was closed. So
 * in the buckets that a check judges or reads, a guest also keeps each receipt as a **step**, until it deletes the key.
 *
 * Limits: of one actor's writes to a key, the first and the last STEPS_MAX. See also `receipt-trimming.ts`.
 */

import { composed } from "../../base/spellings.ts";
import type { GuestTerms } from "../../core/extensions/access/rights.ts";
import { bucketIn } from "../../core/extensions/access/value-checks.ts";
import { counterOf } from "../../core/dynamo/replica/dvvset.ts";
import { includes } from "./outbox-row.ts";
import { type Receipt, type Receipts, STEP } from "./receipts.ts";

const STEPS_MAX = 256;

export function keepStep(receipts: Receipts, receipt: Receipt, checks: GuestTerms["checkReads"]): void {
  const { key, value, clock, actor, file } = receipt;
  const bucket = composed(bucketIn(key));
  const counter = counterOf(clock, actor);
  if (file !== undefined || !checks?.some(({ name, reads }) => name === bucket || reads.includes(bucket))) return;
  if (value !== null) return receipts.save({ ...receipt, step: counter === 1 ? 0 : 1 + (counter % STEPS_MAX) });
  // What the user has deleted must not stay on the device.
  receipts.read(key, STEP).then(
    (steps) => steps.filter((step) => includes(receipt, step)).forEach((step) => receipts.replace(step)),
    () => undefined,
  );
}
