/**
 * Simulates one node's disk in virtual time. The disk survives crashes of its node.
 *
 * Each commit is delayed, and then applied and acknowledged at the same instant, in order. A read returns what is on
 * disk when it completes; a scan also waits for all earlier commits. The profile determines how often commits and reads
 * fail. A disk can also be full or closed, lose or corrupt records, or be restored to an earlier snapshot.
 *
 * Limit: COMMITS_WAITING_MAX pending commits, which only a node without its own bound can reach.
 */

import { assert } from "../../base/assert.ts";
import type { Prng } from "../../base/prng.ts";
import type {
  NodeMeta,
  ReadRecord,
  RecordRead,
  RecordStore,
  StoredRecord,
  Write,
} from "../../core/dynamo/protocol/effect.ts";
import type { Effect } from "../../core/protocol/effect.ts";
import type { NodeEvent } from "../../core/protocol/event.ts";
import type { Millis, Ticket } from "../../core/dynamo/protocol/identifiers.ts";
import { type Digest, type Leaf, addDigests } from "../../core/dynamo/repair/merkle-forest.ts";
import { keyOfRecord } from "../../core/dynamo/ring/address.ts";
import { type KeyRange, keysIn } from "../../core/dynamo/ring/key-range.ts";
import { type Span, draw } from "./virtual-network.ts";

export const COMMITS_WAITING_MAX = 100_000;
/** The operating system has flushed a commit to disk after this time. Until then a power failure can undo it. */
export const FLUSHED_AFTER_MS: Millis = 5_000;

export interface StorageProfile {
  readonly commitMs: Span;
  /** Replaces `commitMs` where strict commits take longer than relaxed ones. */
  readonly commitDelay?: (prng: Prng, strict: boolean) => Millis;
  readonly readMs: Span;
  /**
   * Models a disk with a single arm, which handles one operation at a time. Each operation takes this long and starts
   * when all earlier operations are done. Commits that are queued together share one turn, because real hosts batch
   * them. This replaces the other durations, with which operations run in parallel.
   */
  readonly armMs?: (prng: Prng) => Millis;
  /** Commits beyond this rate queue up. No limit if undefined. */
  readonly commitsPerSecond?: number;
  readonly commitFailureProbability: number;
  /** Share of the failed commits that reach the disk nevertheless. */
  readonly failedButAppliedProbability: number;
  readonly readFailureProbability: number;
  /**
   * The probability that an unfinished commit is lost in a crash. It is sampled for each commit in order, and once a
   * commit is lost, so are all later ones.
   */
  readonly vanishProbability: number;
}

export const calmStorage: StorageProfile = {
  commitMs: { min: 2, max: 2 },
  readMs: { min: 1, max: 1 },
  commitFailureProbability: 0,
  failedButAppliedProbability: 0,
  readFailureProbability: 0,
  vanishProbability: 1,
};

type WithoutTime<Event> = Event extends { readonly ticket: Ticket } ? Omit<Event, "at"> : never;
/** The events that answer operations of a disk, without the time, which the host adds. */
export type StorageAnswer = WithoutTime<NodeEvent>;

/** Encodes and decodes what is written, so that runs exercise the disk format as well. */
export interface StorageCodec {
  roundTrip(record: StoredRecord): StoredRecord;
  roundTripMeta(meta: NodeMeta): NodeMeta;
}

export interface StorageHost {
  readonly now: Millis;
  schedule(delayMs: Millis, run: () => void): void;
  answer(answer: StorageAnswer): void;
  /** Called when a record on disk changes; null means that there is no record. */
  applied(store: RecordStore, address: string, before: StoredRecord | null, after: StoredRecord | null): void;
}

/** Records ordered by address. */
class Shelf {
  readonly #records = new Map<string, StoredRecord>();
  readonly #addresses: string[] = [];

  get size(): number {
    return this.#addresses.length;
  }

  get(address: string): StoredRecord | undefined {
    return this.#records.get(address);
  }

  set(address: string, record: StoredRecord): void {
    if (!this.#records.has(address)) this.#addresses.splice(this.#firstFrom(address), 0, address);
    this.#records.set(address, record);
  }

  delete(address: string): void {
    if (this.#records.delete(address)) this.#addresses.splice(this.#firstFrom(address), 1);
  }

  /** Addresses after `after` and before `before`, in order. */
  *between(after: string, before: string): Generator<string> {
    for (let i = this.#firstFrom(after); i < this.#addresses.length; i++) {
      const address = this.#addresses[i]!;
      if (address >= before) return;
      if (address > after) yield address;
    }
  }

  all(): Iterable<readonly [string, StoredRecord]> {
    return this.#records;
  }

  #firstFrom(address: string): number {
    let low = 0;
    let high = this.#addresses.length;
    while (low < high) {
      const middle = (low + high) >> 1;
      if (this.#addresses[middle]! < address) low = middle + 1;
      else high = middle;
    }
    return low;
  }
}

/** A snapshot of a disk. */
export interface DiskPicture {
  readonly meta: NodeMeta | undefined;
  readonly shelves: Record<RecordStore, readonly (readonly [string, StoredRecord])[]>;
  readonly leaves: readonly (readonly [Leaf, Digest])[];
  readonly tables?: readonly (readonly [key: string, text: string | undefined])[];
  readonly access?: string;
}

interface Commit {
  readonly ticket: Ticket;
  readonly writes: readonly Write[];
  readonly strict: boolean;
  /** How long the commit takes at the disk's normal speed. */
  readonly takesMs: Millis;
  dueAt: Millis;
  /** The scans that are waiting for this commit. */
  readonly afterwards: (() => void)[];
}

/** How to undo a commit that is not flushed yet. */
interface Unflushed {
  readonly at: Millis;
  readonly undo: (() => void)[];
  /** The records that the commit replaced, by store and address; undefined where there was none. */
  readonly before: Map<string, StoredRecord | undefined>;
  /** Like `before`, but for table entries, in the form that `flushedTable` returns. */
  tables?: Map<string, string | null | undefined>;
}

export class VirtualStorage {
  profile: StorageProfile;
  #meta: NodeMeta | undefined;
  #access: string | undefined;
  readonly #prng: Prng;
  readonly #host: StorageHost;
  readonly #codec: StorageCodec | undefined;
  readonly #shelves: Record<RecordStore, Shelf> = { records: new Shelf(), hints: new Shelf(), history: new Shelf() };
  /** The nonzero digests of the Merkle leaves. */
  readonly #leaves = new Map<Leaf, Digest>();
  /** The stored entries of the tables, by key. A corrupt entry is undefined. */
  readonly tables = new Map<string, string | undefined>();
  /** Whether a page of a table's rows has ever been corrupt on this disk. */
  hasLostTablePage = false;
  /** The rows of the usage ledger. Snapshots leave them out, because the node must not trust them anyway. */
  readonly usage = new Map<number, string>();
  readonly #waiting: Commit[] = [];
  /**
   * Commits that are applied but not flushed, the earliest first. The disk has one log: a strict commit
   * flushes all earlier ones too.
   */
  readonly #unflushed: Unflushed[] = [];
  /** The addresses of the corrupt records in each store. */
  readonly #corrupt: Record<RecordStore, Set<string>> = { records: new Set(), hints: new Set(), history: new Set() };
  /** The disk is full: every commit that would write a record fails. */
  full = false;
  /** Whether the database was closed while the node was using it. Every operation then fails. */
  closed = false;
  #lastCommitAt: Millis = 0;
  /** When the arm, if there is one, will have done everything requested so far. */
  #armFreeAt: Millis = 0;
  /** When the latest turn for commits begins. Commits requested before then share it. */
  #commitTurnAt: Millis = 0;
  /** The number of crashes so far. Operations requested before a crash are never answered. */
  #start = 0;
  /** All operations take this many times longer. */
  slowness = 1;
  /** Failures forced by a scenario, regardless of the profile. */
  #commitsToFail: { count: number; readonly store: Write["store"] | undefined; readonly applied: boolean } | undefined;
  #readsToFail = 0;

  constructor(prng: Prng, profile: StorageProfile, host: StorageHost, codec?: StorageCodec) {
    this.#prng = prng;
    this.profile = profile;
    this.#host = host;
    this.#codec = codec;
  }

  /** The node's durable metadata, which the node reads at its next start. */
  get meta(): NodeMeta | undefined {
    return this.#meta;
  }

  /** The access list that the node reads at its next start. */
  get access(): string | undefined {
    return this.#access;
  }

  /** The table entries that the node reads at its next start. */
  savedTables(): Map<string, string | undefined> {
    return new Map(this.tables);
  }

  get commitsWaiting(): number {
    return this.#waiting.length;
  }

  /** The durable record at this address; undefined if it is missing or corrupt. */
  get(store: RecordStore, address: string): StoredRecord | undefined {
    return this.#corrupt[store].has(address) ? undefined : this.#shelves[store].get(address);
  }

  /** The record as it would be if the power failed now and nothing unflushed survived. */
  flushed(store: RecordStore, address: string): StoredRecord | undefined {
    this.#flushOld();
    if (this.#corrupt[store].has(address)) return undefined;
    const name = `${store} ${address}`;
    const first = this.#unflushed.find(({ before }) => before.has(name));
    return first === undefined ? this.get(store, address) : first.before.get(name);
  }

  /** Like `flushed`, but for a table entry. Returns null if it is missing and undefined if it is corrupt. */
  flushedTable(key: string): string | null | undefined {
    this.#flushOld();
    const rows = this.#unflushed.find(({ tables }) => tables?.has(key))?.tables ?? this.tables;
    return rows.has(key) ? rows.get(key) : null;
  }

  /**
   * Simulates a power failure, which at most `share` of the unflushed commits survives, the earliest first. Call this
   * only while the node is down. Returns the number of commits lost.
   */
  losePower(share: number): number {
    assert(this.#waiting.length === 0, "losePower() requires a stopped node, but commits are pending");
    this.#flushOld();
    const gone = this.#unflushed.splice(Math.floor(this.#unflushed.length * share));
    for (const { undo } of gone.reverse()) for (const back of undo.reverse()) back();
    this.#unflushed.length = 0;
    return gone.length;
  }

  #flushOld(): void {
    const old = this.#unflushed.findIndex(({ at }) => at > this.#host.now - FLUSHED_AFTER_MS);
    this.#unflushed.splice(0, old < 0 ? this.#unflushed.length : old);
  }

  /** Everything that is durable now, in no particular order. */
  all(store: RecordStore): Iterable<readonly [string, StoredRecord]> {
    return this.#shelves[store].all();
  }

  count(store: RecordStore): number {
    return this.#shelves[store].size;
  }

  /** Addresses that are durable now, after `after` and before `before`, in order. */
  addresses(store: RecordStore, after: string, before: string): Iterable<string> {
    return this.#shelves[store].between(after, before);
  }

  slow(factor: number): void {
    this.slowness = factor;
  }

  /**
   * Returns the disk to its usual speed, for waiting commits too. Otherwise one commit of a slow disk could
   * hold up all later ones for minutes.
   */
  recover(): void {
    const { now } = this.#host;
    this.#lastCommitAt = 0;
    this.#freeArm();
    for (const commit of this.#waiting) {
      this.#lastCommitAt = Math.max(this.#lastCommitAt, Math.min(commit.dueAt, now + commit.takesMs));
      if (this.#lastCommitAt === commit.dueAt) continue;
      commit.dueAt = this.#lastCommitAt;
      this.#scheduleCommit(commit);
    }
    this.slowness = 1;
  }

  /** Simulates a flipped bit: the record reads as corrupt until it is rewritten. */
  damage(store: RecordStore, address: string): void {
    this.#unflushed.length = 0;
    if (this.#shelves[store].get(address) !== undefined) this.#corrupt[store].add(address);
  }

  damageTable(key: string): void {
    this.#unflushed.length = 0;
    this.tables.set(key, undefined);
    this.hasLostTablePage ||= key.includes("/page/");
  }

  /** The addresses of the corrupt records. */
  damaged(store: RecordStore): ReadonlySet<string> {
    return this.#corrupt[store];
  }

  isDamaged(store: RecordStore, address: string): boolean {
    return this.#corrupt[store].has(address);
  }

  /** Removes the record silently, as if it had never been written. */
  lose(store: RecordStore, address: string): void {
    this.#unflushed.length = 0;
    this.#shelves[store].delete(address);
    this.#corrupt[store].delete(address);
  }

  /** The durable digest of a Merkle leaf. */
  leaf(leaf: Leaf): Digest {
    return this.#leaves.get(leaf) ?? 0;
  }

  /** A snapshot of what is durable now, for `goBackTo`. */
  picture(): DiskPicture {
    return {
      meta: this.#meta,
      shelves: {
        records: [...this.#shelves.records.all()],
        hints: [...this.#shelves.hints.all()],
        history: [...this.#shelves.history.all()],
      },
      leaves: [...this.#leaves],
      ...(this.tables.size > 0 && { tables: [...this.tables] }),
      ...(this.#access !== undefined && { access: this.#access }),
    };
  }

  /** Restores an earlier snapshot. Call this only while the node is down. */
  goBackTo(picture: DiskPicture): void {
    assert(this.#waiting.length === 0, "a disk snapshot cannot be restored while commits are pending");
    this.#unflushed.length = 0;
    this.#meta = picture.meta;
    this.#access = picture.access;
    this.tables.clear();
    for (const [key, text] of picture.tables ?? []) this.tables.set(key, text);
    this.#leaves.clear();
    for (const [leaf, digest] of picture.leaves) this.#leaves.set(leaf, digest);
    for (const store of ["records", "hints", "history"] as const) {
      this.#corrupt[store].clear();
      for (const [address] of [...this.#shelves[store].all()]) this.#shelves[store].delete(address);
      for (const [address, record] of picture.shelves[store]) this.#shelves[store].set(address, record);
    }
  }

  /**
   * The next `count` commits that write to `store` (to any store if undefined) fail. If `applied`, they reach
   * the disk nevertheless.
   */
  failCommits(count: number, store: Write["store"] | undefined, applied: boolean): void {
    this.#commitsToFail = { count, store, applied };
  }

  /** The next `count` reads fail, whether of single records or of ranges. */
  failReads(count: number): void {
    this.#readsToFail = count;
  }

  load(ticket: Ticket, reads: readonly RecordRead[]): void {
    this.#later(this.profile.readMs, () => {
      const records = reads.map(({ store, address }) => this.#read(store, address));
      this.#host.answer({ kind: "loaded", ticket, records });
    });
  }

  scan(ticket: Ticket, request: Omit<Effect & { readonly kind: "scan" }, "kind" | "ticket">): void {
    this.#afterCommits(() => {
      if (this.#failsRead()) return this.#fail(ticket, "the scan failed");
      const entries: { address: string; record: ReadRecord }[] = [];
      let bytes = 0;
      let done = true;
      for (const address of this.#shelves[request.store].between(request.after, request.before)) {
        if (entries.length > 0 && (entries.length >= request.countMax || bytes >= request.bytesMax)) {
          done = false;
          break;
        }
        const record = this.#read(request.store, address);
        if (record === undefined) continue;
        entries.push({ address, record });
        bytes += typeof record === "string" ? 0 : roughBytes(record);
      }
      this.#host.answer({ kind: "scanned", ticket, entries, done });
    });
  }

  listKeys(ticket: Ticket, range: KeyRange): void {
    this.#afterCommits(() => {
      if (this.#failsRead()) return this.#fail(ticket, "the keys could not be listed");
      const keys = Array.from(this.#shelves.records.all(), ([address]) => keyOfRecord(address));
      this.#host.answer({ kind: "keys-listed", ticket, keys: keysIn(range, keys) });
    });
  }

  loadTable(ticket: Ticket, keys: readonly string[]): void {
    this.#later(this.profile.readMs, () => {
      if (this.#failsRead()) return this.#fail(ticket, "the tables could not be read");
      this.#host.answer({ kind: "table-loaded", ticket, texts: keys.map((key) => this.tables.get(key)) });
    });
  }

  loadLeaves(ticket: Ticket): void {
    this.#later(this.profile.readMs, () => {
      if (this.#failsRead()) return this.#fail(ticket, "the sums of leaves could not be read");
      const leaves = [...this.#leaves].map(([leaf, digest]) => ({ leaf, digest }));
      this.#host.answer({ kind: "leaves-loaded", ticket, leaves });
    });
  }

  commit(ticket: Ticket, writes: readonly Write[], durability: "relaxed" | "strict" = "relaxed"): void {
    assert(this.#waiting.length < COMMITS_WAITING_MAX, `more than ${COMMITS_WAITING_MAX} commits wait for one disk`);
    const { now } = this.#host;
    const { commitMs, commitDelay, armMs, commitsPerSecond = Infinity } = this.profile;
    const strict = durability === "strict";
    const takesMs = armMs?.(this.#prng) ?? commitDelay?.(this.#prng, strict) ?? draw(this.#prng, commitMs);
    const busyMs = writes.length === 0 ? 0 : 1_000 / commitsPerSecond;
    if (armMs === undefined || now >= this.#commitTurnAt) {
      this.#commitTurnAt = Math.max(now, this.#armFreeAt);
      this.#lastCommitAt = Math.max(this.#lastCommitAt + busyMs, now + this.#doneAfter(takesMs));
    }
    const commit: Commit = { ticket, writes, strict, takesMs, dueAt: this.#lastCommitAt, afterwards: [] };
    this.#waiting.push(commit);
    this.#scheduleCommit(commit);
  }

  #scheduleCommit(commit: Commit): void {
    const start = this.#start;
    const { dueAt } = commit;
    this.#host.schedule(dueAt - this.#host.now, () => {
      if (start !== this.#start || commit.dueAt !== dueAt) return;
      this.#complete(commit);
      for (const scan of commit.afterwards) scan();
    });
  }

  /**
   * Called when the node stops. Operations in flight are never answered, but pending commits may still reach the disk.
   */
  crash(): void {
    this.#start++;
    this.#lastCommitAt = 0;
    this.#freeArm();
    for (const commit of this.#waiting) {
      if (this.#prng.chance(this.profile.vanishProbability)) break;
      this.#apply(commit);
    }
    this.#waiting.length = 0;
  }

  #complete(commit: Commit): void {
    assert(this.#waiting[0] === commit, "commits must complete in order");
    this.#waiting.shift();
    const { ticket } = commit;
    const failing = this.#commitsToFail;
    if (
      failing !== undefined &&
      failing.count > 0 &&
      (failing.store === undefined || commit.writes.some((write) => write.store === failing.store))
    ) {
      failing.count--;
      if (failing.applied) this.#apply(commit);
      return this.#fail(ticket, "the transaction failed");
    }
    if (this.closed) return this.#fail(ticket, "the database is closed");
    if (this.full && commit.writes.some((write) => ("record" in write ? write.record !== null : "text" in write)))
      return this.#fail(ticket, "the disk is full");
    const { commitFailureProbability, failedButAppliedProbability } = this.profile;
    if (commitFailureProbability > 0 && this.#prng.chance(commitFailureProbability)) {
      if (this.#prng.chance(failedButAppliedProbability)) this.#apply(commit);
      return this.#fail(ticket, "the transaction failed");
    }
    this.#apply(commit);
    if (commit.strict) this.#unflushed.length = 0;
    this.#host.answer({ kind: "stored", ticket });
  }

  #fail(ticket: Ticket, reason: string): void {
    this.#host.answer({ kind: "storage-failed", ticket, reason });
  }

  #apply(commit: Commit): void {
    const { now } = this.#host;
    const unflushed: Unflushed = { at: now, undo: [], before: new Map() };
    this.#flushOld();
    this.#unflushed.push(unflushed);
    for (const write of commit.writes) {
      if (write.store === "meta") {
        const last = this.#meta;
        unflushed.undo.push(() => (this.#meta = last));
        this.#meta = this.#codec?.roundTripMeta(write.meta) ?? write.meta;
        continue;
      }
      if (write.store === "access") {
        const last = this.#access;
        unflushed.undo.push(() => (this.#access = last));
        this.#access = write.text;
        continue;
      }
      if (write.store === "usage") {
        const last = this.usage.get(write.partition) ?? "";
        unflushed.undo.push(() => this.usage.set(write.partition, last));
        this.usage.set(write.partition, write.text);
        continue;
      }
      if (write.store === "table") {
        const { key, text } = write;
        const set = (value: string | null | undefined) =>
          value === null ? this.tables.delete(key) : this.tables.set(key, value);
        const last = this.tables.has(key) ? this.tables.get(key) : null;
        unflushed.undo.push(() => set(last));
        (unflushed.tables ??= new Map()).set(key, last);
        set(text);
        continue;
      }
      if (write.store === "leaves") {
        const { leaf, change, digest } = write;
        const last = this.leaf(leaf);
        unflushed.undo.push(() => {
          if (last === 0) this.#leaves.delete(leaf);
          else this.#leaves.set(leaf, last);
        });
        const sum = change === "set" ? digest : addDigests(last, digest);
        if (sum === 0) this.#leaves.delete(leaf);
        else this.#leaves.set(leaf, sum);
        continue;
      }
      const shelf = this.#shelves[write.store];
      const before = shelf.get(write.address) ?? null;
      const after = write.record === null ? null : (this.#codec?.roundTrip(write.record) ?? write.record);
      const damaged = this.#corrupt[write.store].delete(write.address);
      const { store, address } = write;
      unflushed.before.set(`${store} ${address}`, damaged ? undefined : (before ?? undefined));
      unflushed.undo.push(() => {
        if (before === null || damaged) shelf.delete(address);
        else shelf.set(address, before);
      });
      if (after === null) shelf.delete(write.address);
      else shelf.set(write.address, after);
      this.#host.applied(write.store, write.address, damaged ? null : before, after);
    }
  }

  #read(store: RecordStore, address: string): ReadRecord | undefined {
    if (this.#failsRead()) return "failed";
    return this.#corrupt[store].has(address) ? "damaged" : this.#shelves[store].get(address);
  }

  #failsRead(): boolean {
    if (this.#readsToFail > 0) {
      this.#readsToFail--;
      return true;
    }
    const { readFailureProbability } = this.profile;
    return this.closed || (readFailureProbability > 0 && this.#prng.chance(readFailureProbability));
  }

  /** Calls `run` once all currently pending commits have been answered. */
  #afterCommits(run: () => void): void {
    const last = this.#waiting.at(-1);
    this.#later(this.profile.readMs, () => {
      if (last !== undefined && this.#waiting.includes(last)) last.afterwards.push(run);
      else run();
    });
  }

  #later(span: Span, run: () => void): void {
    const start = this.#start;
    const takesMs = this.profile.armMs?.(this.#prng) ?? draw(this.#prng, span);
    this.#host.schedule(this.#doneAfter(takesMs), () => {
      if (start === this.#start) run();
    });
  }

  #freeArm(): void {
    this.#armFreeAt = 0;
    this.#commitTurnAt = 0;
  }

  /** The time from now until the disk completes an operation that takes `takesMs` at normal speed. */
  #doneAfter(takesMs: Millis): Millis {
    const { now } = this.#host;
    if (this.profile.armMs === undefined) return takesMs * this.slowness;
    this.#armFreeAt = Math.max(now, this.#armFreeAt) + takesMs * this.slowness;
    return this.#armFreeAt - now;
  }
}

function roughBytes(record: StoredRecord): number {
  let bytes = 64 + record.set.clock.length * 32;
  for (const sibling of record.set.siblings) bytes += 96 + (sibling.value?.length ?? 0);
  return bytes;
}
