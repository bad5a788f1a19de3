/**
 * Decides which key of a reaction is attempted next, so that keys which hang do not delay a new one.
 *
 * First attempts and retries have PLACES each. Nothing tells in advance which first attempts will hang, so one that
 * runs for long gives up its place and goes on without it. A free place goes alternately to the key that changed last
 * and to the next mark on the disk, so neither a backlog nor a stream of changes can starve the other.
 *
 * Limits: QUEUED_MAX changed keys and as many retries. A key that does not fit keeps its mark, and a pass finds it.
 */

import type { Key } from "../../core/dynamo/protocol/identifiers.ts";

const PLACES = 16;
const QUEUED_MAX = 65_536;
/** A first attempt keeps its place for a share of the time limit, so at most 61 × PLACES calls run at once. */
const HOLD = { leastMs: 1_000, share: 1 / 60 };

/** Returns a promise for the end of the attempt, which never rejects, or undefined if the key needs none now. */
type Start = (key: Key) => Promise<void> | undefined;

export class Turns {
  readonly #holdMs: number;
  readonly #start: Start;
  readonly #taken = { first: 0, retry: 0 };
  readonly #changed = new Set<Key>();
  /** The order of `#changed`, newest last. It may also have keys that have left the set. */
  #stack: Key[] = [];
  readonly #retries = new Set<Key>();
  #marked: { readonly key: Key; readonly onTurn: () => void } | undefined;
  #prefersChanged = true;

  constructor(timeoutMs: number, start: Start) {
    this.#holdMs = Math.max(HOLD.leastMs, timeoutMs * HOLD.share);
    this.#start = start;
  }

  addChanged(key: Key): void {
    if (this.#stack.length >= QUEUED_MAX) {
      for (const old of this.#stack.slice(0, QUEUED_MAX / 2)) this.#changed.delete(old);
      this.#stack = this.#stack.slice(QUEUED_MAX / 2);
    }
    this.#changed.add(key);
    this.#stack.push(key);
    this.#fill();
  }

  /** Resolves when the key has had its turn. Wait for that before you add the next mark. */
  addMarked(key: Key): Promise<void> {
    return new Promise((onTurn) => {
      this.#marked = { key, onTurn };
      this.#fill();
    });
  }

  addRetry(key: Key): void {
    if (this.#retries.size < QUEUED_MAX) this.#retries.add(key);
    this.#fill();
  }

  #fill(): void {
    while (this.#taken.first < PLACES && (this.#marked !== undefined || this.#stack.length > 0)) {
      const marked = this.#prefersChanged && this.#stack.length > 0 ? undefined : this.#marked;
      const key = marked?.key ?? this.#stack.pop()!;
      if (marked !== undefined) this.#marked = undefined;
      marked?.onTurn();
      if ((marked !== undefined || this.#changed.has(key)) && this.#take("first", key))
        this.#prefersChanged = marked !== undefined;
    }
    if (this.#taken.retry === PLACES) return;
    for (const key of this.#retries) if (this.#take("retry", key) && this.#taken.retry === PLACES) break;
  }

  /** Returns whether an attempt has started. */
  #take(kind: "first" | "retry", key: Key): boolean {
    this.#changed.delete(key);
    this.#retries.delete(key);
    const ended = this.#start(key);
    if (ended === undefined) return false;
    this.#taken[kind]++;
    let timer: NodeJS.Timeout | undefined;
    const overdue = new Promise((resolve) => {
      if (kind === "first") timer = setTimeout(resolve, this.#holdMs).unref();
    });
    void Promise.race([ended, overdue]).then(() => {
      clearTimeout(timer);
      this.#taken[kind]--;
      this.#fill();
    });
    return true;
  }
}
