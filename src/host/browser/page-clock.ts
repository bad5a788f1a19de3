/** The page's clock, and deadlines that allow for late timers. */

import { LATE_AFTER_MS } from "../../base/limits.ts";
import type { Millis } from "../../core/dynamo/protocol/identifiers.ts";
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
 * Calls `expired` after `withinMs` unless the returned cancel function is called first. Used to time out a peer, server
 * or disk. If the timer fires late, the page was busy, frozen or hidden, and the reply may be queued behind the timer,
 * so the deadline is extended once.
 */
export function deadline(clock: Pick<Clock, "now" | "after">, withinMs: Millis, expired: () => void): () => void {
  const dueAt = clock.now() + withinMs;
  let cancel = clock.after(withinMs, () => {
    if (clock.now() <= dueAt + LATE_AFTER_MS) expired();
    else cancel = clock.after(EXTENSION_MS, expired);
  });
  return () => cancel();
}
