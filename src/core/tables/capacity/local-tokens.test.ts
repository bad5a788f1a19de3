import { expect, test } from "vitest";
import { LocalTokens, type TokenSource } from "./local-tokens.ts";

// Paper: E6.
test("while the leader is away, a replica keeps its last rate for 30 s and then takes an even share", () => {
  const host = { now: 0, random: () => 0 };
  let [isAway, repaid] = [false, 0];
  const draw: TokenSource["draw"] = ({ wanted, borrowed }, reply) => {
    if (isAway) return reply(undefined);
    repaid += borrowed;
    reply({ units: wanted, rate: 100, retryAfterMs: 0 });
  };
  const tokens = new LocalTokens(host, { draw, sharers: () => 5 }, 100);
  const admittedRate = (offeredRate: number, seconds: number): number => {
    let admitted = 0;
    for (let i = 0; i < offeredRate * seconds; i++, host.now += 1_000 / offeredRate) {
      if (tokens.check() !== "admitted") continue;
      tokens.spend(1);
      admitted++;
    }
    return admitted / seconds;
  };
  expect(admittedRate(50, 10)).toBe(50);
  isAway = true;
  expect(admittedRate(50, 2)).toBe(50);
  expect(admittedRate(100, 28)).toBeCloseTo(50, -1);
  expect(admittedRate(100, 30)).toBeCloseTo(20, -1);
  isAway = false;
  admittedRate(100, 1);
  expect(repaid).toBeGreaterThan(2_000);
  expect(admittedRate(100, 5)).toBe(100);
});
