/** The code that `review-schedule.ts` loads on demand. */

export { CacheReview } from "./cache-review.ts";
export { LostWrites } from "./lost-writes.ts";
export { trimReceipts } from "./receipt-trimming.ts";
