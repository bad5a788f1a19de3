/** Runs work as soon as possible, but at most once per interval. */

import type { Millis } from "../../core/dynamo/protocol/identifiers.ts";
import type { Clock } from "../../host/driver/ports.ts";

/** Returns a function that schedules `work`. All calls made before `work` runs are coalesced into one run. */
export function throttle(clock: Pick<Clock, "now" | "after">, apartMs: () => Millis, work: () => void): () => void {
  let state: "idle" | "timer" | "microtask" = "idle";
  let cancelTimer = (): void => undefined;
  let ranAt: Millis = -Infinity;
  const run = (): void => {
    state = "idle";
    ranAt = clock.now();
    work();
  };
  return () => {
    if (state === "microtask") return;
    const waitMs = Math.min(apartMs(), ranAt + apartMs() - clock.now());
    if (waitMs > 0) {
      if (state === "idle") cancelTimer = clock.after(waitMs, run);
      state = "timer";
      return;
    }
    // A hidden tab's timers can be a minute late, and it still has to reply in time. So a call that finds the interval
    // over does not wait for a timer, not even for one that is already running.
    if (state === "timer") cancelTimer();
    state = "microtask";
    queueMicrotask(run);
  };
}
