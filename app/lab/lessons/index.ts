/** All lessons, in the order of the course's units, followed by its appendix. */

import { UNITS } from "../course/units.ts";
import { lessons as appendix } from "./appendix.ts";
import { lessons as failures } from "./failures.ts";
import type { Lesson } from "./lesson.ts";
import { lessons as placing, placements } from "./placing.ts";
import { lessons as quorums } from "./quorums.ts";
import { lessons as tables } from "./tables.ts";
import { lessons as throughput } from "./throughput.ts";
import { dots, lessons as versions } from "./versions.ts";

const APPENDIX = ["gray-failure", "amnesia", "durability", "leaving", "hot-partition", "hot-key"];
const ORDER = [...UNITS.flatMap((unit) => unit.lessons), ...APPENDIX];

/** These are now rounds of other lessons. Links, saved progress and class records of release 0.3.0 still name them. */
const FOLDED = [placements, dots];

const all = [...placing, ...quorums, ...versions, ...failures, ...tables, ...appendix, ...throughput];

export const lessons: readonly Lesson[] = ORDER.flatMap((id) => all.filter((lesson) => lesson.id === id));

export function lessonNamed(id: string): Lesson | undefined {
  return [...lessons, ...FOLDED].find((lesson) => lesson.id === id);
}
