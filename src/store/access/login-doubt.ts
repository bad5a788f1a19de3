/**
 * Holds a guest's writes back while there is a sign that the user has changed, and the login has not answered yet. If
 * it names somebody else, the store has closed by the time they are released, and they reject. A held write cannot be
 * saved on the device first, because the device's outbox belongs to the user who is in doubt.
 *
 * Limits: a write waits for the doubts that began before it, for at most ONLINE_MS, or OFFLINE_MS while offline.
 */

import { TimedOutError } from "../../base/errors.ts";
import type { Millis } from "../../core/protocol/identifiers.ts";
import type { Clock } from "../../driver/ports.ts";
import { asError } from "../../driver/request-errors.ts";
import { timeLeft } from "../../driver/time-limit.ts";
import { exactJson } from "../json.ts";

const ONLINE_MS: Millis = 30_000;
/** Without a network the login may hang, and writes must not wait in memory for it. */
const OFFLINE_MS: Millis = 2_000;
const POLL_MS: Millis = 100;

/** The position of the options among the arguments of each call of a bucket. */
const WRITES = { put: 2, create: 2, update: 2, delete: 1, putMany: 1, deleteMany: 1, clear: 0 };
const READS = { get: 1, getMany: 1, list: 0 };
const PUT_CHANGES = Symbol.for("tabring.put-changes");

export interface DoubtHost {
  clock(): Pick<Clock, "now" | "after">;
  isOnline(): boolean;
  /** Counts a write in `unspread` until the result is called. */
  countCall(): () => void;
}

interface Limits {
  readonly timeoutMs?: Millis | undefined;
  readonly signal?: AbortSignal | undefined;
}

type Call = (...given: unknown[]) => Promise<unknown>;

export class LoginDoubt {
  readonly #host: DoubtHost;
  /** The numbers of the doubts that hold writes back, oldest first. */
  readonly #open = new Set<number>();
  /** In the order of the calls. Each waits for the doubts up to its number. */
  readonly #held = new Set<{ readonly upTo: number; readonly start: () => void }>();
  #begun = 0;
  /** Includes the doubts that have timed out. */
  #unanswered = 0;
  #unansweredSince: Millis = 0;

  constructor(host: DoubtHost) {
    this.#host = host;
  }

  /** Whether a write that is called now would wait. */
  get isHolding(): boolean {
    return this.#open.size + this.#held.size > 0;
  }

  /** Holds later writes back until `answered` settles. */
  until(answered: Promise<unknown>): void {
    const [clock, doubt] = [this.#host.clock(), ++this.#begun];
    const begunAt = clock.now();
    if (this.#unanswered++ === 0) this.#unansweredSince = begunAt;
    let cancel = (): void => undefined;
    const end = (): void => {
      cancel();
      this.#open.delete(doubt);
      this.#release();
    };
    const check = (): void => {
      const endsAt = this.#host.isOnline() ? begunAt + ONLINE_MS : this.#unansweredSince + OFFLINE_MS;
      if (clock.now() >= endsAt) end();
      else cancel = clock.after(POLL_MS, check);
    };
    const onAnswer = (): void => {
      this.#unanswered--;
      end();
    };
    this.#open.add(doubt);
    check();
    answered.then(onAnswer, onAnswer);
  }

  /** Starts a write, at once unless it is held back. `call` gets what is left of the limits. */
  hold<Result, Given extends Limits | undefined>(
    limits: Given,
    call: (limits: Given) => Promise<Result>,
  ): Promise<Result> {
    return this.isHolding ? this.#enqueue(this.#begun, limits, call) : call(limits);
  }

  /** Returns a bucket whose writes are held back. Reads wait only for the held writes, which they must find. */
  guard<Bucket extends object>(bucket: Bucket, isJson: boolean): Bucket {
    const calls = bucket as Record<string | symbol, Call>;
    const guarded = { ...calls };
    const wrap = (name: string | symbol, optionsAt: number, isWrite: boolean): void => {
      guarded[name] = (...given) => {
        if (isWrite ? !this.isHolding : this.#held.size === 0) return calls[name]!(...given);
        const before = Array.from({ length: optionsAt }, (_, at) => (isJson ? copyOf(given[at]) : given[at]));
        const call = (limits: unknown) => calls[name]!(...before, limits);
        return this.#enqueue(isWrite ? this.#begun : 0, given[optionsAt] as Limits | undefined, call);
      };
    };
    for (const [name, optionsAt] of Object.entries(WRITES)) wrap(name, optionsAt, true);
    for (const [name, optionsAt] of Object.entries(READS)) wrap(name, optionsAt, false);
    wrap(PUT_CHANGES, 1, true);
    return guarded as Bucket;
  }

  /** The limits are not validated yet. Invalid ones are left to the call. */
  #enqueue<Result, Given extends Limits | undefined>(
    upTo: number,
    limits: Given,
    call: (limits: Given) => Promise<Result>,
  ): Promise<Result> {
    return new Promise((resolve, reject) => {
      const clock = this.#host.clock();
      const signal = limits?.signal instanceof AbortSignal ? limits.signal : undefined;
      signal?.throwIfAborted();
      const timeoutMs = Number.isInteger(limits?.timeoutMs) ? limits!.timeoutMs! : 0;
      const endsAt = timeoutMs > 0 ? clock.now() + timeoutMs : undefined;
      const uncount = upTo > 0 ? this.#host.countCall() : undefined;
      const leave = (outcome: () => void): void => {
        this.#held.delete(held);
        cancel?.();
        signal?.removeEventListener("abort", abort);
        outcome();
        uncount?.();
      };
      const fail = (error: Error): void => {
        leave(() => reject(error));
        this.#release();
      };
      const abort = (): void => fail(asError(signal!.reason));
      const left = (): Given => (endsAt === undefined ? limits : { ...limits, timeoutMs: timeLeft(clock, endsAt) });
      const held = { upTo, start: () => leave(() => resolve((async () => call(left()))())) };
      const expire = (): void => fail(new TimedOutError("the login to say who is signed in"));
      const cancel = endsAt === undefined ? undefined : clock.after(Math.min(timeoutMs, 2 * ONLINE_MS), expire);
      signal?.addEventListener("abort", abort);
      this.#held.add(held);
    });
  }

  #release(): void {
    for (const { upTo, start } of this.#held) {
      const [oldest = Infinity] = this.#open;
      if (oldest <= upTo) return;
      start();
    }
  }
}

/** The caller may modify a value while its write is held. Whatever JSON cannot copy is left to the call. */
function copyOf(given: unknown): unknown {
  try {
    return exactJson().decode(exactJson().encode(given));
  } catch {
    return given;
  }
}
