import { expect, test } from "vitest";
import { runYears } from "./years.ts";

// Clocks and the queue fill for longer than this run lasts, so only `npm run sim:years` can compare all sizes.
test("with a horizon of one day, returning devices lose nothing and the queue's tombstones go", async () => {
  const options = { days: 9, monthDays: 1, scriptPeriodMs: 6 * 3_600_000, seed: 1, forgets: true };
  const queueBytes: number[] = [];
  const { counts } = await runYears({
    ...options,
    onMonth: (_, sizes) => queueBytes.push(sizes.mean("  bucket queue")),
  });
  expect(counts["longest absence in days"]).toBeGreaterThan(1);
  expect(queueBytes.some((bytes, day) => bytes < queueBytes[day - 1]!)).toBe(true);
}, 120_000);
