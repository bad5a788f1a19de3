/** Starts a review of the cache (`cache-review.ts`) once for each floor, and loads its code only then. */

import type { Millis } from "../core/protocol/identifiers.ts";
import { onDemand } from "../driver/on-demand.ts";
import { pause } from "./kept-requests.ts";
import type { RequestHost } from "./request-host.ts";
import type { NodeHost } from "./node-host.ts";
import type { Device } from "./device.ts";

/** The page's own first reads go first, and confirm their records. */
const START_MS: Millis = 300;
const RETRY_MS: Millis = 30_000;

const reviewCode = onDemand("reviewing the cache", () => import("./cache-review.ts"));

/** Returns the function to call when the store's status may have changed. */
export function scheduleReviews(host: RequestHost, store: NodeHost, device: Device): () => void {
  let [reviewed, isRunning] = [0, false];
  const isDue = () => device.isOpen && device.stamps.floor > reviewed && device.contact.reachesRing;
  const review = async (): Promise<boolean> => new (await reviewCode()).CacheReview(host, store, device).run();
  const run = async (): Promise<void> => {
    isRunning = true;
    await pause(host, START_MS, host.closed);
    while (isDue()) {
      const { floor } = device.stamps;
      if (await review().catch(() => false)) reviewed = floor;
      else await pause(host, RETRY_MS, host.closed);
    }
    isRunning = false;
  };
  return () => void (!isRunning && isDue() && run());
}
