/** Runs one minute of the fault injection that `npm run e2e:chaos` can run for any duration. */

import { fileURLToPath } from "node:url";
import { expect, test } from "@playwright/test";
import { runChaos } from "../chaos/chaos.ts";

const SEED = 1;

test("after a minute of faults in eight tabs, no acknowledged write is lost and no replaced one returns", async () => {
  test.setTimeout(900_000);
  const result = await runChaos({
    minutes: 1,
    seed: SEED,
    logPath: fileURLToPath(new URL(`../../test-results/chaos-${SEED}.jsonl`, import.meta.url)),
    say: (progress) => console.log(progress),
  });
  expect(result.violations, `The log is ${result.log}`).toEqual([]);
  expect(result.acknowledged).toBeGreaterThan(0);
});
