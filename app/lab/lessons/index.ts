/** All lessons, in an order in which later ones build on earlier ones. */

import { lessons as failures } from "./failures.ts";
import type { Lesson } from "./lesson.ts";
import { lessons as placing } from "./placing.ts";
import { lessons as quorums } from "./quorums.ts";
import { lessons as tables } from "./tables.ts";
import { lessons as throughput } from "./throughput.ts";
import { lessons as versions } from "./versions.ts";

const ORDER = [
  "partitioning",
  "placements",
  "zones",
  "quorums",
  "stale-read",
  "vector-clocks",
  "dots",
  "cart",
  "last-write-wins",
  "hinted-handoff",
  "read-repair",
  "gossip",
  "gray-failure",
  "amnesia",
  "durability",
  "leaving",
  "last-ticket",
  "sleeping-leader",
  "hot-partition",
  "hot-key",
];

const all = [...placing, ...quorums, ...versions, ...failures, ...tables, ...throughput];

export const lessons: readonly Lesson[] = ORDER.map((id) => all.find((lesson) => lesson.id === id)!);

export function lessonNamed(id: string): Lesson | undefined {
  return lessons.find((lesson) => lesson.id === id);
}
