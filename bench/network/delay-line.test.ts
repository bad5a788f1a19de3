import { expect, test } from "vitest";
import { DelayLine } from "./delay-line.ts";

const SPEED = { kbps: 1_000, roundTripMs: 100, loss: 0 };

test("packets wait for each other in one direction only, and a full queue drops them", () => {
  const line = new DelayLine(SPEED, () => 0.5);
  const arrivals = Array.from({ length: 40 }, () => line.send("up", 1_250, 1_000)?.at);
  expect(arrivals.slice(0, 2)).toEqual([1_060, 1_070]);
  expect(arrivals.indexOf(undefined)).toBe(31);
  expect(line.send("down", 1_250, 1_000)?.at).toBe(1_060);
  expect(line.usage(0, 1_000)).toMatchObject({ up: 50_000, down: 1_250 });
});

test("a lost packet uses the line and counts as sent", () => {
  const draws = [0.01, 0.5];
  const line = new DelayLine({ ...SPEED, loss: 0.02 }, () => draws.shift()!);
  expect([line.send("up", 1_250, 1_000), line.send("up", 1_250, 1_000)?.at]).toEqual([undefined, 1_070]);
  expect(line.usage(0, 1_000).up).toBe(2_500);
});

test("exchanges in parallel count as one round trip, and the pauses between exchanges as none", () => {
  const line = new DelayLine(SPEED, () => 0.5);
  for (const start of [1_000, 5_000, 9_000])
    for (const direction of ["up", "down"] as const) {
      const packets = [1, 2, 3].map(() => line.send(direction, 125, direction === "up" ? start : start + 60)!);
      for (const packet of packets) packet.arrive();
    }
  expect([line.usage(0, 10_000).trips, line.usage(2_000, 6_000).trips]).toEqual([3, 1]);
});
