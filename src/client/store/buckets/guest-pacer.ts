/**
 * Paces a guest's bulk calls and the delivery of its outbox, so that they leave room for the page's other requests.
 *
 * The pacer counts the store's gets and puts as a member does (`core/extensions/access/guest-rates.ts`), and starts a
 * record only while a part of the role's rates is unused. A window keeps the queues on the way short: it grows while
 * replies are as prompt as the fastest one, as in TCP Vegas. The pacer enforces nothing; the members do.
 *
 * Limits: PACED_MAX records in flight.
 */

import { TokenBucket } from "../../../base/token-bucket.ts";
import type { Rights } from "../../../core/extensions/access/rights.ts";
import type { Millis } from "../../../core/dynamo/protocol/identifiers.ts";
import { PACED_MAX, type Pacer } from "../../offline/guest-support.ts";
import type { RequestHost } from "../../offline/request-host.ts";

const WINDOW_MIN = 32;
/** A reply that takes this much longer than the fastest has waited in a queue. */
const QUEUED_MS: Millis = 100;
const RATE_SHARE = 0.9;
/** Members allow a burst of four seconds. */
const BURST_SECONDS = 3;
/** What a member charges for a stored record besides its key and value, with one clock entry. */
const RECORD_BYTES = 217;
const FULL_PRICE_MS: Millis = 10_000;
/** After this long without a record, the line may have changed, so the window starts anew. */
const IDLE_MS: Millis = 1_000;
const POLL_MS: Millis = 250;

export class GuestPacer implements Pacer {
  readonly #clock: Pick<RequestHost, "now" | "after">;
  readonly #rights: () => Rights | undefined;
  /** Callers enter in the order of their calls. Only the first one waits for the rates and the window. */
  #queue: Promise<unknown> = Promise.resolve();
  #wake: (() => void) | undefined;
  #rates: { readonly rights: Rights; readonly requests: TokenBucket; readonly bytes: TokenBucket } | undefined;
  #running = 0;
  #window = WINDOW_MIN;
  #fastestMs: Millis = Infinity;
  #leftAt: Millis = -Infinity;
  #overloadedAt: Millis = -Infinity;

  /** `rights` returns undefined while no request reaches a member. The rates do not apply then. */
  constructor(clock: Pick<RequestHost, "now" | "after">, rights: () => Rights | undefined) {
    this.#clock = clock;
    this.#rights = rights;
  }

  /** `bytes` is the size of a put's key and value; undefined for a get. */
  onRequest(bytes?: number): void {
    this.#take(this.#price, bytes && RECORD_BYTES + bytes);
  }

  /** A member has stored nothing of a put for which `onRequest` was called. */
  onUnstored(bytes: number): void {
    this.#take(0, -RECORD_BYTES - bytes);
  }

  /** A member counts a request in full if its key has many followers. */
  onOverloaded(): void {
    const isFirst = this.#clock.now() - this.#overloadedAt >= FULL_PRICE_MS;
    this.#overloadedAt = this.#clock.now();
    this.#window = WINDOW_MIN;
    // The member's bucket is empty, so this one must not let another burst through. A refused request costs nothing.
    this.#take(isFirst ? BURST_SECONDS * (this.#rights()?.limits.requestsPerSecond ?? 0) : -1);
  }

  enter(bytes: number | undefined, isOver: () => boolean): Promise<() => void> {
    if (isOver()) return Promise.resolve(() => undefined);
    const entered = this.#queue.then(() => this.#admit(bytes, isOver));
    this.#queue = entered;
    return entered;
  }

  retryMs(): Millis {
    const perSecond = this.#rights()?.limits.requestsPerSecond ?? Infinity;
    return Math.ceil(1_000 * Math.min(BURST_SECONDS, this.#running / perSecond));
  }

  async #admit(bytes: number | undefined, isOver: () => boolean): Promise<() => void> {
    const clock = this.#clock;
    if (this.#running === 0 && clock.now() - this.#leftAt > IDLE_MS)
      [this.#window, this.#fastestMs] = [WINDOW_MIN, Infinity];
    while (!isOver()) {
      const waitMs = this.#running >= this.#window ? POLL_MS : this.#take(0, bytes === undefined ? undefined : 0);
      if (waitMs === 0) break;
      await this.#changed(Math.min(POLL_MS, Math.ceil(waitMs)));
    }
    // The record's requests are counted only when they are sent, so it leaves a deposit until it has ended.
    const price = this.#price;
    const startedAt = clock.now();
    this.#take(price, bytes);
    this.#running++;
    return () => {
      const tookMs = (this.#leftAt = clock.now()) - startedAt;
      this.#fastestMs = Math.min(this.#fastestMs, tookMs);
      if (tookMs > this.#fastestMs + QUEUED_MS) this.#window = Math.max(WINDOW_MIN, this.#window - 0.5);
      else if (2 * this.#running > this.#window) this.#window = Math.min(PACED_MAX, this.#window + 1);
      this.#running--;
      this.#take(-price, bytes && -bytes);
      this.#wake?.();
    };
  }

  get #price(): number {
    return this.#clock.now() - this.#overloadedAt < FULL_PRICE_MS ? 1 : (this.#rights()?.keyRequestCost ?? 1);
  }

  /** Returns how long it takes to pay the debts. Without `bytes`, the debts of writes do not count. */
  #take(requests: number, bytes?: number): Millis {
    const rights = this.#rights();
    const now = this.#clock.now();
    if (rights === undefined) return 0;
    if (this.#rates?.rights !== rights) {
      const bucket = (rate: number) => new TokenBucket(RATE_SHARE * rate, BURST_SECONDS * rate, now);
      const { requestsPerSecond, bytesPerSecond } = rights.limits;
      this.#rates = { rights, requests: bucket(requestsPerSecond), bytes: bucket(bytesPerSecond) };
    }
    const bytesMs = bytes === undefined ? 0 : this.#rates.bytes.take(bytes, now);
    return Math.max(this.#rates.requests.take(requests, now), bytesMs);
  }

  /** Resolves after `ms`, or when a record ends. */
  #changed(ms: Millis): Promise<void> {
    return new Promise((resolve) => {
      const cancel = this.#clock.after(ms, resolve);
      this.#wake = () => {
        cancel();
        resolve();
      };
    });
  }
}
