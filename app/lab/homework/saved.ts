/**
 * Small records in `localStorage`: a lecturer's list of homework, and students' drafts. Writes are synchronous, so a
 * draft survives closing the tab at once. Each task has its own record, so that two tabs do not overwrite each other.
 *
 * If storage is blocked or full, records stay in memory until the page is reloaded, and `isUnsaved` reports it.
 */

import type { Answer, Student } from "./hand-in.ts";
import { type Homework, idOf } from "./homework.ts";

const PREFIX = "tabring-homework-1/";
const unsaved = new Map<string, string>();

export function isUnsaved(): boolean {
  return unsaved.size > 0;
}

function write(name: string, value: unknown): void {
  const text = JSON.stringify(value);
  try {
    localStorage.setItem(PREFIX + name, text);
    unsaved.delete(PREFIX + name);
  } catch {
    unsaved.set(PREFIX + name, text);
  }
}

function namesUnder(folder: string): string[] {
  const names = new Set(unsaved.keys());
  try {
    for (const name of Object.keys(localStorage)) names.add(name);
  } catch {
    // Storage is blocked.
  }
  return [...names].filter((name) => name.startsWith(PREFIX + folder));
}

function readAll<Value>(folder: string): Value[] {
  return namesUnder(folder).flatMap((name) => {
    try {
      return [JSON.parse(unsaved.get(name) ?? localStorage.getItem(name) ?? "") as Value];
    } catch {
      return [];
    }
  });
}

function removeAll(folder: string): void {
  for (const name of namesUnder(folder)) {
    unsaved.delete(name);
    try {
      localStorage.removeItem(name);
    } catch {
      // Storage is blocked.
    }
  }
}

export interface OwnHomework {
  readonly homework: Homework;
  readonly markingKey: string;
  readonly addedAtMs: number;
}

/** Newest first. */
export function ownHomework(): OwnHomework[] {
  return readAll<OwnHomework>("set/").sort((a, b) => b.addedAtMs - a.addedAtMs);
}

export function markingKeyOf(homework: Homework): string | undefined {
  return readAll<OwnHomework>(`set/${idOf(homework)}`)[0]?.markingKey;
}

export function saveOwnHomework(homework: Homework, markingKey: string): void {
  if (markingKeyOf(homework) !== markingKey)
    write(`set/${idOf(homework)}`, { homework, markingKey, addedAtMs: Date.now() });
}

export function removeOwnHomework(homework: Homework): void {
  removeAll(`set/${idOf(homework)}`);
}

export interface Draft {
  readonly task: string;
  readonly answer: Answer;
  /** Whether the student's own page found the run or the code right. It is not part of the hand-in. */
  readonly isSolved?: boolean;
}

/** One student's work on one homework. */
export class Drafts {
  readonly #folder: string;

  constructor(homework: Homework, { number }: Student) {
    this.#folder = `work/${idOf(homework)}/${encodeURIComponent(number)}/`;
  }

  get(task: string): Draft | undefined {
    return readAll<Draft>(`${this.#folder}${task}/`)[0];
  }

  save(draft: Draft): void {
    write(`${this.#folder}${draft.task}/`, draft);
  }

  remove(task: string): void {
    removeAll(`${this.#folder}${task}/`);
  }
}

const studentRecord = (homework: Homework, { number }: Student): string =>
  `students/${idOf(homework)}/${encodeURIComponent(number)}/`;

/** The students who have worked on this homework in this browser. */
export function studentsOf(homework: Homework): Student[] {
  return readAll(`students/${idOf(homework)}/`);
}

export function removeStudent(homework: Homework, student: Student): void {
  const drafts = new Drafts(homework, student);
  for (const task of homework.tasks) drafts.remove(task);
  removeAll(studentRecord(homework, student));
}

/** The student number by homework, for a tab without `sessionStorage`. */
const working = new Map<string, string>();

/** The choice lasts as long as the tab, so that the next student at a shared computer is asked who they are. */
export function chooseStudent(homework: Homework, student: Student | undefined): void {
  if (student !== undefined) write(studentRecord(homework, student), student);
  working.set(idOf(homework), student?.number ?? "");
  try {
    sessionStorage.setItem(PREFIX + idOf(homework), student?.number ?? "");
  } catch {
    // After a reload, the page asks again.
  }
}

export function chosenStudent(homework: Homework): Student | undefined {
  try {
    const number = working.get(idOf(homework)) ?? sessionStorage.getItem(PREFIX + idOf(homework));
    return studentsOf(homework).find((student) => student.number === number);
  } catch {
    return undefined; // storage is blocked
  }
}
