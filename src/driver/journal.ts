/**
 * A journal in front of a storage whose cost is by the record, as IndexedDB's is. A commit appends one packed row.
 * Rows answer reads before the stores do. Memory has their heads and the latest bodies (`journal-row.ts`). `meta`
 * bypasses the journal, in the same transaction, because other tabs read it.
 *
 * A fold takes the oldest rows. It stores their writes that no later row has replaced, flushes, and then removes the
 * rows. It may stop anywhere and be repeated. A key that is written often is hardly ever folded.
 *
 * Once the disk is full, all rows are folded, and commits go straight to the stores until the next start.
 * Limits: `JOURNAL_LIMITS`. Group commit limits the calls that wait.
 */

import { StorageError } from "../base/errors.ts";
import type { KeyRange } from "../core/ring/key-range.ts";
import { ENTRY_WEIGHT, JournalIndex } from "./journal-index.ts";
import { type Entry, type Part, type Row, decodeRow, encodeRow } from "./journal-row.ts";
import {
  type Clock,
  type Durability,
  type RowStorage,
  STORAGE_ROW,
  type ScanPage,
  type ScanRange,
  type Storage,
  type StorageRead,
  type StorageWrite,
  type StoreName,
} from "./ports.ts";

export const JOURNAL_LIMITS = {
  /** Folding begins when the oldest row is this old, or when the rows weigh this much (`#load`). */
  foldAfterMs: 30_000,
  foldAboveBytes: 64 * 1_048_576,
  /** Above this weight, commits wait for folds. */
  bytesMax: 80 * 1_048_576,
  /** A fold takes no further row once it has this many writes or this weight. */
  foldWrites: 128,
  foldBytes: 1_048_576,
  /** A row with values of this size has a body. Memory keeps this much of the latest bodies. */
  bodyFromBytes: 16_384,
  bodiesKeptBytes: 16 * 1_048_576,
};
/** What a row weighs beside its bytes: it takes memory, and time at the next start. */
const ROW_WEIGHT = 2_048;
/** Folding also begins when the rows weigh this many times their current writes, so that a small store stays small. */
const WEIGHT_FACTOR = 5;
/** Bodies take only room on the disk, so the limits allow this many times as much of them. */
const BODY_FACTOR = 6;
const FOLD_AGAIN_MS = 1_000;
/** The number of the row that keeps room for a fold: on a full disk, a fold needs room before it frees any. */
const RESERVE = 0;

/** How a `RowStorage` refuses a write for which it has no room. Nothing of it was stored. */
export class DiskFullError extends StorageError {}

/** Without its entries: most are soon replaced, and a fold decodes them again. */
interface KeptRow extends Omit<Row, "entries"> {
  /** With the body. */
  readonly weight: number;
  readonly dueAt: number;
}

export class Journal implements Storage {
  readonly takesViews = true;
  readonly #storage: RowStorage;
  readonly #clock: Clock;
  readonly #limits: typeof JOURNAL_LIMITS;
  #index: JournalIndex;
  /** Oldest first. */
  #rows: KeptRow[] = [];
  #weight = 0;
  #bodyBytes = 0;
  /** The bodies that memory has, oldest first. */
  #bodies: Part[] = [];
  #keptBytes = 0;
  /** The last row whose append has begun; whose append has ended; and up to which memory agrees with the disk. */
  #begun = 0;
  #ended = 0;
  #known = 0;
  /** Otherwise the storage answers all calls, or refuses them. */
  #isActive = false;
  /** The disk has refused a write for lack of room. */
  #isFull = false;
  #hasReserve = false;
  #commits = 0;
  /** Resolves when the last commit that waits for room has ended. */
  #waiting: Promise<unknown> | undefined;
  #folding: Promise<void> | undefined;
  #slicesPerSecond = (): number => Infinity;
  #pausedUntil = 0;
  /** While the node is busy, age alone starts one fold a second: each costs as much as a hundred requests. */
  #restsUntil = 0;
  #armedFor = Infinity;
  #cancelTimer: (() => void) | undefined;

  constructor(storage: RowStorage, clock: Clock, limits = JOURNAL_LIMITS) {
    this.#storage = storage;
    this.#clock = clock;
    this.#limits = limits;
    this.#index = new JournalIndex(storage);
  }

  async open(slicesPerSecond = this.#slicesPerSecond): Promise<void> {
    this.#slicesPerSecond = slicesPerSecond;
    await this.#storage.open(slicesPerSecond);
    if (this.#isActive || !this.#storage.hasRows) return;
    this.#isActive = true;
    try {
      // These rows are due soon, so that short visits do not pile them up.
      for (const [number, head] of await this.#storage.readRows(RESERVE + 1, Infinity))
        this.#add(decodeRow(number, head), FOLD_AGAIN_MS);
    } catch (error) {
      // Without the rows, the stores would answer with old values.
      await this.close();
      throw error;
    }
    this.#begun = this.#ended = this.#known = Math.max(this.#known, STORAGE_ROW);
    this.#schedule();
  }

  async read(reads: readonly StorageRead[]): Promise<(Uint8Array | undefined)[]> {
    if (this.#known < this.#ended) await this.#catchUp();
    return (this.#isActive ? this.#index : this.#storage).read(reads);
  }

  async scan(store: StoreName, range: ScanRange): Promise<ScanPage> {
    if (this.#known < this.#ended) await this.#catchUp();
    return (this.#isActive ? this.#index : this.#storage).scan(store, range);
  }

  async listKeys(range: KeyRange): Promise<readonly string[] | undefined> {
    if (this.#known < this.#ended) await this.#catchUp();
    return (this.#isActive ? this.#index : this.#storage).listKeys?.(range);
  }

  commit(writes: readonly StorageWrite[], durability: Durability): Promise<void> {
    if (!this.#isActive) return this.#storage.commit(writes, durability);
    const count = ++this.#commits;
    if (this.#waiting === undefined && !this.#mustWait) {
      const wasFull = this.#isFull;
      return this.#append(writes, durability).catch((error: unknown) => {
        // The journal itself may have taken the room. A second try must not overtake a later commit.
        if (wasFull || !(error instanceof DiskFullError) || count !== this.#commits || !this.#isActive) throw error;
        this.#isFull = true;
        return this.commit(writes, durability);
      });
    }
    const commit = this.#makeRoom(this.#waiting).then(() => this.#append(writes, durability));
    const ended = (): void => {
      if (this.#waiting === waiting) this.#waiting = undefined;
    };
    const waiting = (this.#waiting = commit.then(ended, ended));
    return commit;
  }

  /** Leaves the rows for the next start: a page that is closing has no time to fold. */
  async close(): Promise<void> {
    if (this.#waiting !== undefined) await this.#waiting;
    this.#isActive = false;
    this.#cancelTimer?.();
    await this.#storage.close();
    this.#rows = [];
    this.#bodies = [];
    this.#index = new JournalIndex(this.#storage);
  }

  /** What the limits count: the heads, which take memory and time at the next start, or else the bodies. */
  get #load(): number {
    return Math.max(this.#weight - this.#bodyBytes, this.#bodyBytes / BODY_FACTOR);
  }

  get #mustWait(): boolean {
    return this.#known < this.#ended || this.#load > (this.#isFull ? 0 : this.#limits.bytesMax);
  }

  async #makeRoom(earlier: Promise<unknown> | undefined): Promise<void> {
    await earlier;
    try {
      while (this.#isActive && this.#mustWait) await (this.#known < this.#ended ? this.#catchUp() : this.#fold());
    } catch (error) {
      // A disk that has no room for a fold may still have room for this commit.
      if (this.#known < this.#ended || this.#load > this.#limits.bytesMax) throw error;
    }
  }

  async #append(writes: readonly StorageWrite[], durability: Durability): Promise<void> {
    const packed = writes.filter(({ store }) => store !== "meta");
    // Removals of keys that no row has need no row, so a full disk takes them.
    const isDirect = (write: StorageWrite): boolean =>
      this.#known === this.#begun &&
      (write.value === null ? !this.#index.get(write) : this.#isFull && this.#weight === 0);
    if (packed.every(isDirect)) return await this.#storage.append(writes, durability);
    const number = ++this.#begun;
    const row = encodeRow(number, packed, this.#limits.bodyFromBytes);
    const meta = writes.filter(({ store }) => store === "meta");
    try {
      await this.#storage.append(meta, durability, [number, row.head, row.body.bytes]);
      if (this.#known === number - 1) this.#add(row);
    } catch (error) {
      this.#onFailed(error);
      throw error;
    } finally {
      this.#ended = Math.max(this.#ended, number);
      this.#schedule();
    }
    if (!this.#hasReserve && !this.#isFull && this.#weight > this.#limits.foldBytes) this.#reserve();
  }

  #add({ head, body, bodyBytes, entries }: Row, dueInMs = this.#limits.foldAfterMs): void {
    const weight = head.length + bodyBytes + ROW_WEIGHT + entries.length * ENTRY_WEIGHT;
    for (const entry of entries) this.#index.add(entry);
    this.#rows.push({ head, body, bodyBytes, weight, dueAt: this.#clock.now() + dueInMs });
    this.#weight += weight;
    this.#bodyBytes += bodyBytes;
    this.#known = body.number;
    if (body.bytes === undefined) return;
    this.#bodies.push(body);
    this.#keptBytes += bodyBytes;
    while (this.#keptBytes > this.#limits.bodiesKeptBytes) this.#forgetOldestBody();
  }

  #forgetOldestBody(): void {
    const body = this.#bodies.shift()!;
    this.#keptBytes -= body.bytes!.length;
    body.bytes = undefined;
  }

  /** A failed append may have stored its row. Reads must show what the next start will find, so the disk is asked. */
  async #catchUp(): Promise<void> {
    const last = this.#begun;
    for (const [number, head] of await this.#storage.readRows(this.#known + 1, last))
      if (number > this.#known) this.#add(decodeRow(number, head));
    this.#known = Math.max(this.#known, last);
    this.#schedule();
  }

  #reserve(): void {
    this.#hasReserve = true;
    // Twice a fold's weight, because its last row may exceed that. Random, because browsers compress what they store.
    const noise = new Uint32Array(this.#limits.foldBytes >> 1).map(() => Math.random() * 2 ** 32);
    this.#storage
      .append([], "relaxed", [RESERVE, new Uint8Array(noise.buffer)])
      .catch((error) => this.#onFailed(error));
  }

  #onFailed(error: unknown): void {
    if (error instanceof DiskFullError) this.#isFull = true;
  }

  /** Starts a fold if one is due, or sets the timer. Each commit calls it, because timers of hidden tabs are late. */
  #schedule(): void {
    const [oldest] = this.#rows;
    if (!this.#isActive || oldest === undefined || this.#folding !== undefined) return;
    const { foldAboveBytes, foldBytes } = this.#limits;
    const isUrgent =
      this.#isFull || this.#load > foldAboveBytes || this.#weight > WEIGHT_FACTOR * (this.#index.weight + foldBytes);
    const at = Math.max(this.#pausedUntil, isUrgent ? 0 : Math.max(oldest.dueAt, this.#restsUntil));
    const delayMs = at - this.#clock.now();
    if (delayMs <= 0) this.#fold().catch(() => undefined);
    else if (at < this.#armedFor) {
      this.#cancelTimer?.();
      this.#armedFor = at;
      this.#cancelTimer = this.#clock.after(delayMs, () => {
        this.#armedFor = Infinity;
        this.#schedule();
      });
    }
  }

  /** One fold at a time. Each is a slice of the node's background work. */
  #fold(): Promise<void> {
    const ended = (pauseMs: number): void => {
      this.#folding = undefined;
      this.#pausedUntil = this.#clock.now() + pauseMs;
      this.#restsUntil = pauseMs > 0 ? this.#clock.now() + FOLD_AGAIN_MS : 0;
      this.#schedule();
    };
    return (this.#folding ??= this.#foldOldest().then(
      () => ended(1_000 / this.#slicesPerSecond()),
      (error: unknown) => {
        this.#onFailed(error);
        ended(FOLD_AGAIN_MS);
        throw error;
      },
    ));
  }

  async #foldOldest(): Promise<void> {
    if (this.#isFull) await this.#storage.removeRows(RESERVE, RESERVE);
    const rows = this.#rows;
    const found = new Set<Entry>();
    let count = 0;
    let weight = 0;
    while (count < rows.length && found.size < this.#limits.foldWrites && weight < this.#limits.foldBytes) {
      const row = rows[count++]!;
      weight += row.weight;
      for (const write of decodeRow(row.body.number, row.head).entries) {
        const entry = this.#index.get(write);
        if (entry?.part.number === row.body.number) found.add(entry);
      }
    }
    const latest = [...found];
    for (const entry of latest) entry.isNew = false;
    const values = await this.#index.valuesOf(latest);
    // Strict even without writes: the rows may be flushed, so whatever replaces them must be flushed before they go.
    await this.#storage.commit(
      latest.map(({ store, key }, i) => ({ store, key, value: values[i] ?? null })),
      "strict",
    );
    // The entries answer reads until the rows are known to be removed, and by then their bodies are gone.
    for (const [i, entry] of latest.entries()) {
      entry.part = { number: entry.part.number, bytes: values[i] ?? entry.part.bytes };
      entry.at = 0;
    }
    const isLast = count === rows.length;
    const last = rows[count - 1]!.body.number;
    await this.#storage.removeRows(isLast ? RESERVE : rows[0]!.body.number, last);
    for (const entry of latest) this.#index.drop(entry);
    for (const { bodyBytes } of rows.splice(0, count)) this.#bodyBytes -= bodyBytes;
    while ((this.#bodies[0]?.number ?? Infinity) <= last) this.#forgetOldestBody();
    this.#weight -= weight;
    if (isLast) this.#hasReserve = false;
  }
}
