/**
 * A journal in front of a storage that has a high cost per record, such as IndexedDB. Each commit appends one packed
 * journal entry (`Row`, see `journal-row.ts`). Reads consult the journal before the stores. All entry headers and the
 * most recent payloads are kept in memory. Writes to `meta` bypass the journal, within the same transaction, because
 * other tabs read that store. The rows of tables are stored there too.
 *
 * A checkpoint takes the oldest entries, stores those of their writes that no later entry has replaced, flushes, and
 * then removes the entries. It can be interrupted at any point and safely repeated. A frequently written key is rarely
 * checkpointed. Small records go into pages (`packed-records.ts`).
 *
 * Once the disk is full, all entries are checkpointed, and commits go directly to the stores until the next restart.
 * Limits: `JOURNAL_LIMITS`. Group commit limits the number of queued calls.
 *
 * If sustained writes cover more data than the journal holds, most are checkpointed individually, at about ten times
 * the cost of a packed write. The journal's memory is in addition to the node's cache. Closing runs no checkpoint.
 * Chromium reclaims deleted entries with a delay, so a full disk may reject writes for a while after a checkpoint.
 */

import { StorageError } from "../../base/errors.ts";
import type { KeyRange } from "../../core/dynamo/ring/key-range.ts";
import { ENTRY_WEIGHT, JournalIndex } from "./journal-index.ts";
import { type Entry, type Part, REMOVED, type Row, decodeRow, encodeRow } from "./journal-row.ts";
import { PACKING_LIMITS, PackedRecords } from "./packed-records.ts";
import {
  type Clock,
  type Durability,
  type RecordFilter,
  type RowStorage,
  type ScanPage,
  type ScanRange,
  type Storage,
  type StorageRead,
  type StorageWrite,
  type StoreName,
} from "./ports.ts";

/** In these option names, "fold" means checkpoint and "body" means payload. */
export const JOURNAL_LIMITS = {
  /** Checkpointing starts when the oldest entry reaches this age, or when `#load` exceeds this size. */
  foldAfterMs: 30_000,
  foldAboveBytes: 64 * 1_048_576,
  /** Above this size, commits wait for checkpoints. */
  bytesMax: 80 * 1_048_576,
  /** A checkpoint stops adding entries once it has this many writes or this many bytes. */
  foldWrites: 128,
  foldBytes: 1_048_576,
  /** An entry whose values reach the first size gets a separate payload. The second size limits the payload cache. */
  bodyFromBytes: 16_384,
  bodiesKeptBytes: 16 * 1_048_576,
  ...PACKING_LIMITS,
};
/** Writes that go into pages count as this share of a write, so that each page is rewritten for several of them. */
const PACKED_SHARE = 1 / 16;
/** The overhead of a journal entry, in bytes. It accounts for memory and for replay time at the next startup. */
const ROW_WEIGHT = 2_048;
/**
 * Checkpointing also starts when the journal is this many times larger than its live writes, so that a small store
 * stays small.
 */
const WEIGHT_FACTOR = 5;
/** Payloads use only disk space, so their size limits are higher by this factor. */
const BODY_FACTOR = 6;
const CHECKPOINT_AGAIN_MS = 1_000;
/** The number of the entry that reserves disk space. On a full disk, a checkpoint needs space before it frees any. */
const RESERVE = 0;

/** Thrown by a `RowStorage` that has no space for a write. No part of the write was stored. */
export class DiskFullError extends StorageError {}

/** A journal entry without its decoded writes: most are soon replaced, and a checkpoint can decode them again. */
interface KeptRow extends Omit<Row, "entries"> {
  /** Includes the payload. */
  readonly weight: number;
  readonly dueAt: number;
}

export class Journal implements Storage {
  readonly takesViews = true;
  readonly #storage: RowStorage;
  readonly #clock: Clock;
  readonly #limits: typeof JOURNAL_LIMITS;
  #packed!: PackedRecords;
  #index!: JournalIndex;
  /** Oldest first. */
  #rows: KeptRow[] = [];
  #weight = 0;
  #bodyBytes = 0;
  /** The payloads cached in memory, oldest first. */
  #bodies: Part[] = [];
  #keptBytes = 0;
  /** Entry numbers: the last append that began, the last that ended, and the last for which memory matches the disk. */
  #begun = 0;
  #ended = 0;
  #known = 0;
  /** While false, all calls are passed directly to the underlying storage. */
  #isActive = false;
  /** The disk has rejected a write for lack of space. */
  #isFull = false;
  #hasReserve = false;
  /** Records are moving from rows to pages, so no write may bypass the journal. */
  #isPacking = false;
  /** When the small records that were read from rows are packed. */
  #packAt = 0;
  #commits = 0;
  /** Resolves when the last commit that is waiting for space has completed. */
  #waiting: Promise<unknown> | undefined;
  #checkpointing: Promise<void> | undefined;
  #slicesPerSecond = (): number => Infinity;
  #pausedUntil = 0;
  /**
   * While the node is busy, entry age triggers at most one checkpoint per second, because a checkpoint costs as much as
   * a hundred requests.
   */
  #restsUntil = 0;
  #armedFor = Infinity;
  #cancelTimer: (() => void) | undefined;

  constructor(storage: RowStorage, clock: Clock, limits = JOURNAL_LIMITS) {
    this.#storage = storage;
    this.#clock = clock;
    this.#limits = limits;
    this.#forget();
  }

  #forget(): void {
    this.#rows = [];
    this.#bodies = [];
    this.#packed = new PackedRecords(this.#storage, this.#limits, () => {
      // The page that has read them may be busy showing them.
      this.#packAt = this.#clock.now() + CHECKPOINT_AGAIN_MS;
      this.#schedule();
    });
    this.#index = new JournalIndex(this.#packed);
  }

  async open(slicesPerSecond?: () => number): Promise<void> {
    this.#slicesPerSecond = slicesPerSecond ?? this.#slicesPerSecond;
    await this.#storage.open(slicesPerSecond);
    if (this.#isActive) return;
    this.#isActive = true;
    try {
      const [rows] = await Promise.all([this.#storage.readRows(RESERVE + 1, Infinity), this.#packed.open()]);
      // Checkpoint these entries soon, so that they do not accumulate over many short page visits.
      for (const [number, head] of rows) this.#add(decodeRow(number, head), CHECKPOINT_AGAIN_MS);
    } catch (error) {
      // Without the journal entries, the stores would return stale values.
      await this.close();
      throw error;
    }
    this.#begun = this.#ended = this.#known;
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

  async listKeys(range: KeyRange, filter?: RecordFilter): Promise<readonly string[] | undefined> {
    if (this.#known < this.#ended) await this.#catchUp();
    return (this.#isActive ? this.#index : this.#storage).listKeys?.(range, filter);
  }

  peekRecord(key: string): Uint8Array | undefined {
    return this.#known < this.#ended ? undefined : this.#index.peek(key, this.#limits.packedRecordBytesMax);
  }

  commit(writes: readonly StorageWrite[], durability: Durability): Promise<void> {
    if (!this.#isActive) return this.#storage.commit(writes, durability);
    const count = ++this.#commits;
    if (this.#waiting === undefined && !this.#mustWait) {
      const wasFull = this.#isFull;
      return this.#append(writes, durability).catch((error: unknown) => {
        // The journal itself may have used up the space, so retry, unless that would overtake a later commit.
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

  /** Leaves the entries for the next startup, because a closing page has no time for a checkpoint. */
  async close(): Promise<void> {
    if (this.#waiting !== undefined) await this.#waiting;
    this.#isActive = false;
    this.#cancelTimer?.();
    await this.#storage.close();
    this.#forget();
  }

  /**
   * The size that the limits apply to: the headers, which cost memory and startup time, or the payloads divided by
   * BODY_FACTOR, whichever is larger.
   */
  get #load(): number {
    return Math.max(this.#weight - this.#bodyBytes, this.#bodyBytes / BODY_FACTOR);
  }

  get #mustWait(): boolean {
    return this.#known < this.#ended || this.#load > (this.#isFull ? 0 : this.#limits.bytesMax);
  }

  async #makeRoom(earlier: Promise<unknown> | undefined): Promise<void> {
    await earlier;
    try {
      while (this.#isActive && this.#mustWait) await (this.#known < this.#ended ? this.#catchUp() : this.#checkpoint());
    } catch (error) {
      // A disk that has no space for a checkpoint may still have space for this commit.
      if (this.#known < this.#ended || this.#load > this.#limits.bytesMax) throw error;
    }
  }

  async #append(writes: readonly StorageWrite[], durability: Durability): Promise<void> {
    const packed = writes.filter(({ store }) => store !== "meta");
    // Deleting a key that has only a row needs no journal entry, so it succeeds even on a full disk.
    const isDirect = (write: StorageWrite): boolean =>
      this.#known === this.#begun &&
      !this.#isPacking &&
      !this.#packed.mayHave(write) &&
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
    while (this.#keptBytes > this.#limits.bodiesKeptBytes) this.#evictOldestBody();
  }

  #evictOldestBody(): void {
    const body = this.#bodies.shift()!;
    this.#keptBytes -= body.bytes!.length;
    body.bytes = undefined;
  }

  /**
   * A failed append may still have stored its entry. Reads must match what the next startup will find, so reload the
   * uncertain entries from disk.
   */
  async #catchUp(): Promise<void> {
    const last = this.#begun;
    for (const [number, head] of await this.#storage.readRows(this.#known + 1, last))
      if (number > this.#known) this.#add(decodeRow(number, head));
    this.#known = Math.max(this.#known, last);
    this.#schedule();
  }

  #reserve(): void {
    this.#hasReserve = true;
    // Reserve twice the size of a checkpoint, because its last entry may overshoot the limit. The bytes are noise
    // from a xorshift generator, because browsers compress what they store.
    const noise = new Uint32Array(this.#limits.foldBytes >> 1);
    for (let at = 0, state = 1; at < noise.length; at++) {
      state ^= state << 13;
      state ^= state >>> 17;
      noise[at] = state ^= state << 5;
    }
    this.#storage
      .append([], "relaxed", [RESERVE, new Uint8Array(noise.buffer)])
      .catch((error) => this.#onFailed(error));
  }

  #onFailed(error: unknown): void {
    if (error instanceof DiskFullError) this.#isFull = true;
  }

  /**
   * Starts a checkpoint if one is due, or else sets the timer. Every commit calls this too, because hidden tabs
   * throttle timers.
   */
  #schedule(): void {
    const [oldest] = this.#rows;
    const packAt = this.#packed.hasLoose && !this.#isFull ? this.#packAt : Infinity;
    if (!this.#isActive || (oldest === undefined && packAt === Infinity) || this.#checkpointing !== undefined) return;
    const { foldAboveBytes, foldBytes } = this.#limits;
    const isLarge = this.#load > foldAboveBytes || this.#weight > WEIGHT_FACTOR * (this.#index.weight + foldBytes);
    const isUrgent = oldest !== undefined && (this.#isFull || isLarge);
    const dueAt = isUrgent ? 0 : Math.max(Math.min(oldest?.dueAt ?? Infinity, packAt), this.#restsUntil);
    const at = Math.max(this.#pausedUntil, dueAt);
    const delayMs = at - this.#clock.now();
    const isRowDue = isUrgent || (oldest !== undefined && oldest.dueAt <= packAt);
    if (delayMs <= 0) this.#checkpoint(isRowDue ? "oldest" : "loose").catch(() => undefined);
    else if (at < this.#armedFor) {
      this.#cancelTimer?.();
      this.#armedFor = at;
      this.#cancelTimer = this.#clock.after(delayMs, () => {
        this.#armedFor = Infinity;
        this.#schedule();
      });
    }
  }

  /** Runs one checkpoint at a time. Each checkpoint counts as one slice of the node's background work. */
  #checkpoint(what: "oldest" | "loose" = "oldest"): Promise<void> {
    const ended = (pauseMs: number): void => {
      this.#checkpointing = undefined;
      this.#pausedUntil = this.#clock.now() + pauseMs;
      this.#restsUntil = pauseMs > 0 ? this.#clock.now() + CHECKPOINT_AGAIN_MS : 0;
      this.#schedule();
    };
    return (this.#checkpointing ??= (what === "oldest" ? this.#checkpointOldest() : this.#packLoose()).then(
      () => ended(1_000 / this.#slicesPerSecond()),
      (error: unknown) => {
        this.#onFailed(error);
        ended(CHECKPOINT_AGAIN_MS);
        throw error;
      },
    ));
  }

  async #packLoose(): Promise<void> {
    this.#isPacking = true;
    await this.#packed.packLoose().finally(() => (this.#isPacking = false));
  }

  async #checkpointOldest(): Promise<void> {
    if (this.#isFull) await this.#storage.removeRows(RESERVE, RESERVE);
    const rows = this.#rows;
    const found = new Set<Entry>();
    let count = 0;
    let writes = 0;
    let weight = 0;
    while (count < rows.length && writes < this.#limits.foldWrites && weight < this.#limits.foldBytes) {
      const row = rows[count++]!;
      weight += row.weight;
      for (const write of decodeRow(row.body.number, row.head).entries) {
        const entry = this.#index.get(write);
        if (entry?.part.number !== row.body.number || found.has(entry)) continue;
        found.add(entry);
        const isPacked =
          entry.length === REMOVED ? this.#packed.mayHave(entry) : this.#packed.takes(entry, entry.length);
        writes += isPacked ? PACKED_SHARE : 1;
      }
    }
    const latest = [...found];
    for (const entry of latest) entry.isNew = false;
    const values = await this.#index.valuesOf(latest);
    // Commit strictly even if there are no writes. The old entries may already be flushed, so the later entries that
    // replace them must be flushed before the old entries are removed.
    await this.#packed.commit(
      latest.map(({ store, key }, i) => ({ store, key, value: values[i] ?? null })),
      this.#isFull,
    );
    // The index serves these writes until the removal is confirmed, but their payloads may be gone from disk before
    // then. Keep the values in memory.
    for (const [i, entry] of latest.entries()) {
      entry.part = { number: entry.part.number, bytes: values[i] ?? entry.part.bytes };
      entry.at = 0;
    }
    const isLast = count === rows.length;
    const last = rows[count - 1]!.body.number;
    await this.#storage.removeRows(isLast ? RESERVE : rows[0]!.body.number, last);
    for (const entry of latest) this.#index.drop(entry);
    for (const { bodyBytes } of rows.splice(0, count)) this.#bodyBytes -= bodyBytes;
    while ((this.#bodies[0]?.number ?? Infinity) <= last) this.#evictOldestBody();
    this.#weight -= weight;
    if (isLast) this.#hasReserve = false;
  }
}
