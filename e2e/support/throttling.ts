/** Measures how often the timers of a tab fire, so that a test can prove that the browser throttles them. */

import { expect } from "@playwright/test";
import type { DrivenPage } from "./driven-page.ts";
import { waitUntil } from "./tabs.ts";

/** What a timer of 50 ms has done since the tab was last loaded, hidden or shown. */
interface Timers {
  readonly visibility: DocumentVisibilityState;
  readonly seconds: number;
  readonly ticks: number;
  readonly longestGapSeconds: number;
}

declare global {
  interface Window {
    timers(): Timers;
  }
}

/** Chromium wakes a hidden tab once a second. After a while it does so once a minute, unless a data channel is open. */
export type Throttling = "once a second" | "once a minute";

/** The timer would fire 20 times a second. Even on a busy machine, a visible tab stays above this bound. */
const TICKS_PER_SECOND_BOUND = 2;
const MINUTE_GAP_SECONDS_MIN = 45;

/** A script that defines `window.timers`. */
export const COUNT_TIMERS = `(${String(() => {
  let [since, last, ticks, longestGap] = [performance.now(), performance.now(), 0, 0];
  document.addEventListener("visibilitychange", () => {
    since = last = performance.now();
    ticks = longestGap = 0;
  });
  setInterval(() => {
    ticks++;
    longestGap = Math.max(longestGap, performance.now() - last);
    last = performance.now();
  }, 50);
  window.timers = () => ({
    visibility: document.visibilityState,
    seconds: Math.floor((performance.now() - since) / 1_000),
    ticks,
    longestGapSeconds: Math.floor(Math.max(longestGap, performance.now() - last) / 1_000),
  });
})})()`;

const describe = ({ visibility, seconds, ticks, longestGapSeconds }: Timers): string =>
  `${visibility} for ${seconds} s, ${ticks} ticks, longest gap ${longestGapSeconds} s`;

/**
 * Waits until the `hidden` pages have been throttled this much and hidden for `secondsMin`, and prints their counts.
 * The same timer must run freely in the `visible` page, which shows that the cause is not an overloaded machine.
 */
export async function expectThrottled(
  hidden: readonly DrivenPage[],
  visible: DrivenPage,
  throttling: Throttling,
  secondsMin = 10,
): Promise<void> {
  let all: Timers[] = [];
  const hasMeasured = async (): Promise<boolean | string> => {
    all = await Promise.all([visible, ...hidden].map((page) => page.evaluate(() => window.timers())));
    const isPending = ({ visibility, seconds, longestGapSeconds }: Timers): boolean =>
      seconds < secondsMin ||
      (visibility === "hidden" && throttling === "once a minute" && longestGapSeconds < MINUTE_GAP_SECONDS_MIN);
    return !all.some(isPending) || all.map(describe).join("; ");
  };
  await waitUntil(hasMeasured, { what: `timers fire ${throttling}`, timeoutMs: 240_000 });
  console.log(`A timer of 50 ms in each tab: ${all.map(describe).join("; ")}`);
  const states = all.map(({ visibility, seconds, ticks }) => [visibility, ticks < TICKS_PER_SECOND_BOUND * seconds]);
  expect(states, "visibility and throttling").toEqual([["visible", false], ...hidden.map(() => ["hidden", true])]);
}
