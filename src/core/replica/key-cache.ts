/**
 * What the replica has in memory of each key: its record, its hints, and the reads and writes under way.
 * `replica.ts` changes the states; this file says which of them are forgotten, least recently used first. A key
 * that is being read or written is never forgotten. The digest of a forgotten record stays longer: it takes a
 * thirtieth of the memory, and is enough to answer "same".
 *
 * Limits: `cachedRecordsMax` keys and `cachedBytesMax` bytes of values, plus what is being read or written;
 * four times as many digests.
 */

import { positionOf } from "../ring/address.ts";
import type { Config } from "../protocol/config.ts";
import type { StoredRecord } from "../protocol/effect.ts";
import type { Key, NodeId, Position, Ticket } from "../protocol/identifiers.ts";
import type { Digest } from "../repair/merkle-forest.ts";
import { UNKNOWN_DIGEST } from "./leaf-sums.ts";

/** Where a write goes: into the record, or into the hint for a node. */
export type Place = "record" | NodeId;

export interface KeyState<Work> {
  readonly key: Key;
  readonly position: Position;
  /** Work that waits until the disk has answered; undefined afterwards. */
  waiting: Work[] | undefined;
  record: StoredRecord | undefined;
  /** The record on the disk is damaged. `record` is undefined then, and its actor is not used again. */
  damaged: boolean;
  /** The record's digest as the Merkle forest counts it. */
  digest: Digest;
  /** Undefined until the key has a hint: two empty maps would take more memory than all the rest. */
  hints: Map<NodeId, StoredRecord> | undefined;
  storesUnderWay: number;
  /** The latest relaxed or failed store before the key was loaded: what was loaded may not be flushed yet. */
  loadedAfter: Ticket;
  /** The latest store of the record and of each hint, under way or done. */
  lastStore: Ticket | undefined;
  lastHintStores: Map<NodeId, Ticket> | undefined;
  /** A store failed, and none has replaced the place since: memory and disk may differ, so the key is read again. */
  doubtful: boolean;
  /** The size of its values, as it is counted now. */
  bytes: number;
  /** Its neighbours in the order of use. */
  older: KeyState<Work> | undefined;
  newer: KeyState<Work> | undefined;
}

/** The size of a record in memory, roughly. */
export function bytesOf(record: StoredRecord | undefined): number {
  return record === undefined
    ? 0
    : record.set.siblings.reduce((sum, sibling) => sum + (sibling.value?.length ?? 0), 200);
}

export class KeyCache<Work> {
  readonly #limits: Pick<Config, "cachedRecordsMax" | "cachedBytesMax">;
  readonly #states = new Map<Key, KeyState<Work>>();
  /** A list keeps the order of use. A map could, but to find its first entry it passes all that were deleted. */
  #oldest: KeyState<Work> | undefined;
  #newest: KeyState<Work> | undefined;
  #bytes = 0;
  /** When the first is full, it replaces the second. */
  #digests = new Map<Key, Digest>();
  #olderDigests = new Map<Key, Digest>();

  constructor(limits: Pick<Config, "cachedRecordsMax" | "cachedBytesMax">) {
    this.#limits = limits;
  }

  get size(): number {
    return this.#states.size;
  }

  get bytes(): number {
    return this.#bytes;
  }

  get memory(): unknown {
    return [this.all().map(({ older: _, newer: __, ...state }) => state), this.#digests, this.#olderDigests];
  }

  /** Does not count as a use. */
  get(key: Key): KeyState<Work> | undefined {
    return this.#states.get(key);
  }

  /** The digest of a record that was forgotten for lack of room. Its key has no state and no hints. */
  digestOf(key: Key): Digest | undefined {
    return this.#digests.get(key) ?? this.#olderDigests.get(key);
  }

  /** The disk may not have what they say. */
  forgetDigests(): void {
    this.#digests.clear();
    this.#olderDigests.clear();
  }

  /** Least recently used first. */
  all(): KeyState<Work>[] {
    const states = [];
    for (let state = this.#oldest; state !== undefined; state = state.newer) states.push(state);
    return states;
  }

  /** The key's state, which becomes the most recently used one. */
  use(key: Key): KeyState<Work> | undefined {
    const state = this.#states.get(key);
    if (state === undefined) return undefined;
    this.#unlink(state);
    this.#link(state);
    return state;
  }

  /** A new state, whose work waits for the disk. */
  add(key: Key): KeyState<Work> {
    if (!this.#digests.delete(key)) this.#olderDigests.delete(key);
    const state: KeyState<Work> = {
      key,
      position: positionOf(key),
      waiting: [],
      record: undefined,
      damaged: false,
      digest: UNKNOWN_DIGEST,
      hints: undefined,
      storesUnderWay: 0,
      loadedAfter: 0,
      lastStore: undefined,
      lastHintStores: undefined,
      doubtful: false,
      bytes: 0,
      older: undefined,
      newer: undefined,
    };
    this.#link(state);
    this.#states.set(key, state);
    return state;
  }

  /** Must be called after each change of the record or a hint. */
  weigh(state: KeyState<Work>): void {
    let bytes = bytesOf(state.record);
    if (state.hints !== undefined) for (const hint of state.hints.values()) bytes += bytesOf(hint);
    this.#bytes += bytes - state.bytes;
    state.bytes = bytes;
  }

  forget(state: KeyState<Work>): void {
    if (this.#states.get(state.key) !== state) return;
    this.#states.delete(state.key);
    this.#unlink(state);
    this.#bytes -= state.bytes;
  }

  /** Forgets keys until the rest is within the limits. */
  shrink(): void {
    const { cachedRecordsMax, cachedBytesMax } = this.#limits;
    let state = this.#oldest;
    while (state !== undefined && (this.#states.size > cachedRecordsMax || this.#bytes > cachedBytesMax)) {
      const { newer } = state;
      if (state.waiting === undefined && state.storesUnderWay === 0) this.#evict(state);
      state = newer;
    }
  }

  #evict(state: KeyState<Work>): void {
    this.forget(state);
    const digestsMax = 2 * this.#limits.cachedRecordsMax;
    if (state.digest <= 0 || state.hints !== undefined || digestsMax === 0) return;
    if (this.#digests.set(state.key, state.digest).size < digestsMax) return;
    this.#olderDigests = this.#digests;
    this.#digests = new Map();
  }

  #link(state: KeyState<Work>): void {
    state.older = this.#newest;
    if (this.#newest === undefined) this.#oldest = state;
    else this.#newest.newer = state;
    this.#newest = state;
  }

  #unlink(state: KeyState<Work>): void {
    const { older, newer } = state;
    if (older === undefined) this.#oldest = newer;
    else older.newer = newer;
    if (newer === undefined) this.#newest = older;
    else newer.older = older;
    state.older = state.newer = undefined;
  }
}
