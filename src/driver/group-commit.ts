/**
 * Wraps a storage to put all waiting commits into one transaction. An IndexedDB transaction costs about as much as
 * ten puts inside it, so grouping decides the write throughput. Reads are grouped in the same way.
 *
 * A commit waits, is part of one running transaction, and is then settled. If a transaction fails, all its commits
 * fail, and it is unknown whether they were applied. Limits: the constants below. A call that exceeds what may wait is
 * refused at once with a `StorageError`.
 */

import { StorageError } from "../base/errors.ts";
import type { LeafChange } from "../wire/leaf-row.ts";
import { LeafJournal } from "./leaf-journal.ts";
import type { Clock, Durability, ScanPage, ScanRange, Storage, StorageRead, StorageWrite, StoreName } from "./ports.ts";
import { storedBytes } from "./memory-storage.ts";
import { asError } from "./request-errors.ts";

/** A call is never split, so that a commit stays atomic: a single larger one has a transaction of its own. */
const GROUP_ITEMS_MAX = 4_096;
const GROUP_BYTES_MAX = 8 * 1_048_576;
const WAITING_BYTES_MAX = 64 * 1_048_576;
const WAITING_CALLS_MAX = 65_536;

/** Takes the outcome of a call. The calls of a transaction end in one turn, so the node takes them in one step. */
type Ended<Result> = (outcome: Result | Error) => void;
type Values = (Uint8Array | undefined)[];

/** One commit or read that waits. */
interface Call<Item, Result> {
  readonly items: readonly Item[];
  readonly bytes: number;
  readonly ended: Ended<Result>;
}
interface Commit extends Call<StorageWrite, undefined> {
  readonly leaves: readonly LeafChange[];
  readonly durability: Durability;
}
type Read = Call<StorageRead, Values>;

/**
 * Runs waiting calls in groups, in order, and one group at a time: more at a time would be smaller and cost more. There
 * is no timer: a single call starts in the next microtask.
 */
class Groups<Waiting extends Call<unknown, never>> {
  readonly #clock: Clock | undefined;
  readonly #run: (group: readonly Waiting[]) => Promise<void>;
  #running: Promise<void> | undefined;
  readonly waiting: Waiting[] = [];
  waitingBytes = 0;

  constructor(clock: Clock | undefined, run: (group: readonly Waiting[]) => Promise<void>) {
    this.#clock = clock;
    this.#run = run;
  }

  add(call: Waiting): void {
    this.waiting.push(call);
    this.waitingBytes += call.bytes;
    this.#running ??= this.#runNext();
  }

  /** Resolves when the calls that were added so far have ended. */
  async ended(): Promise<void> {
    const last = this.waiting.at(-1);
    while (last !== undefined && this.waiting.includes(last)) await this.#running;
    await this.#running;
  }

  async #runNext(): Promise<void> {
    await Promise.resolve();
    let count = 0;
    let items = 0;
    let bytes = 0;
    for (const call of this.waiting) {
      const isFull = items + call.items.length > GROUP_ITEMS_MAX || bytes + call.bytes > GROUP_BYTES_MAX;
      if (count > 0 && isFull) break;
      count++;
      items += call.items.length;
      bytes += call.bytes;
    }
    this.waitingBytes -= bytes;
    try {
      await this.#run(this.waiting.splice(0, count));
      // Under load, the messages that have arrived meanwhile add their calls to the next group.
      if (count > 1) await this.#clock?.nextTask?.();
    } finally {
      this.#running = this.waiting.length > 0 ? this.#runNext() : undefined;
    }
  }
}

export class GroupCommit implements Storage {
  readonly #storage: Storage;
  /** Adds the changed sums of Merkle leaves to each transaction, as one row. */
  readonly #journal: LeafJournal;
  readonly #commits: Groups<Commit>;
  readonly #reads: Groups<Read>;
  #closing: Promise<void> | undefined;

  constructor(storage: Storage, clock?: Clock) {
    this.#commits = new Groups(clock, (group) => this.#commit(group));
    this.#reads = new Groups(clock, (group) => this.#read(group));
    this.#storage = storage;
    this.#journal = new LeafJournal(storage);
  }

  open(slicesPerSecond?: () => number): Promise<void> {
    return this.#storage.open(slicesPerSecond);
  }

  /** Loads the sums of all leaves. Call it before the first commit. */
  loadLeaves(): ReturnType<LeafJournal["load"]> {
    if (this.#closing !== undefined) return Promise.reject(closedError());
    return this.#journal.load();
  }

  /**
   * Like `Storage.commit`; the changes of `leaves` are part of the same transaction. The written values are not
   * copied: do not change them until the commit is settled.
   */
  commit(
    writes: readonly StorageWrite[],
    durability: Durability = "relaxed",
    leaves: readonly LeafChange[] = [],
  ): Promise<void> {
    return promised<undefined>((ended) => this.addCommit(writes, durability, leaves, ended));
  }

  /** `commit` without a promise. */
  addCommit(
    writes: readonly StorageWrite[],
    durability: Durability,
    leaves: readonly LeafChange[],
    ended: Ended<undefined>,
  ): void {
    if (this.#closing !== undefined) return refuse(ended, closedError());
    let bytes = 0;
    for (const { key, value } of writes) bytes += storedBytes(key, value ?? undefined);
    const { waiting, waitingBytes } = this.#commits;
    if (waiting.length >= WAITING_CALLS_MAX || (waitingBytes > 0 && waitingBytes + bytes > WAITING_BYTES_MAX))
      return refuse(
        ended,
        new StorageError(
          `The disk is behind: ${waiting.length} commits with ${waitingBytes} bytes wait for it. ` +
            "This one was not written; what was acknowledged before is safe. Write more slowly.",
        ),
      );
    this.#commits.add({ items: writes, leaves, durability, bytes, ended });
  }

  /** Resolves when the commits that were called so far have ended. */
  committed(): Promise<void> {
    return this.#commits.ended();
  }

  /**
   * A read sees the commits that had resolved before it was called, and no others need to be visible: the node
   * never reads a key while it writes it.
   */
  read(reads: readonly StorageRead[]): Promise<Values> {
    return promised((ended) => this.addRead(reads, ended));
  }

  /** `read` without a promise. */
  addRead(reads: readonly StorageRead[], ended: Ended<Values>): void {
    if (this.#closing !== undefined) return refuse(ended, closedError());
    if (this.#reads.waiting.length >= WAITING_CALLS_MAX)
      return refuse(
        ended,
        new StorageError(
          `The disk is behind: ${WAITING_CALLS_MAX} reads wait for it. Nothing was changed. Read more slowly.`,
        ),
      );
    this.#reads.add({ items: reads, bytes: 0, ended });
  }

  /** Scans are not grouped: each is a transaction of its own. */
  scan(store: StoreName, range: ScanRange): Promise<ScanPage> {
    if (this.#closing !== undefined) return Promise.reject(closedError());
    return this.#storage.scan(store, range);
  }

  /** Refuses new calls, waits for the earlier ones, and closes the wrapped storage. */
  close(): Promise<void> {
    this.#closing ??= Promise.all([this.#commits.ended(), this.#reads.ended()])
      .then(() => this.#journal.idle())
      .then(() => this.#storage.close());
    return this.#closing;
  }

  async #commit(group: readonly Commit[]): Promise<void> {
    // Plain loops: `flatMap` is many times slower.
    const leaves: LeafChange[] = [];
    const writes: StorageWrite[] = [];
    let durability: Durability = "relaxed";
    const refusals = this.#storage.refusals?.(group.map(({ items }) => items));
    for (const commit of refusals ? group.filter((_, i) => !refusals[i]) : group) {
      for (const change of commit.leaves) leaves.push(change);
      for (const write of commit.items) writes.push(write);
      if (commit.durability === "strict") durability = "strict";
    }
    let failure: Error | undefined;
    try {
      if (leaves.length > 0) writes.push(this.#journal.row(leaves));
      await this.#storage.commit(writes, durability);
      this.#journal.tidy();
    } catch (error) {
      failure = asError(error);
    }
    group.forEach(({ ended }, i) => ended(refusals?.[i] ?? failure));
  }

  async #read(group: readonly Read[]): Promise<void> {
    const reads: StorageRead[] = [];
    for (const { items } of group) for (const read of items) reads.push(read);
    let values: Values | Error;
    try {
      values = await this.#storage.read(reads);
    } catch (error) {
      values = asError(error);
    }
    let at = 0;
    for (const { items, ended } of group)
      ended(values instanceof Error ? values : values.slice(at, (at += items.length)));
  }
}

function promised<Result>(call: (ended: Ended<Result>) => void): Promise<Result> {
  return new Promise((resolve, reject) =>
    call((outcome) => (outcome instanceof Error ? reject(outcome) : resolve(outcome))),
  );
}

/** Not at once: the caller may be in the middle of a step. */
function refuse(ended: Ended<never>, error: StorageError): void {
  void Promise.resolve(error).then(ended);
}

export function closedError(): StorageError {
  return new StorageError(
    "The storage is closed. Nothing was written; what was acknowledged before is safe. Open the store again.",
  );
}
