/**
 * The groups that a teacher has taught in one class. Only the teacher's page reads and writes these records. A student
 * belongs to the group that lists their id, and otherwise to the group that is being taught. The list is written when
 * the teacher switches groups, so students' pages end up in the right group without knowing about it.
 */

import * as v from "valibot";
import { jsonOf } from "../state/records.ts";
import type { Pupil } from "./pupil.ts";

const groupSchema = v.object({
  id: v.string(),
  name: v.string(),
  namedAtMs: v.number(),
  startedAtMs: v.number(),
  /** When the teacher last switched to this group. The latest one is being taught. */
  taughtAtMs: v.number(),
  students: v.array(v.string()),
});

export type Group = v.InferOutput<typeof groupSchema>;
/** What students learn about a group. */
export type GroupLabel = Pick<Group, "id" | "name">;

export const groupCodec = jsonOf("group", groupSchema);

export function mergeGroup(versions: readonly Group[]): Group {
  const named = [...versions].sort((a, b) => b.namedAtMs - a.namedAtMs || (a.name < b.name ? -1 : 1))[0]!;
  return {
    ...named,
    startedAtMs: Math.min(...versions.map(({ startedAtMs }) => startedAtMs)),
    taughtAtMs: Math.max(...versions.map(({ taughtAtMs }) => taughtAtMs)),
    students: [...new Set(versions.flatMap(({ students }) => students))].sort(),
  };
}

/** The stamps of the first release are counters, and a device's clock may be unset. */
export function isTime(stamp: number): boolean {
  return stamp > Date.UTC(2020, 0) && stamp < Date.UTC(2200, 0);
}

/** The group of a class that has no stored group yet. It dates from when its first student joined. */
export function firstGroup(students: readonly Pupil[]): Group {
  const startedAtMs = Math.min(Date.now(), ...students.map(({ stamp }) => stamp).filter(isTime));
  return { id: "first", name: "Group 1", namedAtMs: 0, startedAtMs, taughtAtMs: 0, students: [] };
}
