/** The page's clock, and deadlines that allow for late timers. */

import { LATE_AFTER_MS } from "../base/limits.ts";
import type { Millis } from "../core/protocol/identifiers.ts";
import type { Clock } from "../driver/ports.ts";

/** How much longer a deadline waits if its timer was late. */
const EXTENSION_MS = 1_000;

let tasks: MessageChannel | undefined;
const waiting: (() => void)[] = [];

export const pageClock: Clock = {
  now: () => performance.now(),
  wall: () => Date.now(),
  after(delayMs: Millis, callback: () => void) {
    const timer = setTimeout(callback, delayMs);
    return () => clearTimeout(timer);
  },
  nextTask() {
    if (tasks === undefined) (tasks = new MessageChannel()).port1.onmessage = () => waiting.shift()!();
    tasks.port2.postMessage(0);
    return new Promise((resolve) => waiting.push(resolve));
  },
};

/**
 * Calls `expired` when a peer, a server or a disk has not answered within `withinMs`, unless the returned function
 * is called first. A late timer shows that this page was busy, frozen or hidden. The answer may then be queued
 * behind the timer, so the deadline is extended once.
 */
export function deadline(clock: Pick<Clock, "now" | "after">, withinMs: Millis, expired: () => void): () => void {
  const dueAt = clock.now() + withinMs;
  let cancel = clock.after(withinMs, () => {
    if (clock.now() <= dueAt + LATE_AFTER_MS) expired();
    else cancel = clock.after(EXTENSION_MS, expired);
  });
  return () => cancel();
}
