/**
 * Records the client history independently of the nodes: every put, what its client had seen before, and whether it was
 * acknowledged. The checkers compare the nodes with this history, never with the nodes' own bookkeeping.
 *
 * What a client had seen is modelled as a set of puts, not as a clock: the versions that its read returned, and
 * transitively everything that those had seen. A put may replace exactly that set. Only dots are learned from the
 * nodes, because each sibling that they send or store names both its dots and its put.
 *
 * Limit: OPERATIONS_MAX puts for each key.
 */

import { assert } from "../../base/assert.ts";
import { type Clock, type DvvSet, covers, joinClocks } from "../../core/dynamo/replica/dvvset.ts";
import type { Actor, Key, Millis, NodeId, OperationId } from "../../core/dynamo/protocol/identifiers.ts";

/** More than any run reaches: 30 clients whose puts are rejected immediately make 100,000 puts in two minutes. */
export const OPERATIONS_MAX = 131_072;

/** A bit set of the puts of one key, by index. */
export class OperationBits {
  #words: Uint32Array;

  constructor(words = new Uint32Array(1)) {
    this.#words = words;
  }

  has(index: number): boolean {
    return ((this.#words[index >> 5] ?? 0) & (1 << (index & 31))) !== 0;
  }

  add(index: number): void {
    this.#grow((index >> 5) + 1);
    this.#words[index >> 5]! |= 1 << (index & 31);
  }

  addAll(other: OperationBits): void {
    this.#grow(other.#words.length);
    for (let i = 0; i < other.#words.length; i++) this.#words[i]! |= other.#words[i]!;
  }

  copy(): OperationBits {
    return new OperationBits(this.#words.slice());
  }

  #grow(words: number): void {
    if (words <= this.#words.length) return;
    const grown = new Uint32Array(Math.max(words, 2 * this.#words.length));
    grown.set(this.#words);
    this.#words = grown;
  }
}

export interface Acknowledgement {
  /** The durable copies that the reply promised. */
  readonly needed: number;
  readonly at: Millis;
  readonly coordinator: NodeId;
  /** The number of strict commits requested (dw). These copies survive a power failure. */
  readonly flushed?: number | undefined;
  /**
   * The requested W and the nodes that replied, if none was a fallback. A read of more than N - W such nodes must
   * include one of them.
   */
  readonly strict?: { readonly asked: number; readonly answered: readonly NodeId[] } | undefined;
  /**
   * The owners of the key at that time, and how many of them acknowledged the put. A read from more than N
   * minus that many owners must reach one of them.
   */
  readonly byOwners?: { readonly owners: string; readonly answered: number } | undefined;
}

export interface Operation {
  readonly index: number;
  readonly operation: OperationId;
  readonly key: Key;
  readonly value: Uint8Array | null;
  readonly context: Clock;
  /** The context that the client sent. A gate may lower that of a guest, so `context` is only what must be replaced. */
  readonly claimed: Clock;
  /** Every put that this put's client had seen, directly or indirectly. */
  readonly past: OperationBits;
  /** The acknowledgement with the most copies promised; undefined until there is one. */
  acknowledged: Acknowledgement | undefined;
  /** Whether losing the put is acceptable, because all its copies were lost to faults within the fault budget. */
  forgiven: boolean;
  /** Whether the put may have more than one dot, because its client retried it. */
  manyDots: boolean;
  /** The number of copies lost to disk faults or with a node's memory. */
  copiesLost: number;
  /** The number of owners' records that were lost while a hint still had the put. */
  recordsLost: number;
  /**
   * Whether the put was reaped as a tombstone, or was replaced by a tombstone that was reaped. It is then on no disk
   * and must never reappear.
   */
  reaped: boolean;
}

export class KeyHistory {
  readonly key: Key;
  /**
   * With last-write-wins a put may replace puts that it has not seen, so only fabrication and convergence are checked.
   */
  readonly lastWriteWins: boolean;
  readonly operations: Operation[] = [];
  readonly byId = new Map<OperationId, Operation>();
  /** The put of each dot, by actor and counter - 1. */
  readonly dots = new Map<Actor, (Operation | undefined)[]>();
  /** All dots that reaped tombstones or shortened clocks covered. No value may exist under any of them. */
  reapedClock: Clock = [];

  constructor(key: Key, lastWriteWins: boolean) {
    this.key = key;
    this.lastWriteWins = lastWriteWins;
  }

  /**
   * Everything that a reader of this record has seen: its siblings and what those had seen. Unknown puts are skipped.
   */
  seenIn(set: DvvSet): OperationBits {
    const seen = new OperationBits();
    for (const sibling of set.siblings) {
      const operation = this.byId.get(sibling.operation);
      if (operation === undefined) continue;
      seen.add(operation.index);
      seen.addAll(operation.past);
    }
    return seen;
  }

  /** Puts that have a dot covered by this clock. */
  coveredBy(clock: Clock): OperationBits {
    const covered = new OperationBits();
    for (const { actor, counter } of clock)
      for (const operation of (this.dots.get(actor) ?? []).slice(0, counter))
        if (operation) covered.add(operation.index);
    return covered;
  }

  /** Records that a tombstone with this clock was reaped. */
  onReaped(clock: Clock): void {
    this.reapedClock = joinClocks(this.reapedClock, clock);
    // This includes the puts that the tombstone's clock covered before it was shortened.
    const covered = this.coveredBy(this.reapedClock);
    for (const operation of this.operations) if (covered.has(operation.index)) operation.reaped = true;
  }

  /** These entries were removed from the clock of a record that keeps its siblings. */
  onShortened(spare: Clock): void {
    this.reapedClock = joinClocks(this.reapedClock, spare);
  }

  /** Finds a resurrected value: one in this record that reaping had proved to be on no disk. */
  backFromTheDead(set: DvvSet): Operation | undefined {
    if (this.reapedClock.length === 0) return undefined;
    const back = set.siblings.find(
      ({ value, dots }) => value !== null && dots.some((dot) => covers(this.reapedClock, dot)),
    );
    return back === undefined ? undefined : this.byId.get(back.operation);
  }

  /** Whether the record contains the put or something that replaced it. */
  shows(set: DvvSet, operation: Operation): boolean {
    return set.siblings.some((sibling) => {
      const own = this.byId.get(sibling.operation);
      return own === operation || own?.past.has(operation.index) === true;
    });
  }
}

/** What a client remembers of a key: the context that it would send, and the puts that the context represents. */
export interface Seen {
  readonly context: Clock;
  readonly seen: OperationBits;
  /** The node that answered the read first. */
  readonly prefer: NodeId | undefined;
}

/** Formats a put for error messages: `put 12 of carts/ada (3f9a0c)`. */
export function describePut({ index, key, operation }: Operation): string {
  return `put ${index} of ${key} (${operation.slice(0, 6)})`;
}

export class History {
  readonly keys = new Map<Key, KeyHistory>();
  readonly #isLastWriteWins: (key: Key) => boolean;

  constructor(isLastWriteWins: (key: Key) => boolean = () => false) {
    this.#isLastWriteWins = isLastWriteWins;
  }

  of(key: Key): KeyHistory {
    let history = this.keys.get(key);
    if (history === undefined) this.keys.set(key, (history = new KeyHistory(key, this.#isLastWriteWins(key))));
    return history;
  }

  /** Call this before a client puts. `seen` holds the puts that the context represents; undefined without a context. */
  put(
    key: Key,
    put: {
      readonly operation: OperationId;
      readonly value: Uint8Array | null;
      readonly context: Clock;
      readonly claimed?: Clock;
      readonly seen: OperationBits | undefined;
    },
  ): Operation {
    const history = this.of(key);
    assert(history.operations.length < OPERATIONS_MAX, `more than ${OPERATIONS_MAX} puts of one key`);
    assert(!history.byId.has(put.operation), "two puts with the same operation id");
    const operation: Operation = {
      index: history.operations.length,
      operation: put.operation,
      key,
      value: put.value,
      context: put.context,
      claimed: put.claimed ?? put.context,
      past: put.seen?.copy() ?? new OperationBits(),
      acknowledged: undefined,
      forgiven: false,
      manyDots: false,
      copiesLost: 0,
      recordsLost: 0,
      reaped: false,
    };
    history.operations.push(operation);
    history.byId.set(operation.operation, operation);
    return operation;
  }

  get acknowledged(): number {
    let count = 0;
    for (const { operations } of this.keys.values())
      for (const operation of operations) if (operation.acknowledged) count++;
    return count;
  }
}

/**
 * The number of lasting copies that an acknowledgement promises. While a key has more than N holders, some of the nodes
 * that acknowledged the put will soon drop their copy.
 */
export function promisedOf(report: { readonly needed: number; readonly counted: number }, n: number): number {
  return Math.max(1, report.needed - Math.max(0, report.counted - n));
}
