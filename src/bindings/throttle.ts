/** Runs work soon, but not more often than once in a given time. */

import type { Millis } from "../core/protocol/identifiers.ts";
import type { Clock } from "../driver/ports.ts";

/** All calls of the returned function that come before `work` runs count as one. */
export function throttle(clock: Pick<Clock, "now" | "after">, apartMs: Millis, work: () => void): () => void {
  let isDue = false;
  let ranAt: Millis = -Infinity;
  const run = (): void => {
    isDue = false;
    ranAt = clock.now();
    work();
  };
  return () => {
    if (isDue) return;
    isDue = true;
    const waitMs = ranAt + apartMs - clock.now();
    // A hidden tab has slow timers, and still has to answer in time.
    if (waitMs <= 0) queueMicrotask(run);
    else clock.after(waitMs, run);
  };
}
