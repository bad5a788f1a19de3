/** Tests the canary on a virtual clock, with a fake store that is slow, fails or returns stale data. */

import { expect, test } from "vitest";
import type { Context } from "../api.ts";
import { utf8Decode } from "../../base/bytes.ts";
import { type CanaryTarget, RunningCanary } from "../../host/driver/running-canary.ts";
import { QuorumError } from "../../base/errors.ts";

const context = (n: number): Context => new Uint8Array([n]);

class FakeTarget implements CanaryTarget {
  time = 1_000;
  alarm: { at: number; callback: () => void } | undefined;
  member = true;
  /** What the next call does: work as usual, fail, or not show the last put. */
  next: ("well" | "fails" | "stale")[] = [];
  readonly calls: string[] = [];
  #values: Uint8Array[] = [];
  #version = 0;

  readonly clock = {
    now: () => this.time,
    wall: () => 1_700_000_000_000 + this.time,
    after: (delayMs: number, callback: () => void) => {
      const alarm = { at: this.time + delayMs, callback };
      this.alarm = alarm;
      return () => {
        if (this.alarm === alarm) this.alarm = undefined;
      };
    },
  };

  answers = () => this.member;

  get = async () => {
    const how = await this.#takes(3);
    this.calls.push("get");
    if (how === "fails") throw new QuorumError("get", 2, [], []);
    return how === "stale"
      ? { values: [], context: context(0) }
      : { values: [...this.#values], context: context(this.#version) };
  };

  put = async (value: Uint8Array, seen: Context) => {
    const how = await this.#takes(7);
    this.calls.push(`put after ${seen[0]}`);
    if (how === "fails") throw new QuorumError("put", 2, [], []);
    this.#values = [value];
    return { context: context(++this.#version) };
  };

  async #takes(ms: number): Promise<"well" | "fails" | "stale"> {
    this.time += ms;
    await Promise.resolve();
    return this.next.shift() ?? "well";
  }

  get value(): string {
    return this.#values.map((value) => utf8Decode(value)).join();
  }

  async settle(): Promise<void> {
    for (let i = 0; i < 50; i++) await Promise.resolve();
  }

  /** Runs the next round to its end. */
  async round(): Promise<void> {
    const alarm = this.alarm!;
    this.alarm = undefined;
    this.time = alarm.at;
    alarm.callback();
    await this.settle();
  }
}

// Paper: E17.
test("each round replaces the previous round's value and reads it back", async () => {
  const target = new FakeTarget();
  const canary = new RunningCanary(target, 5_000);
  await target.settle();
  await target.round();
  expect(target.calls).toEqual(["get", "put after 0", "get", "put after 1", "get"]);
  expect(canary.report).toMatchObject({ rounds: 2, succeeded: 2, stale: 0, availability: 1 });
  expect(canary.report.put).toMatchObject({ count: 2, maxMs: 7 });
  expect(canary.report.get).toMatchObject({ count: 2, maxMs: 3 });
  expect(canary.report.recent.map(({ error }) => error)).toEqual([undefined, undefined]);
  expect(target.value).toMatch(/^\d+ 1$/);
});

test("rounds start one interval apart, however long each takes", async () => {
  const target = new FakeTarget();
  new RunningCanary(target, 5_000);
  await target.settle();
  expect(target.alarm?.at).toBe(6_000);
  await target.round();
  expect(target.alarm?.at).toBe(11_000);
});

// Paper: E17.
test("a round counts as failed whether its put or its get fails, and the next one starts as usual", async () => {
  const target = new FakeTarget();
  target.next = ["fails"];
  const canary = new RunningCanary(target, 5_000);
  await target.settle();
  target.next = ["well", "fails"];
  await target.round();
  target.next = ["well", "fails"];
  await target.round();
  await target.round();
  expect(target.calls.at(-2)).toBe("put after 1");
  expect(canary.report).toMatchObject({ rounds: 4, succeeded: 1, stale: 0, availability: 0.25 });
  expect(canary.report.recent.map(({ error }) => error)).toEqual([undefined, "quorum", "quorum", "quorum"]);
});

// Paper: E17.
test("a get that does not show the put is stale, and its context is not used", async () => {
  const target = new FakeTarget();
  target.next = ["well", "well", "stale"];
  const canary = new RunningCanary(target, 5_000);
  await target.settle();
  expect(canary.report).toMatchObject({ rounds: 1, succeeded: 1, stale: 1, availability: 1 });
  await target.round();
  expect(target.calls).toContain("put after 1");
  expect(canary.report).toMatchObject({ rounds: 2, succeeded: 2, stale: 1 });
  expect(canary.report.recent.map(({ stale }) => stale)).toEqual([false, true]);
});

test("a node that has not joined its cluster runs no rounds", async () => {
  const target = new FakeTarget();
  target.member = false;
  const canary = new RunningCanary(target, 5_000);
  await target.settle();
  await target.round();
  expect(target.calls).toEqual([]);
  expect(canary.report).toMatchObject({ rounds: 0, availability: undefined });
  target.member = true;
  await target.round();
  expect(canary.report.rounds).toBe(1);
});

test("a stopped canary counts nothing more, not even the round that is running", async () => {
  const target = new FakeTarget();
  const canary = new RunningCanary(target, 5_000);
  canary.stop();
  await target.settle();
  expect(canary.report.rounds).toBe(0);
  expect(target.alarm).toBeUndefined();
});

test("only the last 60 rounds are kept", async () => {
  const target = new FakeTarget();
  const canary = new RunningCanary(target, 5_000);
  await target.settle();
  for (let i = 0; i < 70; i++) await target.round();
  expect(canary.report.rounds).toBe(71);
  expect(canary.report.recent).toHaveLength(60);
});
