import { expect, test } from "vitest";
import { Prng } from "../../../src/base/prng.ts";
import { SHOWN_MAX, enlarged, slotsOf } from "./ring-layout.ts";

test("the partitions keep their order and fill the ring, and each tab stands on its first one", () => {
  for (let seed = 1; seed <= 100; seed++) {
    const random = Prng.fromNumber(seed);
    const firsts = Array.from({ length: 64 }, () => String(random.below(1 + (seed % 9))));
    const nodes = [...(seed % 2 ? ["server"] : []), ...new Set(firsts)].slice(0, SHOWN_MAX);
    const shareAt = enlarged(firsts, nodes);
    const shares = Array.from({ length: 65 }, (_, steps) => shareAt(steps));
    expect(shares).toEqual([...new Set(shares)].sort((a, b) => a - b));
    expect(shares[64]! - shares[0]!).toBeCloseTo(1);
    const below = slotsOf(nodes.length).map((slot) => firsts[shares.findLastIndex((share) => share <= slot)]);
    expect(below.slice(seed % 2)).toEqual(nodes.slice(seed % 2));
  }
});
