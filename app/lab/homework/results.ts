/** The table of results: one row for everything that the lecturer has added, whether or not it can be marked. */

import type { CsvRows } from "../../shared/csv.ts";
import { listed } from "../../shared/words.ts";
import { type HandIn, type Student, type Unreadable, readHandIn, unreadable } from "./hand-in.ts";
import { type Homework, idOf } from "./homework.ts";
import type { Mark } from "./mark.ts";
import { taskTitle } from "./tasks.ts";

const IGNORED_SHOWN_MAX = 5;

/** Something that the lecturer has added, as it is stored. */
export interface Entry {
  readonly id: string;
  /** The name of the file, or "pasted text". */
  readonly from: string;
  readonly addedAtMs: number;
  /** A result of `findHandIns`, or the reason why there is none. */
  readonly content: { readonly block: string } | { readonly problem: string };
  /** By task, for the answered tasks. Undefined until the hand-in has been marked. */
  readonly marks?: Readonly<Record<string, Mark>> | undefined;
}

export interface Row extends Student {
  readonly entry: Entry;
  /** Undefined if the entry is not marked, for the reason in `notes`. */
  readonly handIn: HandIn | undefined;
  /** In the order of the tasks. */
  readonly points: readonly (number | undefined)[];
  readonly total: number | undefined;
  readonly notes: readonly string[];
}

/** The rows are recomputed after each mark, and the hand-ins need to be decoded only once. */
const readings = new WeakMap<Entry["content"], HandIn | Unreadable>();

function readingOf({ content }: Entry): HandIn | Unreadable {
  if (!readings.has(content))
    readings.set(content, "block" in content ? readHandIn(content.block) : unreadable(content.problem));
  return readings.get(content)!;
}

/** `entries` are in the order in which they were added. The rows are sorted by student number. */
export function rowsOf(homework: Homework, entries: readonly Entry[]): Row[] {
  const id = idOf(homework);
  const firstWith = new Map<string, Entry>();
  const rows = entries.map((entry): Row => {
    const reading = readingOf(entry);
    const unmarked = (note: string): Row => {
      const { number, name } = reading;
      const points = homework.tasks.map(() => undefined);
      return { entry, number, name, handIn: undefined, points, total: undefined, notes: [note] };
    };
    if ("problem" in reading) return unmarked(reading.problem);
    if (reading.homework !== id) return unmarked(`Belongs to another homework: ${reading.label}.`);
    const content = "block" in entry.content ? entry.content.block : "";
    const first = firstWith.get(content);
    if (first !== undefined) return unmarked(`An exact copy of the hand-in from ${first.from}, which is marked.`);
    firstWith.set(content, entry);
    return markedRow(homework, entry, reading);
  });

  const counts = new Map<string, number>();
  for (const { handIn, number } of rows) if (handIn) counts.set(number, (counts.get(number) ?? 0) + 1);
  const collator = new Intl.Collator("en", { numeric: true });
  return rows
    .map((row) => {
      const count = row.handIn ? counts.get(row.number)! : 1;
      const note = `One of ${count} different hand-ins with this student number. Decide which one counts.`;
      return count === 1 ? row : { ...row, notes: [note, ...row.notes] };
    })
    .sort((a, b) => Number(a.number === "") - Number(b.number === "") || collator.compare(a.number, b.number));
}

function markedRow({ tasks }: Homework, entry: Entry, handIn: HandIn): Row {
  const { number, name, answers } = handIn;
  const { marks } = entry;
  const points = tasks.map((task) => (answers.has(task) ? marks?.[task]?.points : 0));
  const total = points.includes(undefined) ? undefined : points.filter((each) => each === 1).length;

  const notes: string[] = [];
  const ignored = [...handIn.ignored, ...[...answers.keys()].filter((task) => !tasks.includes(task))];
  const shown = ignored.slice(0, IGNORED_SHOWN_MAX).map((field) => `“${field.slice(0, 40)}”`);
  if (ignored.length > shown.length) shown.push(`${ignored.length - shown.length} more`);
  if (shown.length > 0) notes.push(`Edited: ignored ${listed(shown)}, which the student's page does not write.`);
  for (const task of tasks) if (marks?.[task]?.isNoted) notes.push(`${taskTitle(task)}: ${marks[task].summary}`);
  return { entry, number, name, handIn, points, total, notes };
}

export function csvRowsOf({ group, tasks }: Homework, rows: readonly Row[]): CsvRows {
  return [
    ["Group", "Student number", "Name", ...tasks.map(taskTitle), "Total", "Notes", "File"],
    ...rows.map(({ entry, handIn, number, name, points, total, notes }) => {
      const missing = tasks.flatMap((task, i) => (handIn?.answers.has(task) === false ? [`task ${i + 1}`] : []));
      const all = missing.length === 0 ? notes : [...notes, `No answer to ${listed(missing)}.`];
      return [group, number, name, ...points.map((each) => each ?? ""), total ?? "", all.join(" "), entry.from];
    }),
  ];
}
