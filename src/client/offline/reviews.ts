/** The code that `review-schedule.ts` and a guest's outbox load on demand. */

export { CacheReview } from "./cache-review.ts";
export { LostWrites } from "./lost-writes.ts";
export { trimReceipts } from "./receipt-trimming.ts";
export { RestoreRetries } from "./restore-retries.ts";
