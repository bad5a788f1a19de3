import { expect, test } from "vitest";
import { Prng } from "../../base/prng.ts";
import { describeFault, sampleFaultPlan, faultClasses } from "./fault-plan.ts";

const plans = Array.from({ length: 400 }, (_, i) => sampleFaultPlan(Prng.fromNumber(i + 1), 5_000, 60_000));

test("each fault class is enabled in about half of the seeds", () => {
  for (const name of faultClasses) {
    const on = plans.filter((plan) => plan.classes.has(name)).length;
    expect([name, on > 140 && on < 260]).toEqual([name, true]);
  }
});

test("faults are sorted by time, and a sleeping computer delays the end of the plan", () => {
  for (const { actions, endsAt, classes } of plans) {
    expect(endsAt === 60_000).toBe(!classes.has("suspends"));
    let last = 5_000;
    for (const { at } of actions) {
      expect(at >= last && at < endsAt).toBe(true);
      last = at;
    }
  }
});

test("leaving out a fault class does not change the others", () => {
  const whole = sampleFaultPlan(Prng.fromNumber(7), 5_000, 60_000);
  const lines = whole.actions.map(describeFault);
  expect(lines.length).toBeGreaterThan(3);
  for (const name of whole.classes) {
    if (name === "suspends") continue;
    const plan = sampleFaultPlan(Prng.fromNumber(7), 5_000, 60_000, [name]);
    expect(plan.classes.has(name)).toBe(false);
    expect(lines).toEqual(expect.arrayContaining(plan.actions.map(describeFault)));
  }
});
