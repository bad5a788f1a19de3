/**
 * A storage wrapper that batches all queued commits into one transaction. An IndexedDB transaction costs about as much
 * as ten puts inside it, so batching determines write throughput. Reads are batched in the same way.
 *
 * A commit is queued, runs as part of one transaction, and is then settled. If a transaction fails, all of its commits
 * fail, and it is unknown whether they were applied. Limits: the constants below. A call that would overflow the queue
 * is rejected immediately with a `StorageError`.
 */

import { StorageError } from "../../base/errors.ts";
import type { LeafChange } from "../wire/leaf-row.ts";
import { LeafJournal } from "./leaf-journal.ts";
import type { Clock, Durability, ScanPage, ScanRange, Storage, StorageRead, StorageWrite, StoreName } from "./ports.ts";
import { storedBytes } from "./memory-storage.ts";
import { NoRoomError } from "./no-room.ts";
import { asError } from "./request-errors.ts";

/** Commits must stay atomic, so a call is never split. A call above these limits gets its own transaction. */
const GROUP_ITEMS_MAX = 4_096;
const GROUP_BYTES_MAX = 8 * 1_048_576;
const WAITING_BYTES_MAX = 64 * 1_048_576;
const WAITING_CALLS_MAX = 65_536;

/**
 * Receives the outcome of a call. All calls of a transaction complete in one turn, so the node can process them in a
 * single step.
 */
type Ended<Result> = (outcome: Result | Error) => void;
type Values = (Uint8Array | undefined)[];

/** A queued commit or read. */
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
 * Runs queued calls in groups, in order, one group at a time. Concurrent groups would be smaller and therefore cost
 * more. There is no batching timer: a lone call starts in the next microtask.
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

  /** Resolves when all calls added so far have completed. */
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
      // Under load, yield first, so that messages that arrived in the meantime can add their calls to the next group.
      if (count > 1) await this.#clock?.nextTask?.();
    } finally {
      this.#running = this.waiting.length > 0 ? this.#runNext() : undefined;
    }
  }
}

export class GroupCommit implements Storage {
  readonly #storage: Storage;
  /** Adds one journal entry to each transaction, with the changes to the sums of the Merkle leaves. */
  readonly #journal: LeafJournal;
  readonly #commits: Groups<Commit>;
  readonly #reads: Groups<Read>;
  #closing: Promise<void> | undefined;

  constructor(storage: Storage, clock?: Clock) {
    this.#commits = new Groups(clock, (group) => this.#commit(group));
    this.#reads = new Groups(clock, (group) => this.#read(group));
    this.#storage = storage;
    this.#journal = new LeafJournal(storage, undefined, clock);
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
   * Like `Storage.commit`, but also applies the `leaves` changes in the same transaction. The values are not copied, so
   * do not modify them until the commit has settled.
   */
  commit(
    writes: readonly StorageWrite[],
    durability: Durability = "relaxed",
    leaves: readonly LeafChange[] = [],
  ): Promise<void> {
    return promised<undefined>((ended) => this.addCommit(writes, durability, leaves, ended));
  }

  /** The callback form of `commit`. */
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
          `The disk cannot keep up: ${waiting.length} commits (${waitingBytes} bytes) are queued. ` +
            "This commit was not written; acknowledged writes are safe. Reduce the write rate.",
        ),
      );
    this.#commits.add({ items: writes, leaves, durability, bytes, ended });
  }

  /** Resolves when all commits submitted so far have completed. */
  committed(): Promise<void> {
    return this.#commits.ended();
  }

  /**
   * A read sees every commit that resolved before the read was called. Pending commits need not be visible, because the
   * node never reads a key while it is writing that key.
   */
  read(reads: readonly StorageRead[]): Promise<Values> {
    return promised((ended) => this.addRead(reads, ended));
  }

  /** The callback form of `read`. */
  addRead(reads: readonly StorageRead[], ended: Ended<Values>): void {
    if (this.#closing !== undefined) return refuse(ended, closedError());
    if (this.#reads.waiting.length >= WAITING_CALLS_MAX)
      return refuse(
        ended,
        new StorageError(
          `The disk cannot keep up: ${WAITING_CALLS_MAX} reads are queued. Nothing was changed. Reduce the read rate.`,
        ),
      );
    this.#reads.add({ items: reads, bytes: 0, ended });
  }

  /** Scans are not batched: each scan is a separate transaction. */
  scan(store: StoreName, range: ScanRange): Promise<ScanPage> {
    if (this.#closing !== undefined) return Promise.reject(closedError());
    return this.#storage.scan(store, range);
  }

  /** Rejects new calls, waits for the pending calls, and closes the wrapped storage. */
  close(): Promise<void> {
    this.#closing ??= Promise.all([this.#commits.ended(), this.#reads.ended()])
      .then(() => this.#journal.idle())
      .then(() => this.#storage.close());
    return this.#closing;
  }

  async #commit(group: readonly Commit[], isRetry = false): Promise<void> {
    // Plain loops: `flatMap` is many times slower.
    const leaves: LeafChange[] = [];
    const writes: StorageWrite[] = [];
    let durability: Durability = "relaxed";
    const checking = this.#storage.refusals?.(group.map(({ items }) => items));
    const refusals = checking && (await checking);
    for (const commit of refusals ? group.filter((_, i) => !refusals[i]) : group) {
      for (const change of commit.leaves) leaves.push(change);
      for (const write of commit.items) writes.push(write);
      if (commit.durability === "strict") durability = "strict";
    }
    let failure: Error | undefined;
    try {
      if (leaves.length > 0) writes.push(this.#journal.row(leaves));
      await this.#storage.commit(writes, durability);
      this.#journal.checkpointIfDue();
    } catch (error) {
      // Now that the storage knows that it has no room, it can pick the commits that may use its reserve.
      if (error instanceof NoRoomError && !isRetry) return this.#commit(group, true);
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

/** Reports the error asynchronously, because the caller may be in the middle of a step. */
function refuse(ended: Ended<never>, error: StorageError): void {
  void Promise.resolve(error).then(ended);
}

export function closedError(): StorageError {
  return new StorageError(
    "The storage is closed. Nothing was written; acknowledged writes are safe. Open the store again.",
  );
}
