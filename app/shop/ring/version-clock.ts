/** Words for the clock of one version of a conflict. */

import type { Clock, Dot } from "../../../src/core/dynamo/replica/dvvset.ts";
import { clockText } from "../../lab/model/views/paper-clock.ts";

export interface ClockWords {
  readonly text: string;
  /** Why the text is not a whole clock. */
  readonly note?: string;
}

/** A record keeps each sibling's dots, but only the join of their clocks. Without `clock`, this shows the dots. */
export function clockWords(
  clock: Clock | undefined,
  dots: readonly Dot[],
  labelOf: (actor: string) => string,
): ClockWords {
  if (clock !== undefined) return { text: clockText(clock, labelOf) };
  if (dots.length === 0) return { text: "[…]", note: "No node has confirmed its clock yet." };
  return {
    text: clockText(dots, labelOf).replace("]", " …]"),
    note: "No tab that answers remembers the rest of its clock.",
  };
}
