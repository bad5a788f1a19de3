/** Runs work as soon as possible, but at most once per interval. */

import type { Millis } from "../core/protocol/identifiers.ts";
import type { Clock } from "../driver/ports.ts";

/** Returns a function that schedules `work`. All calls made before `work` runs are coalesced into one run. */
export function throttle(clock: Pick<Clock, "now" | "after">, apartMs: () => Millis, work: () => void): () => void {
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
    const waitMs = ranAt + apartMs() - clock.now();
    // Avoid a timer when possible: timers are throttled in a hidden tab, which still has to reply in time.
    if (waitMs <= 0) queueMicrotask(run);
    else clock.after(waitMs, run);
  };
}
