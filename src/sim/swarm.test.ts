import { expect, test } from "vitest";
import { SeedRun, runSeed } from "./swarm.ts";

// Paper: D48, E13, E15.
test("seeds hold every invariant", () => {
  // The long checks run many more seeds through `npm run sim`.
  for (const seed of [111, 173, 180, 205]) expect([seed, runSeed(seed).failure]).toEqual([seed, undefined]);
}, 120_000);

// Paper: E13.
test("a seed always produces the same transcript, and different seeds produce different transcripts", () => {
  const first = runSeed(205, { trace: true });
  expect(first.transcriptHash).toMatch(/^[0-9a-f]{8}$/);
  expect(runSeed(205, { trace: true }).transcriptHash).toBe(first.transcriptHash);
  expect(runSeed(113, { trace: true }).transcriptHash).not.toBe(first.transcriptHash);
  // Tracing must not change what happens.
  expect(runSeed(205).events).toBe(first.events);
}, 60_000);

test("faults that are left out of a plan do not happen", () => {
  const whole = runSeed(111);
  expect(whole.faultClasses).toContain("crashes");
  expect(whole.actions.some((action) => action.includes(" crash "))).toBe(true);
  const without = runSeed(111, { without: ["crashes"] });
  expect(without.faultClasses).not.toContain("crashes");
  expect(without.actions.some((action) => action.includes(" crash "))).toBe(false);
  expect(without.actions.length).toBeGreaterThan(0);
  expect(runSeed(111, { dropActions: [0, 1] }).actions).toEqual(whole.actions.slice(2));
}, 60_000);

test("stopping a seed, or running it event by event, does not change its outcome", () => {
  const whole = runSeed(205, { trace: true });
  const run = new SeedRun(205, { trace: true });
  for (let at = 0; at < 20_000; at += 333) run.runUntil(at);
  expect(run.simulator.now).toBeLessThanOrEqual(20_000);
  for (let i = 0; i < 1_000; i++) expect(run.step()).toBe(true);
  expect(run.isOver).toBe(false);
  expect(run.run()).toEqual(whole);
  expect(run.isOver).toBe(true);
  expect(run.step()).toBe(false);
}, 60_000);

test("an exception that is not a violation ends the seed as a harness failure with a stack trace", () => {
  const applied = (): never => {
    throw new RangeError("too much for this checker");
  };
  const { failure } = runSeed(205, { observer: { applied } });
  expect(failure?.invariant).toBe("harness");
  expect(failure?.message).toMatch(/^RangeError: too much for this checker\n.*swarm\.test/);
});
