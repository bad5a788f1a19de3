/** The real time, for tests in this layer, which may not import the page's clock. */

import type { Clock } from "../ports.ts";

export const realClock: Clock = {
  now: () => performance.now(),
  wall: () => Date.now(),
  after: (delayMs, callback) => {
    const timer = setTimeout(callback, delayMs);
    return () => clearTimeout(timer);
  },
};
