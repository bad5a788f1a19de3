/**
 * Small records in IndexedDB: a lecturer's homework and rosters, and students' drafts. Pages read a reactive copy in
 * memory, which is complete once `loaded` resolves and follows the writes of other tabs. Each task has its own record,
 * so that two tabs do not overwrite each other.
 *
 * If storage is blocked or full, records stay in memory until the page is reloaded, and `isUnsaved` reports it.
 */

import { type IDBPDatabase, openDB } from "idb";
import { SvelteMap, SvelteSet } from "svelte/reactivity";
import type { Answer, Student } from "./hand-in.ts";
import { type Homework, idOf } from "./homework.ts";
import type { Roster } from "./roster.ts";

const DATABASE = "tabring-homework-records";
const STORE = "records";

const records = new SvelteMap<string, unknown>();
const unsaved = new SvelteSet<string>();
const otherTabs = new BroadcastChannel(DATABASE);
otherTabs.onmessage = ({ data }: MessageEvent<[string, unknown]>) => remember(...data);

// The connection stays open, so that a write starts at once even if the tab is closed right after it.
const opened = open();

/** Async because `openDB` throws instead of rejecting if storage is blocked. */
async function open(): Promise<IDBPDatabase> {
  return await openDB(DATABASE, 1, {
    upgrade: (fresh) => fresh.createObjectStore(STORE),
    blocking: () => void opened.then((database) => database.close()),
  });
}

export const loaded = load().catch(() => void unsaved.add(""));

async function load(): Promise<void> {
  const { store } = (await opened).transaction(STORE);
  const [names, values] = await Promise.all([store.getAllKeys(), store.getAll()]);
  for (const [i, name] of names.entries()) remember(name as string, values[i]);
}

export function isUnsaved(): boolean {
  return unsaved.size > 0;
}

function remember(name: string, value: unknown): void {
  if (value === undefined) records.delete(name);
  else records.set(name, value);
}

/** Undefined deletes the record. Never rejects. */
async function write(name: string, value: unknown): Promise<void> {
  remember(name, value);
  try {
    otherTabs.postMessage([name, value]);
    const transaction = (await opened).transaction(STORE, "readwrite");
    const request = value === undefined ? transaction.store.delete(name) : transaction.store.put(value, name);
    transaction.commit();
    await Promise.all([request, transaction.done]);
    unsaved.delete(name);
  } catch {
    unsaved.add(name);
  }
}

function readAll<Value>(folder: string): Value[] {
  return [...records].flatMap(([name, value]) => (name.startsWith(folder) ? [value as Value] : []));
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
  return (records.get(`set/${idOf(homework)}`) as OwnHomework | undefined)?.markingKey;
}

export async function saveOwnHomework(homework: Homework, markingKey: string): Promise<void> {
  if (markingKeyOf(homework) !== markingKey)
    await write(`set/${idOf(homework)}`, { homework, markingKey, addedAtMs: Date.now() });
}

export async function removeOwnHomework(homework: Homework): Promise<void> {
  await Promise.all([saveRoster(homework, undefined), write(`set/${idOf(homework)}`, undefined)]);
}

export function rosterOf(homework: Homework): Roster | undefined {
  return records.get(`roster/${idOf(homework)}`) as Roster | undefined;
}

export function saveRoster(homework: Homework, roster: Roster | undefined): Promise<void> {
  return write(`roster/${idOf(homework)}`, roster);
}

export interface Draft {
  readonly task: string;
  readonly answer: Answer;
  /** Whether the student's own page found the run or the code right. It is not part of the hand-in. */
  readonly isSolved?: boolean;
}

/** A second student who has entered the same number in this browser has a `folder`, which is otherwise the number. */
export interface SavedStudent extends Student {
  readonly folder?: string;
}

export const folderOf = ({ number, folder = number }: SavedStudent): string => folder;

/** One student's work on one homework. */
export class Drafts {
  readonly #folder: string;

  constructor(homework: Homework, student: SavedStudent) {
    this.#folder = `work/${idOf(homework)}/${encodeURIComponent(folderOf(student))}/`;
  }

  get(task: string): Draft | undefined {
    return records.get(this.#folder + task) as Draft | undefined;
  }

  save(draft: Draft): void {
    void write(this.#folder + draft.task, draft);
  }

  remove(task: string): void {
    void write(this.#folder + task, undefined);
  }
}

const studentRecord = (homework: Homework, student: SavedStudent): string =>
  `students/${idOf(homework)}/${folderOf(student)}`;

/** The students who have worked on this homework in this browser. */
export function studentsOf(homework: Homework): SavedStudent[] {
  return readAll(`students/${idOf(homework)}/`);
}

export function removeStudent(homework: Homework, student: Student): void {
  const drafts = new Drafts(homework, student);
  for (const task of homework.tasks) drafts.remove(task);
  void write(studentRecord(homework, student), undefined);
}

/** The student's folder by homework, for a tab without `sessionStorage`. */
const working = new SvelteMap<string, string>();

/** The choice lasts as long as the tab, so that the next student at a shared computer is asked who they are. */
export function chooseStudent(homework: Homework, student: Student | undefined): void {
  if (student !== undefined) void write(studentRecord(homework, student), student);
  const folder = student === undefined ? "" : folderOf(student);
  working.set(idOf(homework), folder);
  try {
    sessionStorage.setItem(`tabring-homework-${idOf(homework)}`, folder);
  } catch {
    // After a reload, the page asks again.
  }
}

export function chosenStudent(homework: Homework): Student | undefined {
  try {
    const folder = working.get(idOf(homework)) ?? sessionStorage.getItem(`tabring-homework-${idOf(homework)}`);
    return studentsOf(homework).find((student) => folderOf(student) === folder);
  } catch {
    return undefined; // storage is blocked
  }
}
