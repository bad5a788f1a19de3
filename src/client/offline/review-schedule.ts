/**
 * Starts the reviews of what a device keeps, and loads their code only then: a search for lost writes after each
 * restart of a server, a review of the cache for each floor, and the trimming of receipts.
 */

import { latestStartOf } from "../../core/dynamo/membership/server-starts.ts";
import type { Key, Millis } from "../../core/dynamo/protocol/identifiers.ts";
import { onDemand } from "../../host/driver/on-demand.ts";
import { pause } from "./kept-requests.ts";
import type { NodeHost } from "./node-host.ts";
import type { Device } from "./device.ts";
import type { LostWrites } from "./lost-writes.ts";
import type { ReportingHost } from "./stale-rows.ts";

/** The page's own first reads go first, and confirm their records. */
const START_MS: Millis = 300;
const RETRY_MS = { search: 3_000, review: 30_000 };

export const reviewCode = onDemand("reviewing the cache", () => import("./reviews.ts"));

/** Returns the function to call when the store's status may have changed. */
export function scheduleReviews(host: ReportingHost, store: NodeHost, device: Device): () => void {
  const { receipts, contact, stamps } = device;
  /** Returns a function that runs `work` while it is due. `work` rejects or returns false to be retried. */
  const job = (isDue: () => boolean, work: () => Promise<boolean>, retryMs: Millis, startMs = 0) => {
    let isRunning = false;
    const canRun = () => device.isOpen && !host.closed.aborted && isDue() && contact.canReview;
    const run = async (): Promise<void> => {
      isRunning = true;
      await pause(host, startMs, host.closed);
      while (canRun()) if (!(await work().catch(() => false))) await pause(host, retryMs, host.closed);
      isRunning = false;
    };
    return () => void (!isRunning && canRun() && run());
  };

  let lost: LostWrites | undefined;
  const lostWrites = async (): Promise<LostWrites> => {
    const code = await reviewCode();
    if (lost?.starts.latest !== latestStartOf(contact.view)) lost = new code.LostWrites(host, device);
    return lost;
  };
  const search = async (): Promise<boolean> => {
    // After a deployment, an open page may not find the code. The receipts then wait for its next visit.
    const loaded = await lostWrites().catch(() => undefined);
    receipts.canCheck = loaded !== undefined;
    receipts.searches++;
    await loaded?.run();
    receipts.searches = 0;
    device.onChecked();
    if (loaded === undefined) await pause(host, RETRY_MS.review, host.closed);
    wake();
    return true;
  };

  let reviewed = 0;
  const review = async (): Promise<boolean> => {
    const { floor } = stamps;
    const code = await reviewCode();
    if (floor > reviewed && !(await new code.CacheReview(host, store, device).run())) return false;
    if (receipts.isTrimDue || floor > (receipts.reviewed?.floor ?? Infinity))
      await code.trimReceipts(device, floor, host.wall());
    reviewed = floor;
    return true;
  };

  const isReviewDue = () => !receipts.isCheckDue && (stamps.floor > reviewed || receipts.isTrimDue);
  const jobs = [
    job(() => receipts.isCheckDue, search, RETRY_MS.search),
    job(isReviewDue, review, RETRY_MS.review, START_MS),
  ];
  const wake = (): void => jobs.forEach((start) => start());
  const check = async (key: Key): Promise<void> => void (await (await lostWrites()).check(key));
  receipts.reviewer = { wake, check: (key) => check(key).catch(() => undefined) };
  return wake;
}
