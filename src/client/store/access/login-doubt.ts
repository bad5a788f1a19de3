/**
 * Holds a guest's writes back while there is a sign that the user has changed, and the login has not answered yet. If
 * it names somebody else, the store has closed by the time they are released, and they reject. A held write cannot be
 * saved on the device first, because the device's outbox belongs to the user who is in doubt.
 *
 * Limits: a write waits for the doubts that began before it, for at most ONLINE_MS, or OFFLINE_MS while offline. If the
 * page was not running when ONLINE_MS ended, that wait starts once more.
 */

import { TimedOutError } from "../../../base/errors.ts";
import { LATE_AFTER_MS } from "../../../base/limits.ts";
import type { Millis } from "../../../core/dynamo/protocol/identifiers.ts";
import type { Clock } from "../../../host/driver/ports.ts";
import { asError } from "../../../host/driver/request-errors.ts";
import { timeLeft } from "../../../host/driver/time-limit.ts";

const ONLINE_MS: Millis = 30_000;
/** Without a network the login may hang, and writes must not wait in memory for it. */
const OFFLINE_MS: Millis = 2_000;
const POLL_MS: Millis = 100;

export interface DoubtHost {
  clock(): Pick<Clock, "now" | "after">;
  isOnline(): boolean;
  /** Counts a write in `unspread` until the result is called. */
  countCall(): () => void;
}

export interface Limits {
  readonly timeoutMs?: Millis | undefined;
  readonly signal?: AbortSignal | undefined;
}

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
    let [begunAt, checkedAt, mayRestart] = [clock.now(), clock.now(), true];
    if (this.#unanswered++ === 0) this.#unansweredSince = begunAt;
    let cancel = (): void => undefined;
    const end = (): void => {
      cancel();
      this.#open.delete(doubt);
      this.#release();
    };
    const check = (): void => {
      const now = clock.now();
      // In a hidden or frozen page, the call of the login may itself have waited for a late timer until now.
      const isLate = now - checkedAt > POLL_MS + LATE_AFTER_MS;
      if (mayRestart && isLate && now >= begunAt + ONLINE_MS) [begunAt, mayRestart] = [now, false];
      checkedAt = now;
      const endsAt = this.#host.isOnline() ? begunAt + ONLINE_MS : this.#unansweredSince + OFFLINE_MS;
      if (now >= endsAt) end();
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

  /** Starts a read, after the held writes that it must find. */
  afterHeld<Result, Given extends Limits | undefined>(
    limits: Given,
    call: (limits: Given) => Promise<Result>,
  ): Promise<Result> {
    return this.#held.size > 0 ? this.#enqueue(0, limits, call) : call(limits);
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
