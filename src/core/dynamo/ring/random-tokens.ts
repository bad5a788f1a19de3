/** Draws a joining member's tokens, for the placements that do not claim partitions. */

import type { Prng } from "../../../base/prng.ts";
import { unreachable } from "../../../base/assert.ts";
import { type ClusterParameters, tokensOf } from "../protocol/config.ts";
import type { Member } from "../membership/membership.ts";

/** Generates a node's tokens, ascending; none in placement 3. A cluster's first node gets some even with capacity 0. */
export function generateTokens(
  parameters: ClusterParameters,
  capacity: number,
  others: readonly Member[],
  random: Prng,
): readonly number[] {
  const { placement, partitions } = parameters;
  const count = tokensOf(parameters, others.length === 0 ? Math.max(1, capacity) : capacity);
  const tokens = new Set<number>();
  switch (placement) {
    case 1: {
      const taken = new Set(others.flatMap((member) => member.tokens));
      const slots = Array.from({ length: partitions }, (_, slot) => slot);
      const free = slots.filter((slot) => !taken.has(slot));
      // If every slot is taken, the new node has to share some.
      for (const slot of random.shuffled(free.length > 0 ? free : slots).slice(0, count)) tokens.add(slot);
      break;
    }
    case 2:
      while (tokens.size < count) tokens.add(random.uint32());
      break;
    case 3:
      break;
    default:
      return unreachable(placement);
  }
  return [...tokens].sort((a, b) => a - b);
}
