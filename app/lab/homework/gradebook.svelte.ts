/**
 * The hand-ins of one homework on the lecturer's computer. The gradebook stores them with their marks in IndexedDB,
 * and marks them one after the other. Marking that a reload interrupts continues afterwards.
 */

import { type IDBPDatabase, openDB } from "idb";
import { count } from "../../shared/words.ts";
import { md5Hex } from "../../state/hash.ts";
import { type Given, findInGiven } from "./given-files.ts";
import type { HandIn } from "./hand-in.ts";
import { type Homework, idOf, seedOf } from "./homework.ts";
import type { Mark } from "./mark.ts";
import { Marker } from "./marker.ts";
import { type Entry, rowsOf } from "./results.ts";
import { rosterOf } from "./saved.svelte.ts";

const STORE = "hand-ins";
const ENTRIES_MAX = 2_000;

export class Gradebook {
  readonly homework: Homework;
  readonly #id: string;
  readonly #marker = new Marker();
  readonly #loaded: Promise<void>;
  #isMarking = false;
  #isClosed = false;
  #entries = $state.raw<readonly Entry[]>([]);
  isLoaded = $state(false);
  /** Whether storage has failed, so that the list may be incomplete after a reload. */
  isUnsaved = $state(false);
  /** The outcome of the last addition. */
  notice = $state("");
  readonly rows = $derived.by(() => rowsOf(this.homework, this.#entries, rosterOf(this.homework)?.students));
  readonly waiting = $derived(this.rows.filter(({ handIn, entry }) => handIn && entry.marks === undefined));

  constructor(homework: Homework) {
    this.homework = homework;
    this.#id = idOf(homework);
    this.#loaded = this.#withStore(async (database) => {
      const stored = (await database.getAll(STORE, this.#range)) as Entry[];
      this.#entries = stored.sort((a, b) => a.addedAtMs - b.addedAtMs);
      void this.#markWaiting();
    }).then(() => void (this.isLoaded = true));
  }

  /** Adds every hand-in in the files and folders. A file without one gets a row, too. */
  async add(files: readonly Given[]): Promise<void> {
    this.notice = "Reading…";
    const found: Omit<Entry, "addedAtMs">[] = [];
    for (const file of files)
      for (const each of await findInGiven(file))
        found.push({ ...each, id: md5Hex(JSON.stringify([each.from, each.content])) });
    await this.#loaded;
    const known = this.#entries.map(({ id }) => id);
    const fresh = found.filter(({ id }) => !known.includes(id) && known.push(id));
    // Distinct times keep the order after a reload.
    const startMs = Math.max(Date.now(), (this.#entries.at(-1)?.addedAtMs ?? 0) + 1);
    const room = Math.max(0, ENTRIES_MAX - this.#entries.length);
    const added = fresh.slice(0, room).map((each, i) => ({ ...each, addedAtMs: startMs + i }));
    this.#entries = [...this.#entries, ...added];
    this.notice = `Added ${count(added.length, "row")}.`;
    if (fresh.length < found.length) this.notice += ` Already in the list: ${found.length - fresh.length}.`;
    if (added.length < fresh.length)
      this.notice += ` Not added, because a homework holds at most ${ENTRIES_MAX}: ${fresh.length - added.length}.`;
    await this.#save(added);
    void this.#markWaiting();
  }

  async markAgain(entry: Entry): Promise<void> {
    await this.#change(entry.id, { marks: undefined });
    void this.#markWaiting();
  }

  /** Counts the hand-in for the student with this number. Undefined takes that back. */
  assign(entry: Entry, assignedTo: string | undefined): Promise<void> {
    return this.#change(entry.id, { assignedTo });
  }

  async remove(entry: Entry): Promise<void> {
    this.#entries = this.#entries.filter(({ id }) => id !== entry.id);
    this.notice = `Removed the row from ${entry.from}.`;
    await this.#withStore((database) => database.delete(STORE, [this.#id, entry.id]));
    // A copy of the removed hand-in may count now.
    void this.#markWaiting();
  }

  async removeAll(): Promise<void> {
    this.#entries = [];
    await this.#withStore((database) => database.delete(STORE, this.#range));
  }

  close(): void {
    this.#isClosed = true;
    this.#marker.close();
  }

  async #markWaiting(): Promise<void> {
    if (this.#isMarking) return;
    this.#isMarking = true;
    while (!this.#isClosed && this.waiting.length > 0) {
      const { entry, handIn } = this.waiting[0]!;
      const marks = await this.#marksOf(handIn!);
      if (marks !== undefined) await this.#change(entry.id, { marks });
    }
    this.#isMarking = false;
  }

  /** Returns undefined if the page was left in the meantime. */
  async #marksOf({ number, answers }: HandIn): Promise<Entry["marks"]> {
    const seed = seedOf(this.homework, number);
    const marks: Record<string, Mark> = {};
    for (const task of this.homework.tasks) {
      const answer = answers.get(task);
      if (answer !== undefined) marks[task] = await this.#marker.mark({ task, seed, answer });
      if (this.#isClosed) return undefined;
    }
    return marks;
  }

  /** Does nothing if the entry has been removed. The change is stored before it is shown. */
  async #change(id: string, fields: Pick<Entry, "marks" | "assignedTo">): Promise<void> {
    await this.#save(this.#entries.filter((entry) => entry.id === id).map((entry) => ({ ...entry, ...fields })));
    this.#entries = this.#entries.map((entry) => (entry.id === id ? { ...entry, ...fields } : entry));
  }

  #save(entries: readonly Entry[]): Promise<void> {
    return this.#withStore((database) => {
      const { store, done } = database.transaction(STORE, "readwrite");
      return Promise.all([...entries.map((entry) => store.put(entry, [this.#id, entry.id])), done]);
    });
  }

  /** In IndexedDB's order of keys, an array follows every string. */
  get #range(): IDBKeyRange {
    return IDBKeyRange.bound([this.#id], [this.#id, []]);
  }

  async #withStore(work: (database: IDBPDatabase) => Promise<unknown>): Promise<void> {
    try {
      const database = await openDB("tabring-homework", 1, { upgrade: (fresh) => fresh.createObjectStore(STORE) });
      await work(database).finally(() => database.close());
    } catch {
      this.isUnsaved = true;
    }
  }
}
