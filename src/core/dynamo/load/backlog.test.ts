import { expect, test } from "vitest";
import type { Millis } from "../protocol/identifiers.ts";
import { defaultConfig } from "../protocol/config.ts";
import { BACKLOG_MIN, Backlog } from "./backlog.ts";

/** A FIFO queue of requests. */
class Queue {
  now: Millis = 0;
  readonly backlog = new Backlog(defaultConfig);
  readonly begun: Millis[] = [];

  /** Offers `count` requests and returns how many were rejected. */
  offer(count: number, timeoutMs = 5_000): number {
    let left = count;
    for (; left > 0 && this.backlog.admits(this.now, timeoutMs); left--) {
      this.backlog.onBegun();
      this.begun.push(this.now);
    }
    return left;
  }

  end(count: number, hasFailed = false): void {
    for (const at of this.begun.splice(0, count)) this.backlog.onEnded(this.now, hasFailed ? undefined : this.now - at);
  }

  /** Offers `offered` requests and completes `ended` requests every 100 ms. Returns how many were rejected. */
  run(seconds: number, offered: number, ended: number, { hasFailed = false, timeoutMs = 5_000 } = {}): number {
    let rejected = 0;
    for (let i = 0; i < seconds * 10; i++) {
      this.now += 100;
      this.end(ended, hasFailed);
      rejected += this.offer(offered, timeoutMs);
    }
    return rejected;
  }
}

test("a queue that keeps growing is cut back, and then exactly the surplus is rejected", () => {
  const queue = new Queue();
  expect(queue.run(2, 20, 10)).toBe(0);
  queue.run(4, 20, 10);
  expect(queue.run(5, 20, 10)).toBe(500);
  expect(queue.begun.length).toBeLessThan(80);
});

test("a caller that allows more time is not rejected", () => {
  expect(new Queue().run(10, 20, 10, { timeoutMs: 60_000 })).toBe(0);
});

test("a burst is accepted even after an overload, as are requests that arrive while it drains", () => {
  const queue = new Queue();
  queue.run(6, 20, 10);
  queue.run(2, 0, 10);
  expect([queue.offer(5_000), queue.run(5, 10, 120)]).toEqual([0, 0]);
});

test("callers that wait for each answer are not rejected, however the tab stalls", () => {
  const queue = new Queue();
  let rejected = queue.offer(128);
  for (const stallMs of [600, 3_000, 600, 600]) {
    queue.now += stallMs;
    queue.end(1);
    rejected += queue.offer(1);
  }
  expect(rejected).toBe(0);
});

test("requests that fail because of unresponsive peers do not count as overload", () => {
  expect(new Queue().run(10, 20, 10, { hasFailed: true })).toBe(0);
});

test("shedding continues when every request times out", () => {
  const queue = new Queue();
  queue.run(4, 20, 10);
  queue.run(3, 100, 1_000, { hasFailed: true });
  expect(queue.begun).toHaveLength(BACKLOG_MIN);
});
