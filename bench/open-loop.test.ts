/** Tests the open loop on a fake clock, and the validation of items. */

import { expect, test } from "vitest";
import { OverloadedError } from "../src/index.ts";
import type { System } from "./closed-loop.ts";
import { Items, WrongItemError } from "./items.ts";
import { type OpenRound, type OpenSample, openFiguresOf, openLoop } from "./open-loop.ts";

const items = Items.of({});

/** `stallMs` is added to the first sleep. */
function run(changes: Partial<System>, stallMs = 0, round: Partial<OpenRound> = {}): Promise<OpenSample> {
  let now = 0;
  const sleep = async (ms: number): Promise<void> => {
    await new Promise(setImmediate);
    now += Math.ceil(ms) + (now === 0 ? stallMs : 0);
  };
  const system: System = {
    get: async (key) => items.next(Number(key.slice(4))),
    put: async () => undefined,
    ...changes,
  };
  return openLoop(
    system,
    { workload: "a", keys: 10, seed: 1, perSecond: 1_000, durationMs: 1_000, ...round },
    { now: () => now, sleep },
  );
}

test("a tab that stalls sends the same requests, and their latency counts from the due time", async () => {
  const [smooth, stalled] = [await run({}), await run({}, 400)];
  expect(openFiguresOf([smooth]).answeredPerSecond / 1_000).toBeCloseTo(1, 1);
  expect(openFiguresOf([smooth]).p999Ms).toBeLessThanOrEqual(1);
  expect(stalled.asked).toEqual(smooth.asked);
  expect(openFiguresOf([stalled]).p999Ms).toBeGreaterThanOrEqual(400);
});

test("a loop gives up only when more requests were late than its patience allows", async () => {
  const patience = { lateMs: 300, lateMax: 4 };
  const [patient, impatient] = [await run({}, 250, { patience }), await run({}, 400, { patience })];
  expect([patient.hasGivenUp, impatient.hasGivenUp]).toEqual([false, true]);
  expect(impatient.asked.puts).toBeLessThan(patient.asked.puts / 2);
});

test.each([
  ["overloaded", () => Promise.reject(new OverloadedError())],
  ["unanswered", () => new Promise<void>(() => undefined)],
])("%s requests are counted by cause, and miss every bound", async (why, put) => {
  const sample = await run({ put });
  expect(sample.misses).toEqual({ [why]: sample.asked.puts });
  expect(openFiguresOf([sample]).p999Ms).toBe(Infinity);
  expect(openFiguresOf([sample]).acceptedP999Ms).toBeLessThanOrEqual(1);
});

test("the item of another key fails the round", async () => {
  await expect(run({ get: async () => items.next(99) })).rejects.toThrow(WrongItemError);
});

test("an item that is old or has one wrong bit is refused", () => {
  const value = items.next(999_999);
  items.assertWhole(999_999, value, items.version);
  expect(() => items.assertWhole(999_999, value, items.version + 1)).toThrow(/out of date/);
  value[899]! ^= 1;
  expect(() => items.assertWhole(999_999, value)).toThrow(/corrupt/);
});
