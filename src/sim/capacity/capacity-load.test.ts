/** A short version of `npm run tables:capacity`. */

import { expect, test } from "vitest";
import { LOADS, measure } from "./capacity-load.ts";

// Paper: E4, E6.
test.each(["eventual reads, moving hot spot", "4 partitions, writes, even"] as const)(
  "several replicas together admit the rate plus the burst: %s",
  (name) => {
    const result = measure(LOADS[name], { rate: 20, burstSeconds: 15, seconds: 30 });
    expect(Math.abs(result.deviation)).toBeLessThan(0.05);
    expect(result.replicas).toBeGreaterThanOrEqual(3);
    expect(result).toMatchObject({ reported: result.admitted, isIdle: true });
  },
);
