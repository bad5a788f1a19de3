import { execFileSync } from "node:child_process";
import { expect, test } from "vitest";

// A seed replaces globals, so it runs in a process that no other test shares.
test("an application on slow lines meets the estimates of traffic and of small writes @long", () => {
  const command = "--import tsx src/sim/run.ts --seed 3 --workload application,lines --json".split(" ");
  const summary: unknown = JSON.parse(execFileSync(process.execPath, command, { encoding: "utf8" }));
  expect(summary).toMatchObject({ seeds: 1, failed: 0 });
  expect(summary).toHaveProperty("reports", {});
});
