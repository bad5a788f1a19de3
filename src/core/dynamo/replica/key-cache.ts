/**
 * The replica's in-memory state for each key: its record, its hints, and the reads and writes in flight. `replica.ts`
 * changes these states; this file evicts them, least recently used first. A key that is being read or written is never
 * evicted. The digest of an evicted record is kept longer, because it takes a thirtieth of the memory and is enough to
 * reply "same".
 *
 * Limits: `cachedRecordsMax` keys and `cachedBytesMax` bytes of values, plus the keys being read or written; four times
 * as many digests. At most CHUNKS_MAX of the keys are chunks of files.
 *
 * Actual heap use is up to 1.6 times the counted size.
 */

import { positionOf } from "../ring/address.ts";
import type { Config } from "../protocol/config.ts";
import type { StoredRecord } from "../protocol/effect.ts";
import type { Key, NodeId, Position, Ticket } from "../protocol/identifiers.ts";
import type { Digest } from "../repair/merkle-forest.ts";
import type { DvvSet } from "./dvvset.ts";
import { UNKNOWN_DIGEST } from "./leaf-sums.ts";

/** A file is read or written once from start to end, so caching its chunks would only fill memory. */
const CHUNKS_MAX = 16;

/** Whether the key is one under which `tabring/files` stores a part of a file. */
export function isFileChunk(key: Key): boolean {
  return key.includes("/$chunks/");
}

/** Where a write goes: into the record, or into the hint for a node. */
export type Place = "record" | NodeId;

export interface KeyState<Work> {
  readonly key: Key;
  readonly position: Position;
  /** Work that is queued until the key has been loaded; undefined afterwards. */
  waiting: Work[] | undefined;
  record: StoredRecord | undefined;
  /** The record on disk is corrupt. `record` is then undefined, and its actor is not used again. */
  damaged: boolean;
  /** The record's digest as it is included in the Merkle forest. */
  digest: Digest;
  /** Undefined until the key has a hint, because two empty maps would take more memory than the rest of the state. */
  hints: Map<NodeId, StoredRecord> | undefined;
  storesInFlight: number;
  /** The latest relaxed or failed store before the key was loaded. The loaded data may not be flushed yet. */
  loadedAfter: Ticket;
  /** The latest store of the record and of each hint, in flight or complete. */
  lastStore: Ticket | undefined;
  lastHintStores: Map<NodeId, Ticket> | undefined;
  /** A store failed and no later store has replaced it. Memory and disk may differ, so the key must be reloaded. */
  needsReload: boolean;
  /** The size that this state currently contributes to the cache's total. */
  bytes: number;
  /** The neighbours in the LRU list. */
  older: KeyState<Work> | undefined;
  newer: KeyState<Work> | undefined;
}

/** The approximate size of a record in memory. */
export function bytesOf(record: StoredRecord | undefined): number {
  return record === undefined
    ? 0
    : record.set.siblings.reduce((sum, sibling) => sum + (sibling.value?.length ?? 0), 200);
}

/** The version of a key that a replica can name without reading its disk. */
export interface KnownVersion {
  /** Undefined if the record has been evicted and only its digest is in memory. */
  readonly set: DvvSet | undefined;
  readonly digest: Digest;
}

export class KeyCache<Work> {
  readonly #limits: Pick<Config, "cachedRecordsMax" | "cachedBytesMax">;
  readonly #states = new Map<Key, KeyState<Work>>();
  /** The LRU order is a linked list. A Map would be slow, because finding its first entry skips all deleted ones. */
  #oldest: KeyState<Work> | undefined;
  #newest: KeyState<Work> | undefined;
  #bytes = 0;
  /** The states that are chunks of files, oldest first. */
  readonly #chunks = new Set<KeyState<Work>>();
  /** Two generations of digests. When the first map is full, it replaces the second. */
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

  /** Looks a key up without changing the LRU order. */
  get(key: Key): KeyState<Work> | undefined {
    return this.#states.get(key);
  }

  /** The digest of a record that was evicted. Such a key has no cached state and no hints. */
  digestOf(key: Key): Digest | undefined {
    return this.#digests.get(key) ?? this.#olderDigests.get(key);
  }

  /** Call this when the disk may no longer match the remembered digests. */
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

  /** Adds a state that is not loaded yet, so work on it is queued. */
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
      storesInFlight: 0,
      loadedAfter: 0,
      lastStore: undefined,
      lastHintStores: undefined,
      needsReload: false,
      bytes: 0,
      older: undefined,
      newer: undefined,
    };
    this.#link(state);
    this.#states.set(key, state);
    if (isFileChunk(key)) this.#chunks.add(state);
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
    this.#chunks.delete(state);
    this.#unlink(state);
    this.#bytes -= state.bytes;
  }

  /** Evicts keys until the cache is within its limits. */
  shrink(): void {
    const { cachedRecordsMax, cachedBytesMax } = this.#limits;
    if (this.#chunks.size > CHUNKS_MAX)
      for (const chunk of this.#chunks) if (this.#chunks.size > CHUNKS_MAX) this.#evictIfIdle(chunk);
    let state = this.#oldest;
    while (state !== undefined && (this.#states.size > cachedRecordsMax || this.#bytes > cachedBytesMax)) {
      const { newer } = state;
      this.#evictIfIdle(state);
      state = newer;
    }
  }

  #evictIfIdle(state: KeyState<Work>): void {
    if (state.waiting !== undefined || state.storesInFlight > 0) return;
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

/** A key's record and hints. */
export type StoredVersions = Pick<KeyState<unknown>, "record" | "hints">;
