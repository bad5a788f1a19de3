/**
 * Runs one reaction on this server: goes through its marked keys, and removes each mark once the key has a current
 * receipt. Every server that holds a key has a mark, but only one runs the reaction, while the others stand by.
 *
 * Limits: see `turns.ts` for how many keys run at once. Beyond DELAYED_MAX waiting keys, some are retried with every
 * pass.
 */

import { setTimeout as pause } from "node:timers/promises";
import { BoundedMap } from "../../base/bounded-map.ts";
import { shownValue } from "../../client/bindings/checks/readings.ts";
import { authorOf } from "../../core/extensions/access/charges.ts";
import type { Key, NodeId } from "../../core/dynamo/protocol/identifiers.ts";
import type { TabringStore } from "../../client/store/store.ts";
import { INTERNALS } from "../../client/store/internals.ts";
import { newestOf } from "../../client/values/version-order.ts";
import type { PendingKeys } from "./pending-keys.ts";
import type { Definition } from "./reaction.ts";
import { type KeyState, stateOf } from "./receipts.ts";
import { Turns } from "./turns.ts";

const DELAYED_MAX = 65_536;
const RETRY_MS = 500;
const RETRY_MS_MAX = { failed: 300_000, waiting: 10_000 };
/** The responsible server may be linked and yet unable to do its work. */
const TAKE_OVER_MS = 600_000;
/** A pass reads all marks, so the pause after it grows with their number. */
const PAUSE_MS = { least: 10, perKey: 0.1 };
const NOTICE_EVERY_MS = 60_000;
/** A shorter outage of a mail service is not worth a report. */
const STUCK_MS = 60_000;
/** A changed key that has to wait for the cluster goes before the backlog again, this many times. */
const PROMPT_ATTEMPTS = 3;
const CLOSING_MS = 5_000;

/** "waiting": for the cluster, or for the responsible server. */
type Outcome = "done" | "failed" | "waiting";

interface Handled {
  readonly id: string;
  readonly isGone: boolean;
}

interface Attempts {
  readonly firstAt: number;
  /** When `run` first failed for the key. */
  failedAt?: number;
  /** Whether `run` has failed for the key's latest state. */
  isRetry: boolean;
  /** The latest pass that found the key's mark, or during which an attempt ended. */
  pass: number;
  count: number;
  dueAt: number;
  /** The key was written again during the current attempt. */
  isStale: boolean;
  /** The change for which `run` has succeeded, so that a failure to store its receipt does not repeat it. */
  handled?: Handled | undefined;
}

interface Running {
  readonly attempts: Attempts;
  readonly abort: AbortController;
  /** False once the attempt is known to have no value of the key, or to be done with it. */
  usesValue: boolean;
}

export interface ConsumerParts {
  readonly store: TabringStore;
  readonly pending: PendingKeys;
  /** Whether this server waits to leave its cluster. */
  readonly isLeaving: boolean;
  holdersOf(key: Key): readonly NodeId[];
  /** Whether another server is linked and healthy, and has this reaction. */
  runs(node: NodeId, name: string): boolean;
  notice(text: string): void;
}

export class Consumer {
  /** `pending` is as of the last pass. */
  readonly counts = { pending: 0, failures: 0 };
  readonly name: string;
  readonly reaction: Definition;
  readonly #parts: ConsumerParts;
  readonly #turns: Turns;
  readonly #running = new Map<Key, { readonly call: Running; readonly ended: Promise<void> }>();
  readonly #delayed = new BoundedMap<Key, Attempts>(DELAYED_MAX);
  /** The keys that were finished during this pass, which may have read their marks before that. */
  readonly #finished = new BoundedMap<Key, true>(DELAYED_MAX);
  #passes = 0;
  #state: "idle" | "passing" | "closed" = "idle";
  #passAt = Infinity;
  #restsUntil = 0;
  #timer: NodeJS.Timeout | undefined;
  /** When a key that this server was waiting for last turned out to be handled. */
  #otherWorkedAt = 0;
  #noticedAt = -Infinity;

  constructor(name: string, reaction: Definition, parts: ConsumerParts) {
    this.name = name;
    this.reaction = reaction;
    this.#parts = parts;
    this.#turns = new Turns(reaction.timeoutMs, (key) => this.#start(key));
    this.#schedule(0);
  }

  onMarked(key: Key): void {
    const attempts = this.#running.get(key)?.call.attempts ?? this.#delayed.get(key);
    if (attempts !== undefined) Object.assign(attempts, { isStale: true, isRetry: false, dueAt: 0 });
    this.#turns.addChanged(key);
    this.#schedule(0);
  }

  /** The keys of the attempts that have a value of their key, or may be about to read one. */
  keysInUse(): Key[] {
    return [...this.#running].flatMap(([key, { call }]) => (call.usesValue ? key : []));
  }

  /** Whether the signal belongs to the running call for this key. */
  isCaller(key: Key, signal: AbortSignal | undefined): boolean {
    return signal !== undefined && this.#running.get(key)?.call.abort.signal === signal;
  }

  /** Whether a key has been failing for a while, or has waited in vain for the cluster or the responsible server. */
  get isStuck(): boolean {
    const before = performance.now() - STUCK_MS;
    for (const { failedAt, firstAt } of this.#delayed.values())
      if ((failedAt ?? Math.max(firstAt, this.#otherWorkedAt) + this.reaction.timeoutMs) <= before) return true;
    return false;
  }

  /** Gives the running calls a moment to end, because they would otherwise be repeated. */
  async close(): Promise<void> {
    this.#state = "closed";
    clearTimeout(this.#timer);
    const running = [...this.#running.values()];
    await Promise.race([Promise.all(running.map(({ ended }) => ended)), pause(CLOSING_MS, undefined, { ref: false })]);
    for (const { call } of running) call.abort.abort();
  }

  get #isClosed(): boolean {
    return this.#state === "closed";
  }

  #schedule(at: number): void {
    if (this.#timer !== undefined && at >= this.#passAt) return;
    this.#passAt = Math.min(this.#passAt, at);
    if (this.#state !== "idle" || this.#passAt === Infinity) return;
    clearTimeout(this.#timer);
    const waitMs = Math.max(this.#passAt, this.#restsUntil) - performance.now();
    this.#timer = setTimeout(() => void this.#pass(), Math.max(0, waitMs)).unref();
  }

  async #pass(): Promise<void> {
    [this.#state, this.#passAt, this.#timer] = ["passing", Infinity, undefined];
    const pass = ++this.#passes;
    this.#finished.clear();
    let count = 0;
    try {
      for await (const key of this.#parts.pending.keysOf(this.name)) {
        this.counts.pending = Math.max(this.counts.pending, ++count);
        if (this.#isClosed) return;
        const attempts = this.#delayed.get(key);
        if (attempts !== undefined) attempts.pass = pass;
        if (this.#finished.has(key) || !this.#isDue(key)) continue;
        if (attempts?.isRetry === true) this.#turns.addRetry(key);
        else await this.#turns.addMarked(key);
      }
      this.counts.pending = count;
      // A key whose commit has failed has no mark, and would count as stuck for ever.
      for (const [key, attempts] of this.#delayed) if (attempts.pass < pass) this.#delayed.delete(key);
    } catch (error) {
      this.#report("cannot read its pending keys", error);
      this.#schedule(performance.now() + RETRY_MS_MAX.waiting);
    }
    if (this.#isClosed) return;
    this.#state = "idle";
    this.#restsUntil = performance.now() + PAUSE_MS.least + PAUSE_MS.perKey * count;
    this.#schedule(Infinity);
  }

  /** If the key is due later, schedules a pass for that time. */
  #isDue(key: Key): boolean {
    if (this.#isClosed || this.#running.has(key)) return false;
    const dueAt = this.#delayed.get(key)?.dueAt ?? 0;
    if (dueAt <= performance.now()) return true;
    this.#schedule(dueAt);
    return false;
  }

  #start(key: Key): Promise<void> | undefined {
    if (!this.#isDue(key)) return undefined;
    const untried = { firstAt: performance.now(), count: 0, dueAt: 0, isStale: false, isRetry: false, pass: 0 };
    const attempts = this.#delayed.get(key) ?? untried;
    attempts.isStale = false;
    const call = { attempts, abort: new AbortController(), usesValue: true };
    const ended = this.#attempt(key, call)
      .catch((error: unknown): Outcome => {
        // The first attempts after a start often precede the links to the other servers.
        if (attempts.count >= 4) this.#report("cannot read a key or store its receipt", error);
        return "waiting";
      })
      .then((outcome) => this.#onEnded(key, attempts, outcome));
    this.#running.set(key, { call, ended });
    return ended;
  }

  #onEnded(key: Key, attempts: Attempts, outcome: Outcome): void {
    this.#running.delete(key);
    if (outcome === "done") {
      this.#delayed.delete(key);
      this.#finished.set(key, true);
      if (attempts.isStale) this.#turns.addChanged(key);
      return this.#schedule(0);
    }
    // This also holds for a stale attempt, or a `run` that writes its key and then fails would never pause.
    const delayMs = Math.min(RETRY_MS * 2 ** attempts.count++, RETRY_MS_MAX[outcome]);
    Object.assign(attempts, { dueAt: performance.now() + delayMs, pass: this.#passes });
    if (outcome === "failed") {
      attempts.isRetry = true;
      attempts.failedAt ??= performance.now();
    } else if (!attempts.isRetry && attempts.count <= PROMPT_ATTEMPTS)
      setTimeout(() => this.#hurry(key), delayMs).unref();
    this.#delayed.set(key, attempts);
    this.#schedule(attempts.dueAt);
  }

  #hurry(key: Key): void {
    const attempts = this.#delayed.get(key);
    if (attempts === undefined || attempts.isRetry || this.#running.has(key)) return;
    attempts.dueAt = 0;
    this.#turns.addChanged(key);
  }

  async #attempt(key: Key, call: Running): Promise<Outcome> {
    const [name, parts, { since }, { attempts, abort }] = [this.name, this.#parts, this.reaction, call];
    const [host] = parts.store[INTERNALS];
    const state = await stateOf(host, name, key);
    call.usesValue = state.versions.some(({ value }) => value !== null);
    const [self, holders] = [host.parts().node, parts.holdersOf(key)];
    // The marked write may be on this disk only.
    if (holders.includes(self) && !state.sources.includes(self)) return "waiting";
    if (state.receipt !== "current") {
      const isEarly = since !== undefined && state.versions.every(({ at }) => at < since.getTime());
      const isSkipped = isEarly && state.receipt === "none" && (await parts.pending.isOld(name, key));
      if (!isSkipped && state.receipt !== "restored" && attempts.handled?.id !== state.id) {
        const responsible = holders.find((node) => node === self || parts.runs(node, name)) ?? self;
        const idleMs = performance.now() - Math.max(attempts.firstAt, this.#otherWorkedAt);
        // A successor has no mark for a key that was forgotten before it joined.
        const isUrgent = parts.isLeaving && state.versions.length === 0;
        if (responsible !== self && idleMs < TAKE_OVER_MS && !isUrgent) return "waiting";
        attempts.handled = this.#isClosed ? undefined : await this.#run(key, state, abort);
        if (attempts.handled === undefined) return "failed";
      }
      call.usesValue = false;
      await state.confirm(attempts.handled?.id === state.id && attempts.handled.isGone);
    } else if (attempts.count > 0) this.#otherWorkedAt = performance.now();
    if (!attempts.isStale) await parts.pending.unmark(name, key);
    return "done";
  }

  /** Resolves with undefined if the application's function has failed. */
  async #run(key: Key, { id, versions, receipt }: KeyState, abort: AbortController): Promise<Handled | undefined> {
    const [{ run, reading, timeoutMs }, { store }, { signal }] = [this.reaction, this.#parts, abort];
    const timer = setTimeout(() => abort.abort(new Error(`It took more than ${timeoutMs} ms.`)), timeoutMs);
    try {
      const value = shownValue(reading, versions, store[INTERNALS][0].wall());
      const author = versions.length === 0 ? undefined : authorOf(newestOf(versions));
      const change = { id, key: key.slice(key.indexOf("/") + 1), value, isFirst: receipt === "none", author };
      const aborted = new Promise((resolve) => signal.addEventListener("abort", resolve));
      await Promise.race([run({ ...change, store, signal }), aborted]);
      signal.throwIfAborted();
      return { id, isGone: value === undefined };
    } catch (error) {
      this.counts.failures++;
      // The key may have been erased, and notices end up in log files that no purge reaches.
      const isDeleted = versions.every(({ value }) => value === null);
      this.#report(`failed for ${isDeleted ? "a deleted key" : JSON.stringify(key)}`, error);
      return undefined;
    } finally {
      clearTimeout(timer);
    }
  }

  #report(what: string, error: unknown): void {
    if (this.#isClosed || performance.now() - this.#noticedAt < NOTICE_EVERY_MS) return;
    this.#noticedAt = performance.now();
    const cause = error instanceof Error ? (error.stack ?? error.message) : String(error);
    this.#parts.notice(`The reaction "${this.name}" ${what}, and will try again. ${cause}`);
  }
}
