/**
 * The results: one row for everything that the lecturer has added, whether or not it can be marked. Exactly one row
 * counts for each student, and the others are listed apart.
 *
 *   what arrived                                  what happens
 *   several hand-ins with one student number      the latest counts, and its note has the other totals
 *   one number with two names, and no roster      each name has a row, and a note says that the number is shared
 *   the name of another student on the roster     it is not counted until the lecturer assigns it to that student
 *   another name than the roster has for it       a note says so, and a hand-in with the roster's name counts instead
 *   a claimed result or seed                      it is marked without the claim, and the note names the ignored fields
 *   a classmate's run, or one with other options  no point for that task
 *   code that hangs, throws or does not parse     no point for that task, and the note has the error
 *   a damaged hand-in                             a row without marks, if it names a student who has no other
 *   another homework's hand-in, or an exact copy  it is not counted
 *   an answer that this browser failed to check   no mark for that task, and no total
 *   nothing from a student on the roster          a row with no points
 */

import type { CsvRows } from "../../shared/csv.ts";
import { listed } from "../../shared/words.ts";
import { type HandIn, type Student, type Unreadable, readHandIn, unreadable } from "./hand-in.ts";
import { type Homework, idOf } from "./homework.ts";
import type { Mark } from "./mark.ts";
import { isSameName, mayBeSameName } from "./student-names.ts";
import { normalNumber } from "./student-number.ts";
import { taskTitle } from "./tasks.ts";

const IGNORED_SHOWN_MAX = 5;

/** Something that the lecturer has added, as it is stored. */
export interface Entry {
  readonly id: string;
  /** The path of the file, or "pasted text". */
  readonly from: string;
  readonly addedAtMs: number;
  /** The date of the mail that it came in. */
  readonly sentAtMs?: number | undefined;
  /** A result of `findHandIns`, or the reason why there is none. */
  readonly content: { readonly block: string } | { readonly problem: string };
  /** By task, for the answered tasks. Undefined until the hand-in has been marked. */
  readonly marks?: Readonly<Record<string, Mark>> | undefined;
  /** The number of the student for whom the lecturer counts it, if the hand-in has a mistyped one. */
  readonly assignedTo?: string | undefined;
}

export interface Row extends Student {
  readonly entry: Entry;
  /** Undefined if the entry is not marked, for the reason in `notes`. */
  readonly handIn: HandIn | undefined;
  /** In the order of the tasks. */
  readonly points: readonly (number | undefined)[];
  readonly total: number | undefined;
  readonly notes: readonly string[];
  /** When the hand-in was written or, failing that, mailed. */
  readonly atMs: number | undefined;
  /** Whether this is the student's row in the results. */
  readonly counts: boolean;
  /** The row comes from the roster alone, so its entry is not stored. */
  readonly isMissing?: boolean;
  /** The student on the roster who has this hand-in's name, but another number. */
  readonly namesake?: Student;
}

/** The rows are recomputed after each mark, and the hand-ins need to be decoded only once. */
const readings = new WeakMap<Entry["content"], HandIn | Unreadable>();

function readingOf({ content }: Entry): HandIn | Unreadable {
  if (!readings.has(content))
    readings.set(content, "block" in content ? readHandIn(content.block) : unreadable(content.problem));
  return readings.get(content)!;
}

/** `entries` are in the order in which they were added. The rows are sorted by student number. */
export function rowsOf(homework: Homework, entries: readonly Entry[], roster?: readonly Student[]): Row[] {
  const id = idOf(homework);
  const firstWith = new Map<string, Entry>();
  const names = new Map(roster?.map(({ number, name }) => [normalNumber(number), name]));
  const enrolled = [...names].map(([number, name]) => ({ number, name }));
  const fits = ({ number, name }: Row): boolean => mayBeSameName(name, names.get(number) ?? "");
  const fitsWell = ({ number, name }: Row): boolean => isSameName(name, names.get(number) ?? "");
  const rows = entries.map((entry): Row => {
    const reading = readingOf(entry);
    const unmarked = (note: string): Row => {
      const { number, name } = reading;
      const points = homework.tasks.map(() => undefined);
      return {
        entry,
        number,
        name,
        handIn: undefined,
        points,
        total: undefined,
        notes: [note],
        atMs: entry.sentAtMs,
        counts: false,
      };
    };
    if ("problem" in reading) return unmarked(reading.problem);
    if (reading.homework !== id) return unmarked(`Belongs to another homework: ${reading.label}.`);
    const content = "block" in entry.content ? entry.content.block : "";
    const first = firstWith.get(content);
    if (first !== undefined) return unmarked(`An exact copy of the hand-in from ${first.from}, which is marked.`);
    firstWith.set(content, entry);
    const row = markedRow(homework, entry, reading);
    if (entry.assignedTo !== undefined) {
      const note = `Handed in with the number ${row.number}, from which its tasks were generated.`;
      return { ...row, number: entry.assignedTo, notes: [note, ...row.notes] };
    }
    // The tasks follow the number, so a student could have borrowed it to copy answers. The lecturer decides.
    const [namesake, second] = fitsWell(row) ? [] : enrolled.filter(({ name }) => isSameName(row.name, name));
    if (namesake !== undefined && second === undefined) {
      const note = `On the roster, this name has the number ${namesake.number}. Open this row to count it there.`;
      return { ...row, namesake, notes: [note, ...row.notes] };
    }
    if (fits(row)) return row;
    return { ...row, notes: [`On the roster, this number belongs to ${names.get(row.number)!}.`, ...row.notes] };
  });

  const byStudent = new Map<string, Row[]>();
  for (const row of rows) {
    // A student whose only hand-in is damaged gets a row without marks, rather than going unnoticed.
    const isOwn = row.handIn !== undefined || (row.number !== "" && "problem" in readingOf(row.entry));
    if (isOwn && row.namesake === undefined) byStudent.set(row.number, [...(byStudent.get(row.number) ?? []), row]);
  }
  const decided = new Map(
    [...byStudent]
      .flatMap(([number, own]) => (names.get(number) ? [own] : byName(own)))
      .flatMap((own) => withOneCounting(own, [fitsWell, fits]))
      .map((row) => [row.entry, row]),
  );
  const collator = new Intl.Collator("en", { numeric: true });
  const all = rows.map((row) => decided.get(row.entry) ?? row);
  return (roster === undefined ? all : withRoster(homework, all, roster)).sort(
    (a, b) => Number(a.number === "") - Number(b.number === "") || collator.compare(a.number, b.number),
  );
}

/** Without a roster, nothing says whose number it is. So no student's hand-in replaces that of another. */
function byName(rows: readonly Row[]): Row[][] {
  const students: Row[][] = [];
  for (const row of rows) {
    const own = students.find((earlier) => earlier.every(({ name }) => isSameName(name, row.name)));
    if (own === undefined) students.push([row]);
    else own.push(row);
  }
  if (students.length === 1) return students;
  return students.map((own) => {
    const others = listed(students.filter((each) => each !== own).map(([first]) => first!.name));
    return own.map((row) => ({ ...row, notes: [`This number was also used by ${others}.`, ...row.notes] }));
  });
}

function withRoster({ tasks }: Homework, rows: readonly Row[], roster: readonly Student[]): Row[] {
  const absent = new Map(roster.map(({ number, name }) => [normalNumber(number), name]));
  const present = rows.map((row) =>
    !row.counts || absent.delete(row.number) ? row : { ...row, notes: ["Not on the roster.", ...row.notes] },
  );
  const problem = "No hand-in has this number.";
  const leadsTo = (number: string): string[] =>
    rows.flatMap((row) =>
      row.namesake?.number === number ? `One with this name has the number ${row.number}, and is not counted.` : [],
    );
  const missing = [...absent].map(([number, name]): Row => ({
    entry: { id: `roster ${number}`, from: "", addedAtMs: 0, content: { problem } },
    ...{ number, name, handIn: undefined, atMs: undefined, counts: true, isMissing: true },
    ...{ points: tasks.map(() => 0), total: 0, notes: [problem, ...leadsTo(number)] },
  }));
  return [...present, ...missing];
}

/**
 * Of a student's hand-ins, the latest one that can be marked counts. Without times, that is the last one added.
 * One whose name does not fit the roster is probably a classmate's with a mistyped number, so it is the last choice.
 */
function withOneCounting(own: readonly Row[], fits: readonly ((row: Row) => boolean)[]): Row[] {
  const marked = own.filter(({ handIn }) => handIn !== undefined);
  const eligible = [...fits.map((fit) => marked.filter(fit)), marked, own].find(({ length }) => length > 0)!;
  const latest = eligible.reduce((a, b) => ((b.atMs ?? 0) >= (a.atMs ?? 0) ? b : a));
  const others = marked.filter((row) => row !== latest);
  const notes = [...latest.notes];
  if (others.length > 0) {
    const which = marked.every(({ atMs }) => atMs !== undefined) ? "latest" : "last one added or dated";
    const whose = eligible.length < marked.length ? " with the roster's name" : "";
    const totals = others.map(
      ({ name, total }) => `${total ?? "no total"}${name === latest.name ? "" : ` as ${name}`}`,
    );
    notes.unshift(`Of ${marked.length} hand-ins, the ${which}${whose} counts. Otherwise: ${listed(totals)}.`);
  }
  if (marked.length > 0 && marked.length < own.length) notes.unshift("Another hand-in with this number is damaged.");
  const replaced = `Replaced by the hand-in from ${latest.entry.from}. Remove that one to make this one count.`;
  return [{ ...latest, notes, counts: true }, ...others.map((row) => ({ ...row, notes: [replaced, ...row.notes] }))];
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
  return { entry, number, name, handIn, points, total, notes, atMs: handIn.atMs ?? entry.sentAtMs, counts: false };
}

/** `rows` are the students' rows, or those that are listed apart. */
export function csvRowsOf({ group, tasks }: Homework, rows: readonly Row[]): CsvRows {
  return [
    ["Group", "Student number", "Name", ...tasks.map(taskTitle), "Total", "Notes", "File", "Written at"],
    ...rows.map(({ entry, handIn, number, name, points, total, notes, atMs }) => {
      const missing = tasks.flatMap((task, i) => (handIn?.answers.has(task) === false ? [`task ${i + 1}`] : []));
      const all = missing.length === 0 ? notes : [...notes, `No answer to ${listed(missing)}.`];
      const marks = [...points, total].map((each) => each ?? "");
      return [group, number, name, ...marks, all.join(" "), entry.from, timeWords(atMs)];
    }),
  ];
}

/** In the lecturer's time zone, in a form that spreadsheets sort. */
export function timeWords(atMs: number | undefined): string {
  return atMs === undefined ? "" : new Date(atMs).toLocaleString("sv", { dateStyle: "short", timeStyle: "short" });
}
