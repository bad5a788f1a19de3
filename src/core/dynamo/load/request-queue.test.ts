import { expect, test } from "vitest";
import { defaultConfig } from "../protocol/config.ts";
import { TimerTable } from "../protocol/timers.ts";
import { BACKLOG_MIN } from "./backlog.ts";
import { RequestQueue } from "./request-queue.ts";

function queueOf(count: number) {
  const env = { now: 0, timers: new TimerTable(), config: defaultConfig };
  const queue = new RequestQueue(env);
  const requests = Array.from({ length: count }, (_, i) => i + 1);
  const begun = requests.filter((request) => queue.enter(request, 5_000));
  /** Completes all started requests, and returns how many start next. */
  const round = (tookMs: number): number => {
    for (const request of begun.splice(0)) queue.leave(request, tookMs);
    return begun.push(...queue.take());
  };
  return { env, queue, begun, round };
}

test("requests beyond the limit begin in order, and a new one does not overtake them", () => {
  const { queue, begun } = queueOf(67);
  expect(begun).toHaveLength(64);
  queue.leave(1);
  queue.leave(65);
  expect(queue.enter(68, 5_000)).toBe(false);
  expect([queue.take(), [...queue.waiting]]).toEqual([[66], [67, 68]]);
});

test("the limit grows while replies are as fast as the fastest, even on a slow link", () => {
  const { round } = queueOf(5_000);
  expect([round(600), round(600), round(600)]).toEqual([96, 144, 216]);
});

test("the limit falls to its minimum while replies are queuing, then recovers", () => {
  const { round } = queueOf(5_000);
  round(10);
  for (let i = 0; i < 10; i++) round(500);
  expect([round(500), round(10)]).toEqual([BACKLOG_MIN, 1.5 * BACKLOG_MIN]);
});

test("one round of replies that queued for a second cuts the limit to its minimum", () => {
  const { round } = queueOf(5_000);
  round(10);
  expect(round(1_000)).toBe(BACKLOG_MIN);
});

test("requests that wait for an unresponsive peer do not block the others", () => {
  const { env, queue } = queueOf(500);
  expect(queue.take()).toEqual([]);
  env.now = queue.stalledAt;
  expect([env.now, queue.take().length]).toEqual([800, 64]);
});

test("only a waiting request has a timer, which fires before the request's timeout", () => {
  const { env, queue } = queueOf(66);
  queue.leave(1);
  queue.take();
  expect([3_999, 3_999, 4_000, 9_000].map((now) => env.timers.expire(now))).toEqual([
    "queue",
    undefined,
    "queue-timeout:66",
    undefined,
  ]);
});
