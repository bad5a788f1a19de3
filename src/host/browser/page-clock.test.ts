import { expect, test } from "vitest";
import { LeapingClock } from "../driver/leaping-clock.ts";
import { deadline } from "./page-clock.ts";

test("a deadline expires in time, and a late timer extends it once", async () => {
  const clock = new LeapingClock();
  let expired = 0;
  deadline(clock, 1_000, () => expired++);
  await clock.pass(1_000);
  expect(expired).toBe(1);

  for (const answers of [true, false]) {
    expired = 0;
    const answered = deadline(clock, 1_000, () => expired++);
    // The page is paused, and runs the timer first when it resumes.
    clock.time += 60_000;
    await clock.pass(0);
    expect(expired).toBe(0);
    if (answers) answered();
    clock.time += 60_000;
    await clock.pass(0);
    expect(expired).toBe(answers ? 0 : 1);
  }
  expect(clock.pending).toBe(0);
});
