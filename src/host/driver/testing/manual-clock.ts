/** A virtual clock for synchronous tests, which run its timers themselves. */

import { LeapingClock } from "../leaping-clock.ts";

export class ManualClock extends LeapingClock {
  /** Runs the next timer and returns true. If no timer is due by `until`, jumps to that time and returns false. */
  override leap(until: number): boolean {
    return super.leap(until);
  }

  /** Runs the timers of the next `ms` in order. `drain` runs before each, for the test's own queue of tasks. */
  advance(ms: number, drain = (): void => {}): void {
    const until = this.time + ms;
    do drain();
    while (this.leap(until));
  }

  /** Pauses the page for `ms`. Due timers then run late, and before anything that arrived in the meantime. */
  holdUp(ms: number): void {
    this.time += ms;
    this.advance(0);
  }
}
