/**
 * This node's own records, and the hints that it keeps for other nodes (paper, sections 4.3 to 4.6). Every write merges
 * with the stored record, and the disk is asynchronous, so two writes of a key could each miss the other. All reads and
 * writes therefore pass through here, serialized per key. States of a key, in order:
 *
 *   loading  the key is being read from disk, and work on it is queued
 *   ready    work is performed immediately in memory, and each change is also stored
 *   evicted  least recently used first (`key-cache.ts`)
 *
 * A write is acknowledged when its store has reached the requested durability. Reads of a key with a corrupt record
 * fail until another replica's record has been merged in. Limits: `hintsMax` hints, and SIBLINGS_MAX siblings after a
 * client's write. Clocks are never truncated by age; `dvvset.ts` explains why.
 */

import { assert, unreachable } from "../../../base/assert.ts";
import { InFlightMap } from "../../../base/in-flight-map.ts";
import { hintAddress, recordAddress } from "../ring/address.ts";
import { durabilityOf } from "../protocol/config.ts";
import { type Clock, type DvvSet, EMPTY, counterOf, equal, isDeleted, shortened, sync } from "./dvvset.ts";
import { pruned } from "../horizon/markers.ts";
import { type Generation, floorOf } from "../horizon/horizon.ts";
import { isTooOld } from "../horizon/old-writes.ts";
import { mergeCopies } from "./forks.ts";
import type { DiskOwner } from "../protocol/disk-owner.ts";
import type { ReadRecord, RecordRead, StoredRecord, Write } from "../protocol/effect.ts";
import type { HintIndex } from "../handoff/hint-index.ts";
import { type HistoryLedger, NO_PAST, type Past } from "./history-ledger.ts";
import { HeldReads } from "./held-reads.ts";
import { KeyCache, type KeyState, type Place, type StoredVersions, bytesOf, type KnownVersion } from "./key-cache.ts";
import { LentActors, needsLoan } from "./lent-actors.ts";
import { type LeafChange, LeafSums, UNKNOWN_DIGEST } from "./leaf-sums.ts";
import { type Digest, type Leaf, type MerkleForest, recordDigest } from "../repair/merkle-forest.ts";
import { CLOCK_ENTRIES_WARN, SIBLINGS_WARN } from "../protocol/identifiers.ts";
import type { Actor, AskedDurability, Durability, Key, Millis, NodeId, Ticket } from "../protocol/identifiers.ts";
import { isGone, memberOf } from "../membership/membership.ts";
import type { ClientWrite, MergePurpose, NoRoom } from "../protocol/message.ts";
import { actorToContinue, earlierMint, isBloated, mint, reusesOperation, skipsDots } from "./mint.ts";
import type { Completion, Origin, Refusal, Environment } from "../protocol/environment.ts";
import { SharedFlush } from "./shared-flush.ts";
import { WriteAges } from "./write-ages.ts";
import { BUFFER_MS, WriteBuffer } from "./write-buffer.ts";
import { CLOCKS_DIFFER_MS } from "./write-clock.ts";
import { WriteLog } from "../repair/write-log.ts";

type Work =
  | { readonly kind: "read"; readonly origin: Origin }
  | { readonly kind: "read-record"; readonly origin: Origin }
  | { readonly kind: "read-hint"; readonly target: NodeId; readonly origin: Origin }
  | {
      readonly kind: "merge";
      readonly place: Place;
      readonly set: DvvSet;
      readonly purpose: MergePurpose;
      readonly origin: Origin;
      readonly durability: AskedDurability;
    }
  | {
      readonly kind: "mint";
      readonly place: Place;
      readonly write: ClientWrite;
      readonly checksum: number;
      readonly origin: Origin;
      readonly durability: AskedDurability;
    }
  | { readonly kind: "drop"; readonly place: Place; readonly set: DvvSet }
  | { readonly kind: "reap"; readonly digest: Digest }
  | { readonly kind: "mark"; readonly digest: Digest; readonly set: DvvSet; readonly origin: Origin }
  | { readonly kind: "prune" }
  | { readonly kind: "revise"; readonly place: Place; readonly record: StoredRecord | null; readonly origin: Origin }
  | { readonly kind: "drop-damaged" };

type State = KeyState<Work>;

interface StoreInFlight {
  readonly state: State;
  readonly place: Place;
  /** What changes in the Merkle tree; undefined for a hint. */
  readonly leafChange: LeafChange | undefined;
  readonly durability: Durability;
  /** Null for a removal. */
  readonly record: StoredRecord | null;
  /** If the transaction also stores a replaced record in the history, when that record was replaced; otherwise 0. */
  readonly pastUntil: Millis;
  readonly waiters: { readonly origin: Origin }[];
}

/** Called around acknowledgements from memory. Buffering is recorded on disk, so that a loss in a crash is detected. */
export interface Buffering {
  /** True if the disk records that buffering is on. Otherwise it soon will, and the current write is not buffered. */
  begin(): boolean;
  /** The buffer is empty again. */
  ended(): void;
}
/** What a replica reports to its node. */
export interface ReplicaEvents extends Buffering {
  /** A record or a hint is on the disk. Only a record has a `digest`. */
  stored(key: Key, set: DvvSet, isHint: boolean, digest?: Digest): void;
  /** The store of a record has failed, but may have reached the disk. */
  failed?(key: Key): void;
  /** The store of a record begins. `delta` is the change of its leaf's sum. */
  changed?(key: Key, before: DvvSet | undefined, after: DvvSet | undefined, delta: Digest): void;
  /** Whether records of any partition may be stored as copies (`copy-budget.ts`). */
  allowsCopies?(): boolean;
  /** The tab is hidden, so its timers may be a second late. */
  isHidden?(): boolean;
  /** Adds this node's notes on its versions to a record or hint that is about to be stored (`arrivals.ts`). */
  tagged?(key: Key, place: Place, record: StoredRecord, before: StoredVersions): StoredRecord;
  /** The floor on this node's disk. A node that pruned by a newer one could, after a crash, accept a stale retry. */
  floor?(): Generation;
}
const NOBODY: ReplicaEvents = { begin: () => false, ended: () => {}, stored: () => {} };

export class Replica implements DiskOwner {
  readonly #env: Environment;
  readonly #hints: HintIndex;
  readonly #node: ReplicaEvents;
  readonly #buffer = new WriteBuffer();
  readonly #heldReads = new HeldReads<Extract<Completion, { kind: "read" }>>();
  /** Writes that were acknowledged from memory, failed to reach the disk once, and are being merged again. */
  readonly #retries: { readonly key: Key; readonly set: DvvSet }[] = [];
  readonly ages: WriteAges;
  readonly sharedFlush: SharedFlush;
  /** The latest store that was relaxed or failed. */
  #lastUnflushed: Ticket = 0;
  readonly #sums: LeafSums;
  readonly #touched: (key: Key) => void;
  readonly #history: HistoryLedger | undefined;
  readonly #keys: KeyCache<Work>;
  readonly #lent: LentActors;
  readonly #loads = new InFlightMap<Ticket, { readonly state: State; readonly reads: readonly Place[] }>();
  readonly #stores = new InFlightMap<Ticket, StoreInFlight>();
  /** Identifies the current period of unbroken memory (`mint.ts`). Regenerated at each start and failed store. */
  #memoryPeriod: string;

  /** `touched` is called with the key before each merge or mint. */
  constructor(
    env: Environment,
    hints: HintIndex,
    forest: MerkleForest,
    log = new WriteLog("", 0, 0),
    touched: (key: Key) => void = () => undefined,
    history?: HistoryLedger,
    events = NOBODY,
  ) {
    this.#env = env;
    this.#hints = hints;
    this.sharedFlush = new SharedFlush(env.timers, () => {
      const ticket = env.nextTicket();
      env.store(this, ticket, [], "strict");
      return ticket;
    });
    this.#sums = new LeafSums(forest, log, () => env.ring?.view.claims.length);
    this.#touched = touched;
    this.#history = history;
    this.#node = events;
    this.#keys = new KeyCache(env.config);
    this.ages = new WriteAges(env.config.writeAgesMax);
    this.#lent = new LentActors(env);
    this.#memoryPeriod = env.random.hex(8);
  }

  /** Completes with "read": the record joined with all hints of the key. */
  read(key: Key, origin: Origin): void {
    if (origin.kind === "peer" && origin.has !== undefined && origin.has === this.#keys.digestOf(key))
      this.#env.complete({ kind: "read", origin, key, outcome: "same", set: EMPTY });
    else this.#submit(key, { kind: "read", origin });
  }

  /** What `read` would find, as far as that is in memory. */
  peek(key: Key): KnownVersion | undefined {
    const state = this.#keys.get(key);
    const digest = state === undefined ? this.#keys.digestOf(key) : undefined;
    if (digest !== undefined) return { set: undefined, digest };
    if (state === undefined || state.waiting !== undefined || state.damaged) return undefined;
    const set = known(state);
    return set === EMPTY ? undefined : { set, digest: digestOf(state, set) };
  }

  /** After a failed read: true if the record is corrupt, false if the disk read itself failed. */
  isDamaged(key: Key): boolean {
    return this.#keys.get(key)?.damaged === true;
  }

  /** Completes with "read": only the record. */
  readRecord(key: Key, origin: Origin): void {
    this.#submit(key, { kind: "read-record", origin });
  }

  /** Completes with "read": only the hint kept for `target`. */
  readHint(key: Key, target: NodeId, origin: Origin): void {
    this.#submit(key, { kind: "read-hint", target, origin });
  }

  /** Merges into the record. Completes with "stored" or "refused". */
  merge(key: Key, set: DvvSet, purpose: MergePurpose, origin: Origin, asked: AskedDurability = "strict"): void {
    // No node drops a record because a copy of it has been stored, so a copy needs no flush.
    const durability = purpose === "write" ? this.#durabilityFor(asked) : purpose === "copy" ? "relaxed" : "strict";
    this.#submit(key, { kind: "merge", place: "record", set, purpose, origin, durability });
  }

  /** Merges into the hint for `target`. Completes with "stored" or "refused". */
  keepHint(key: Key, target: NodeId, set: DvvSet, origin: Origin, asked: AskedDurability = "strict"): void {
    const durability = this.#durabilityFor(asked);
    this.#submit(key, { kind: "merge", place: target, set, purpose: "write", origin, durability });
  }

  /**
   * Coordinates a client's write: adds it under a new dot to the record or, if this node is a fallback for the node
   * `place`, to the hint for that node. Completes with "minted" and then with "stored" or "refused", or with "refused"
   * alone. `checksum` is the CRC-32 of the value.
   */
  mint(
    key: Key,
    write: ClientWrite,
    checksum: number,
    place: Place,
    origin: Origin,
    asked: AskedDurability = "strict",
  ): void {
    this.#submit(key, { kind: "mint", place, write, checksum, origin, durability: this.#durabilityFor(asked) });
  }

  /** Sends the write buffer to the disk. Must happen before any other store, so that stores keep their order. */
  flush(): void {
    if (this.#buffer.size === 0) return;
    this.#env.timers.clear("buffer");
    for (const [ticket, writes] of this.#buffer.take()) this.#env.store(this, ticket, writes, "relaxed");
  }

  /** Schedules a flush of all stores so far, as if they had requested "soon". */
  flushSoon(): void {
    if (!this.sharedFlush.covers(this.#lastUnflushed)) this.sharedFlush.owe(this.#lastUnflushed, this.#env.now);
  }

  /** Writes that were acknowledged from memory and are not on the disk yet, for the simulator's checkers. */
  *buffered(): Generator<readonly [Key, DvvSet]> {
    for (const { state, durability, record } of this.#stores.values())
      if (durability === "buffered" && record !== null) yield [state.key, record.set];
    for (const { key, set } of this.#retries) yield [key, set];
  }

  /** The second attempt to store a buffered write has ended, with or without success. */
  onRetried(key: Key): void {
    const at = this.#retries.findIndex((retry) => retry.key === key);
    if (at >= 0) this.#retries.splice(at, 1);
  }

  /** Drops the hint for `target` if it is still equal to `set`. Has no completion. */
  dropHint(key: Key, target: NodeId, set: DvvSet): void {
    this.#submit(key, { kind: "drop", place: target, set });
  }

  /** Drops the record if it is still equal to `set`. Has no completion. */
  dropRecord(key: Key, set: DvvSet): void {
    this.#submit(key, { kind: "drop", place: "record", set });
  }

  /** Repairs a record that was found corrupt on disk, if an intact copy is in memory. Has no completion. */
  repairCorrupt(key: Key): void {
    this.#keys.forgetDigests();
    const state = this.#keys.get(key);
    if (state?.waiting === undefined && state?.record !== undefined)
      this.#write(state, "record", state.record, undefined, "relaxed");
  }

  /**
   * Handles a corrupt record that this node no longer needs. Drops it, or rewrites it if an intact copy is in memory.
   * Has no completion.
   */
  dropDamaged(key: Key): void {
    this.#submit(key, { kind: "drop-damaged" });
  }

  /**
   * Called once it is proved that no version overwritten by the record exists anywhere (`reaping.ts`). If the record
   * still has this digest, drops it if it consists only of tombstones, and otherwise shortens its clock. Has no
   * completion.
   */
  reap(key: Key, digest: Digest): void {
    this.#submit(key, { kind: "reap", digest });
  }

  /**
   * Replaces the record by `set`, which only adds markers, if it still has this digest. Completes with "stored" or
   * "refused".
   */
  mark(key: Key, digest: Digest, set: DvvSet, origin: Origin): void {
    this.#submit(key, { kind: "mark", digest, set, origin });
  }

  /** Drops what the floor has passed, as any other work on the key does first. Has no completion. */
  prune(key: Key): void {
    this.#submit(key, { kind: "prune" });
  }

  /** Only on a fenced node: replaces or drops a record or hint. Completes with "stored" or "refused". */
  revise(key: Key, place: Place, record: StoredRecord | null, origin: Origin): void {
    this.#submit(key, { kind: "revise", place, record, origin });
  }

  /** True if the key has no queued or in-flight work, no pending reload, and no hint. */
  isIdle(key: Key): boolean {
    if (this.#hints.targetsOf(key).size > 0) return false;
    const state = this.#keys.get(key);
    return state === undefined || (state.waiting === undefined && state.storesInFlight === 0 && !state.needsReload);
  }

  /**
   * The cached records of this leaf may differ from those on disk, so they are reloaded when next needed. The forest
   * must already reflect the disk, and no store of a record in this leaf may be in flight.
   */
  reread(leaf: Leaf): void {
    this.#keys.forgetDigests();
    for (const state of this.#keys.all()) {
      if (this.#sums.leafOf(state) !== leaf) continue;
      if (state.waiting === undefined && state.storesInFlight === 0) {
        this.#keys.forget(state);
        continue;
      }
      // The key is loading, or will be once its hints are stored. The forest no longer includes its old digest.
      state.digest = UNKNOWN_DIGEST;
      if (state.waiting !== undefined) continue;
      state.needsReload = true;
      state.waiting = [];
    }
  }

  onLoaded(ticket: Ticket, records: readonly (ReadRecord | undefined)[]): void {
    const load = this.#loads.get(ticket);
    if (load === undefined) return;
    this.#loads.delete(ticket);
    const { state } = load;
    const work = state.waiting ?? [];
    // A failed read must never look like a missing record.
    if (records.length !== load.reads.length || records.includes("failed")) {
      this.#keys.forget(state);
      for (const item of work) this.#failed(state, item);
      return;
    }
    load.reads.forEach((place, i) => {
      const found = records[i];
      const record = typeof found === "string" ? undefined : found;
      if (found === "damaged") this.#env.note({ what: "damaged", key: state.key });
      if (place === "record") {
        state.record = record;
        state.damaged = found === "damaged";
        this.#sums.onLoaded(state);
      } else if (record !== undefined) (state.hints ??= new Map()).set(place, record);
      else if (found === undefined) this.#hints.remove(state.key, place);
      // A corrupt hint is of no use to its target, so delete it.
      else this.#write(state, place, null, undefined, "relaxed");
    });
    state.waiting = undefined;
    this.#keys.weigh(state);
    for (const item of work) this.#perform(state, item);
    this.#keys.shrink();
  }

  onStored(ticket: Ticket): void {
    const store = this.#stores.get(ticket);
    this.sharedFlush.onStored(ticket, store?.durability === "strict");
    if (store === undefined) return;
    this.#stores.delete(ticket);
    const { state, place, leafChange, durability } = store;
    state.storesInFlight--;
    if (this.#buffer.settle(ticket) && this.#buffer.size === 0) this.#node.ended();
    if (leafChange !== undefined) this.#sums.onStored(state, leafChange);
    // The record in memory may be newer, and its own store may still fail.
    if (store.record !== null && at(state, place) !== undefined)
      this.#node.stored(state.key, store.record.set, place !== "record", leafChange?.digest);
    for (const read of this.#heldReads.release(ticket, true)) this.#env.complete(read);
    // The index drops a hint only once its removal is durable, so stores from before the removal are ignored.
    const latest = lastStoreOf(state, place) === ticket;
    if (place !== "record" && latest && state.waiting === undefined && at(state, place) === undefined)
      this.#hints.remove(state.key, place);
    const kept = durability === "strict" ? "strict" : "relaxed";
    for (const { origin } of store.waiters)
      this.#env.complete({ kind: "stored", origin, key: state.key, durability: kept });
    this.#reloadIfDue(store.state);
    this.#keys.shrink();
  }

  /**
   * A failed store may or may not have reached the disk. This node therefore stops using its earlier actors, and
   * reloads the key unless a later store overwrites the same record or hint.
   */
  onFailed(ticket: Ticket, noRoom?: NoRoom): void {
    const store = this.#stores.get(ticket);
    if (store === undefined) {
      this.sharedFlush.onFailed(ticket, this.#env.now);
      const load = this.#loads.get(ticket);
      if (load !== undefined) this.onLoaded(ticket, ["failed"]);
      return;
    }
    this.#stores.delete(ticket);
    this.#memoryPeriod = this.#env.random.hex(8);
    // A failed strict store may still have reached the disk without being flushed.
    this.#lastUnflushed = Math.max(this.#lastUnflushed, ticket);
    const { state, place, leafChange, pastUntil } = store;
    state.storesInFlight--;
    if (pastUntil > 0) this.#history?.failed(pastUntil);
    if (leafChange !== undefined) this.#sums.onFailed(state, leafChange);
    if (place === "record") this.#node.failed?.(state.key);
    // If a removal failed, the hint is probably still on the disk and must be delivered again.
    if (place !== "record" && this.#hints.has(state.key, place)) this.#hints.add(state.key, place);
    if (lastStoreOf(state, store.place) === ticket) {
      state.needsReload = true;
      state.waiting ??= [];
    }
    for (const { origin } of store.waiters) this.#refuse(state.key, origin, "storage", 0, noRoom);
    if (this.#buffer.settle(ticket) && store.record !== null) this.#mergeAgain(state, store.record.set);
    for (const { key, origin } of this.#heldReads.release(ticket, false)) this.read(key, origin);
    this.#reloadIfDue(state);
  }

  /** Retries a buffered write that did not reach the disk, once. If the retry fails, the write is reported as lost. */
  #mergeAgain(state: State, set: DvvSet): void {
    const origin = { kind: "buffer" } as const;
    const work: Work = { kind: "merge", place: "record", set, purpose: "write", origin, durability: "relaxed" };
    this.#retries.push({ key: state.key, set });
    if (state.waiting === undefined) this.#perform(state, work);
    else state.waiting.push(work);
    if (this.#buffer.size === 0) this.#node.ended();
  }

  /** The amount of cached and in-flight state, for `inspect` and the bounds test. */
  get sizes(): { readonly keys: number; readonly loads: number; readonly stores: number; readonly bytes: number } {
    return { keys: this.#keys.size, loads: this.#loads.size, stores: this.#stores.size, bytes: this.#keys.bytes };
  }

  get memory(): unknown {
    return {
      start: this.#memoryPeriod,
      keys: this.#keys.memory,
      ages: this.ages.memory,
      lent: this.#lent.memory,
      flush: this.sharedFlush.memory,
      softTo: this.#lastUnflushed,
      buffer: this.#buffer.memory,
      retries: this.#retries,
      heldReads: this.#heldReads.memory,
      loads: [...this.#loads].map(([ticket, { state, reads }]) => ({ ticket, key: state.key, reads })),
      stores: [...this.#stores].map(([ticket, store]) => {
        return [ticket, store.state.key, store.place, store.durability, store.waiters];
      }),
    };
  }

  /** Performs the work now if the key is in memory, and otherwise once it has been loaded. */
  #submit(key: Key, work: Work): void {
    if (work.kind === "merge" || work.kind === "mint") this.#touched(key);
    let state = this.#keys.use(key);
    if (state === undefined) {
      state = this.#keys.add(key);
      this.#load(state);
    }
    if (state.waiting !== undefined) state.waiting.push(work);
    else this.#perform(state, work);
  }

  /** Reloads a key after a failed store. Waits for its stores in flight, so as not to read data about to change. */
  #reloadIfDue(state: State): void {
    if (!state.needsReload || state.storesInFlight > 0) return;
    if (state.waiting?.length === 0) {
      this.#keys.forget(state);
      return;
    }
    state.needsReload = false;
    state.record = undefined;
    state.damaged = false;
    state.hints = state.lastStore = state.lastHintStores = undefined;
    this.#load(state);
  }

  #load(state: State): void {
    assert(state.storesInFlight === 0, "a key is loaded while a store of it is in flight");
    const ticket = this.#env.nextTicket();
    const targets = [...this.#hints.targetsOf(state.key)];
    const reads: RecordRead[] = [
      { store: "records", address: recordAddress(state.key, state.position) },
      ...targets.map(
        (target) => ({ store: "hints", address: hintAddress(state.key, state.position, target) }) as const,
      ),
    ];
    this.#loads.set(ticket, { state, reads: ["record", ...targets] });
    state.loadedAfter = this.#lastUnflushed;
    this.#env.askDisk(this, { kind: "load", ticket, reads });
  }

  #perform(state: State, work: Work): void {
    // A write to a key that is not loaded would overwrite the stored record instead of merging with it.
    assert(state.waiting === undefined, "work on a key began before the key was loaded");
    this.#prune(state);
    switch (work.kind) {
      case "read": {
        const set = state.damaged ? EMPTY : known(state);
        const has = work.origin.kind === "peer" ? work.origin.has : undefined;
        const found = has !== undefined && has === digestOf(state, set) ? "same" : "found";
        const outcome = state.damaged ? "failed" : set === EMPTY ? "missing" : found;
        this.#completeRead(state, { kind: "read", origin: work.origin, key: state.key, outcome, set });
        break;
      }
      case "read-record": {
        const set = state.record?.set ?? EMPTY;
        const outcome = state.damaged ? "failed" : state.record === undefined ? "missing" : "found";
        this.#completeRead(state, { kind: "read", origin: work.origin, key: state.key, outcome, set });
        break;
      }
      case "read-hint": {
        const set = state.hints?.get(work.target)?.set;
        const outcome = set === undefined ? "missing" : "found";
        this.#env.complete({ kind: "read", origin: work.origin, key: state.key, outcome, set: set ?? EMPTY });
        break;
      }
      case "merge":
        this.#merge(state, work);
        break;
      case "mint":
        this.#mint(state, work);
        break;
      case "drop":
        if (sameRecord(at(state, work.place), work.set)) this.#write(state, work.place, null, undefined, "relaxed");
        break;
      case "reap": {
        const set = state.record?.set;
        if (set === undefined || recordDigest(state.key, set) !== work.digest) break;
        this.#shorten(state, "record", isDeleted(set) ? EMPTY : shortened(set), "strict");
        break;
      }
      case "mark": {
        const { record, key } = state;
        if (record !== undefined && recordDigest(key, record.set) === work.digest && this.#env.mayStore(key))
          this.#write(state, "record", { set: work.set, minted: record.minted }, work.origin, "strict");
        else this.#refuse(key, work.origin, "moved");
        break;
      }
      case "prune":
        break;
      case "revise":
        // The history would show the dropped versions as current until now, although they were replaced long ago.
        if (work.place === "record") state.record = undefined;
        this.#write(state, work.place, work.record, work.origin, "strict");
        break;
      case "drop-damaged":
        if (state.damaged) this.#write(state, "record", null, undefined, "relaxed");
        else if (state.record !== undefined) this.#write(state, "record", state.record, undefined, "relaxed");
        break;
      default:
        unreachable(work);
    }
  }

  #completeRead(state: State, read: Extract<Completion, { kind: "read" }>): void {
    // Followers hear of a write when it is stored, and an update that it has beaten should be rejected only after that.
    const waits = (read.origin.kind === "follow" || read.origin.kind === "update") && read.outcome === "found";
    const awaited = waits ? this.#unacknowledgedStores(state) : [];
    if (awaited.length > 0) this.#heldReads.hold(read, awaited);
    else this.#env.complete(read);
  }

  /** The stores of what is now in memory. A buffered write is acknowledged already, so it may be shown. */
  #unacknowledgedStores({ lastStore, lastHintStores }: State): Ticket[] {
    const latest = [lastStore ?? [], ...(lastHintStores?.values() ?? [])].flat();
    return latest.filter((ticket) => this.#stores.has(ticket) && this.#stores.get(ticket)!.durability !== "buffered");
  }

  #prune(state: State): void {
    const floor = this.#floor;
    if (floor === 0) return;
    for (const place of ["record", ...(state.hints?.keys() ?? [])] as const) {
      const before = at(state, place)?.set;
      const set = before && pruned(before, floor);
      if (set !== before && this.#mayChange(state.key, place)) this.#shorten(state, place, set!, "relaxed");
    }
  }

  get #floor(): Generation {
    return this.#node.floor?.() ?? 0;
  }

  /** Replaces a record or hint by `set`, which lacks some of its clock entries. EMPTY drops it. */
  #shorten(state: State, place: Place, set: DvvSet, durability: Durability): void {
    const { key } = state;
    const before = at(state, place)!;
    const kept = new Set(set.clock.map(({ actor }) => actor));
    const dropped = before.set.clock.filter(({ actor }) => !kept.has(actor));
    if (set === EMPTY) this.#env.note({ what: "tombstone-reaped", key, clock: dropped });
    else this.#env.note({ what: "clock-shortened", key, spare: dropped });
    this.#write(state, place, set === EMPTY ? null : recordOf(set, before.minted), undefined, durability);
  }

  #merge(state: State, work: Work & { kind: "merge" }): void {
    const { place, origin, purpose, durability } = work;
    if (!(purpose === "copy" ? this.#node.allowsCopies?.() === true : this.#mayChange(state.key, place))) {
      this.#refuse(state.key, origin, "moved");
      return;
    }
    const before = at(state, place);
    const set = pruned(work.set, this.#floor);
    if (set === EMPTY && this.#floor > 0) return this.#whenDurable(state, place, origin, durability);
    if (before === undefined && !this.#ensureRoom(state.key, place, origin)) return;
    const merged = before === undefined ? set : mergeCopies(before.set, set);
    const changed = before === undefined || !equal(merged, before.set);
    if (this.#env.isQuiet !== true)
      this.#env.note({ what: "merged", key: state.key, purpose, siblings: merged.siblings.length, changed });
    this.ages.onWrite(state.key, known(state), merged, this.#env.now);
    // An incoming record that is already superseded here was still current at its sender, which may now drop it. Keep
    // it in the history.
    const came = before === undefined || equal(merged, set) ? undefined : { was: set, now: merged };
    const past = this.#historyOf(state, came);
    // Even if nothing changes, the acknowledgement waits: the equal record in memory may not be on the disk yet.
    if (!changed && past.writes.length === 0) this.#whenDurable(state, place, origin, durability);
    else this.#write(state, place, { set: merged, minted: before?.minted }, origin, durability, past);
  }

  /** Coordinates a write. `mint.ts` decides which dot it gets and which versions it replaces. */
  #mint(state: State, work: Work & { kind: "mint" }): void {
    const { place, write, checksum, origin, durability } = work;
    if (!this.#mayChange(state.key, place)) {
      this.#refuse(state.key, origin, "moved");
      return;
    }
    const before = at(state, place);
    const all = known(state);
    if (reusesOperation(all, write)) {
      this.#refuse(state.key, origin, "operation-reused");
      return;
    }
    // A retry gets no second dot, which would make it a sibling of itself. Its record is only replicated again.
    const earlier = earlierMint(all, write);
    if (earlier !== undefined) {
      this.#env.complete({ kind: "minted", origin, key: state.key, set: all, dot: earlier.dot });
      if (before !== undefined && equal(before.set, all)) this.#whenDurable(state, place, origin, durability);
      else if (before !== undefined || this.#ensureRoom(state.key, place, origin))
        this.#write(state, place, { set: all, minted: before?.minted }, origin, durability);
      return;
    }
    if (isTooOld(all, write, floorOf(this.#env.ring?.view))) return this.#refuse(state.key, origin, "too-old");
    // The writer only asks for a dot. It computes its value from what its context covers; see `borrowed-dots.ts`.
    if (write.lendAbove === 0 && write.actor !== undefined) return this.#lend(state.key, write.context, work);
    // The actor rule (`mint.ts`): a node that may have forgotten one of its dots must continue under a new actor.
    const existing = write.actor ?? actorToContinue(before, all, write, this.#memoryPeriod);
    const actor = existing ?? ((this.#env.self + this.#env.random.hex(8)) as Actor);
    const { set: whole, dot, aheadMs } = mint(all, write, actor, checksum);
    // An old context may bring back forgotten entries, together with their markers.
    const set = pruned(whole, this.#floor);
    if (aheadMs > CLOCKS_DIFFER_MS) this.#env.note({ what: "clocks-differ", key: state.key, byMs: aheadMs });
    const siblings = set.siblings.length;
    if (isBloated(all, set, write)) return this.#refuse(state.key, origin, "too-many-siblings", all.siblings.length);
    if (needsLoan(all, write)) return this.#lend(state.key, all.clock, work);
    if (skipsDots(all, write)) return this.#refuse(state.key, origin, "moved");
    if (before === undefined && !this.#ensureRoom(state.key, place, origin)) return;
    if (siblings >= SIBLINGS_WARN) this.#env.note({ what: "many-siblings", key: state.key, siblings });
    const entries = set.clock.length;
    const hasDoubled = Math.clz32(entries) < Math.clz32(all.clock.length);
    if (entries >= CLOCK_ENTRIES_WARN && hasDoubled) this.#env.note({ what: "long-clock", key: state.key, entries });
    this.ages.onWrite(state.key, all, set, this.#env.now);
    const fresh = existing === undefined;
    if (this.#env.isQuiet !== true)
      this.#env.note({ what: "minted", key: state.key, actor, counter: dot.counter, fresh });
    this.#env.complete({ kind: "minted", origin, key: state.key, set, dot });
    const minted = write.actor === undefined ? { actor, start: this.#memoryPeriod } : before?.minted;
    this.#write(state, place, set === whole ? { set, minted } : recordOf(set, minted), origin, durability);
  }

  #lend(key: Key, arrived: Clock, { write, origin }: Work & { kind: "mint" }): void {
    this.#env.complete({ kind: "lent", origin, key, dot: this.#lent.lend(key, arrived, write) });
  }

  /**
   * A record may change only while this node is an owner or quorum member for the key. This is checked when the work is
   * performed, not when it arrives, because a copy that has been handed over must stay as the new owners received it.
   * Hints may change until the node has left the cluster. After that, no member looks for hints here, and tombstones
   * are reaped without consulting this node.
   */
  #mayChange(key: Key, place: Place): boolean {
    if (place === "record") return this.#env.mayStore(key);
    const own = this.#env.ring === undefined ? undefined : memberOf(this.#env.ring.view, this.#env.self);
    return own === undefined || !isGone(own);
  }

  /** Returns false, and refuses the write, if it would add a hint beyond `hintsMax`. */
  #ensureRoom(key: Key, place: Place, origin: Origin): boolean {
    if (place === "record" || this.#hints.has(key, place) || this.#hints.size < this.#env.config.hintsMax) return true;
    this.#env.note({ what: "hint-refused", key, target: place });
    this.#refuse(key, origin, "hints-full");
    return false;
  }

  /**
   * The durability of a client's write at this node: what it requests, adjusted by this node's configuration. Records
   * that peers send for other purposes are always stored strictly, because the senders may drop their copies.
   */
  #durabilityFor(asked: AskedDurability): AskedDurability {
    const durability = durabilityOf(this.#env.config);
    if (durability === "strict") return "strict";
    // The timer of the shared flush could be a second late in a hidden tab, so the write is flushed at once.
    if (asked === "soon" && this.#node.isHidden?.() === true) return "strict";
    return durability === "buffered" && asked === "relaxed" ? "buffered" : asked;
  }

  /** What the history keeps of a replaced record, if its bucket has a history. */
  #historyOf(state: State, change: { readonly was: DvvSet; readonly now: DvvSet | undefined } | undefined): Past {
    return change === undefined
      ? NO_PAST
      : (this.#history?.replaced(state.key, state.position, change.was, change.now, this.#env.now) ?? NO_PAST);
  }

  /** Changes a record or hint in memory and starts its store. A record's Merkle sum is in the same transaction. */
  #write(
    state: State,
    place: Place,
    given: StoredRecord | null,
    origin: Origin | undefined,
    asked: AskedDurability,
    alongside = NO_PAST,
  ): void {
    const isNew = given !== null && given.arrivals === undefined;
    const record = isNew ? (this.#node.tagged?.(state.key, place, given, state) ?? given) : given;
    const before = at(state, place)?.set;
    // A dropped hint has been delivered, so it needs no history entry. A dropped record may have been replaced at the
    // new owners before it arrived there, so it is kept in the history here.
    const replaced = before !== undefined && before !== record?.set && (record !== null || place === "record");
    const past = this.#historyOf(state, replaced ? { was: before, now: record?.set } : undefined);
    const kept = [...past.writes, ...alongside.writes];
    const pastUntil = Math.max(past.until, alongside.until);
    if (place === "record") {
      state.record = record ?? undefined;
      state.damaged = false;
    } else if (record === null) {
      // The index keeps the hint until the removal is durable, because until then the hint may still be on disk.
      state.hints?.delete(place);
      this.#hints.leave(state.key, place);
    } else {
      if (at(state, place) === undefined) this.#env.note({ what: "hint-kept", key: state.key, target: place });
      (state.hints ??= new Map()).set(place, record);
      this.#hints.add(state.key, place);
    }
    this.#keys.weigh(state);
    const ticket = this.#env.nextTicket();
    state.storesInFlight++;
    if (place === "record") state.lastStore = ticket;
    else (state.lastHintStores ??= new Map()).set(place, ticket);
    if (asked === "soon") this.sharedFlush.owe(ticket, this.#env.now);
    const waiters = origin === undefined ? [] : [{ origin }];
    if (place !== "record") {
      const durability = asked === "strict" ? "strict" : "relaxed";
      if (durability === "relaxed") this.#lastUnflushed = ticket;
      this.#stores.set(ticket, { state, place, leafChange: undefined, durability, record, pastUntil, waiters });
      const address = hintAddress(state.key, state.position, place);
      this.flush();
      this.#env.store(this, ticket, [{ store: "hints", address, record }, ...kept], durability);
      return;
    }
    const leafChange = this.#sums.begin(state);
    this.#node.changed?.(state.key, before, record?.set, leafChange.delta);
    const address = recordAddress(state.key, state.position);
    const writes: Write[] = [{ store: "records", address, record }, ...leafChange.writes, ...kept];
    if (asked === "buffered" && record !== null && origin !== undefined && this.#mayBuffer(state.key, record)) {
      this.#lastUnflushed = ticket;
      this.#stores.set(ticket, { state, place, leafChange, durability: "buffered", record, pastUntil, waiters: [] });
      this.#buffer.add(ticket, writes, bytesOf(record));
      this.#env.complete({ kind: "stored", origin, key: state.key, durability: "buffered" });
      if (this.#buffer.pressing) this.flush();
      else if (!this.#env.timers.has("buffer")) this.#env.timers.set("buffer", this.#env.now + BUFFER_MS);
      return;
    }
    const durability = asked === "strict" ? "strict" : "relaxed";
    if (durability === "relaxed") this.#lastUnflushed = ticket;
    this.#stores.set(ticket, { state, place, leafChange, durability, record, pastUntil, waiters });
    this.flush();
    this.#env.store(this, ticket, writes, durability);
  }

  #mayBuffer(key: Key, record: StoredRecord): boolean {
    if (!this.#node.begin()) return false;
    if (this.#buffer.hasRoomFor(bytesOf(record))) return true;
    this.#env.note({ what: "buffer-full", key });
    return false;
  }

  /** Acknowledges a write that changes nothing, once the existing record has reached the requested durability. */
  #whenDurable(state: State, place: Place, origin: Origin, asked: AskedDurability): void {
    const ticket = lastStoreOf(state, place);
    const store = ticket === undefined ? undefined : this.#stores.get(ticket);
    const flushed = store === undefined && this.sharedFlush.covers(ticket ?? state.loadedAfter);
    if (!flushed && asked === "soon") this.sharedFlush.owe(ticket ?? state.loadedAfter, this.#env.now);
    if (flushed) this.#env.complete({ kind: "stored", origin, key: state.key, durability: "strict" });
    else if (asked === "strict" && store?.durability !== "strict")
      this.#write(state, place, at(state, place) ?? null, origin, "strict");
    else if (store === undefined) this.#env.complete({ kind: "stored", origin, key: state.key, durability: "relaxed" });
    else if (store.durability === "buffered" && asked === "buffered")
      this.#env.complete({ kind: "stored", origin, key: state.key, durability: "buffered" });
    else store.waiters.push({ origin });
  }

  #failed(state: State, work: Work): void {
    if (!("origin" in work)) return;
    if (work.kind === "read" || work.kind === "read-record" || work.kind === "read-hint")
      this.#env.complete({ kind: "read", origin: work.origin, key: state.key, outcome: "failed", set: EMPTY });
    else this.#refuse(state.key, work.origin, "storage");
  }

  #refuse(key: Key, origin: Origin, refusal: Refusal, siblings = 0, noRoom?: NoRoom): void {
    this.#env.complete({ kind: "refused", origin, key, refusal, siblings, ...(noRoom && { noRoom }) });
  }
}

function at(state: State, place: Place): StoredRecord | undefined {
  return place === "record" ? state.record : state.hints?.get(place);
}

/** Without its clock entry the minting actor would count from 1 again, and old contexts would cover its new dots. */
function recordOf(set: DvvSet, minted: StoredRecord["minted"]): StoredRecord {
  const stays = minted !== undefined && counterOf(set.clock, minted.actor) > 0;
  return { set, minted: stays ? minted : undefined };
}

function lastStoreOf(state: State, place: Place): Ticket | undefined {
  return place === "record" ? state.lastStore : state.lastHintStores?.get(place);
}

/** Everything that this node knows of the key: its record joined with its hints. */
function known(state: State): DvvSet {
  assert(state.waiting === undefined, "a key is used before it is loaded");
  let set = state.record?.set ?? EMPTY;
  if (state.hints === undefined) return set;
  for (const hint of state.hints.values()) set = set === EMPTY ? hint.set : sync(set, hint.set);
  return set;
}

/** The digest of `set`. Reuses the cached digest if `set` is the key's record. */
function digestOf(state: State, set: DvvSet): Digest {
  return set === state.record?.set && state.digest > 0 ? state.digest : recordDigest(state.key, set);
}

function sameRecord(record: StoredRecord | undefined, set: DvvSet): boolean {
  return record !== undefined && equal(record.set, set);
}
