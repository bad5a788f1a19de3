/**
 * The tokens that one replica holds for one budget. It draws about a second's use ahead, so that a steady load never
 * waits for the bucket. Only requests cause draws, so an idle replica sets no timer.
 *
 * While the bucket's leader is away, the replica borrows: at its last rate at first, and later at an even share.
 */

import type { Millis } from "../../dynamo/protocol/identifiers.ts";
import type { Draw, Grant } from "../table-request.ts";

/** Older tokens go back to the bucket. Otherwise every replica could add its own savings to the table's burst. */
const LIFETIME_MS = 5_000;
/** The mean pause after a draw that emptied the bucket. It varies, so that no replica always comes just too late. */
const PAUSE_MS = 100;
/** Even a bucket that is deep in debt is asked this often, because its rate may have been raised. */
const PAUSE_MS_MAX = 1_000;
const LAST_RATE_MS = 30_000;

interface Host {
  readonly now: Millis;
  random(below: number): number;
}

export interface TokenSource {
  /** Calls `reply` once, possibly at once, and with undefined if the bucket's leader did not answer. */
  draw(draw: Omit<Draw, "budget">, reply: (grant: Grant | undefined) => void): void;
  /** How many replicas may draw from the same bucket. */
  sharers(): number;
}

export class LocalTokens {
  /** Negative after a request that cost more than was left, until the next draw passes on the debt. */
  balance = 0;
  /** The bucket's rate, as last heard. */
  rate: number;
  readonly #host: Host;
  readonly #source: TokenSource;
  #expiresAt: Millis = 0;
  #isDrawing = false;
  #drawAt: Millis = 0;
  /** When the bucket expects to have a token again. */
  #refilledAt: Millis = 0;
  /** The units spent, fading over about a second, which makes them an estimate of the rate of use. */
  #use = { units: 0, at: 0 };
  #away: { readonly since: Millis; readonly lastRate: number; filledAt: Millis } | undefined;
  #borrowed = 0;

  constructor(host: Host, source: TokenSource, rate: number) {
    this.#host = host;
    this.#source = source;
    this.rate = rate;
  }

  get memory(): unknown {
    const times = [this.#expiresAt, this.#drawAt, this.#refilledAt];
    return [this.balance, this.rate, times, this.#isDrawing, this.#use, this.#away, this.#borrowed];
  }

  get retryAfterMs(): Millis {
    const debtMs = (1_000 * Math.max(0, -this.balance)) / (this.#away === undefined ? this.rate : this.#awayRate);
    return Math.ceil(Math.max(1, this.#drawAt - this.#host.now, this.#refilledAt - this.#host.now) + debtMs);
  }

  /**
   * Whether any tokens are left beyond the `reserved` ones. A request's cost is known only once it has been evaluated,
   * so any positive balance admits it. "waiting" means that a draw in flight will decide.
   */
  check(reserved = 0): "admitted" | "waiting" | "throttled" {
    if (!this.#has(reserved)) this.#draw(reserved);
    if (this.#has(reserved)) return "admitted";
    return this.#isDrawing && this.#away === undefined ? "waiting" : "throttled";
  }

  spend(units: number): void {
    this.balance -= units;
    this.#use = { units: this.#recentUse + units, at: this.#host.now };
    if (this.#away !== undefined) this.#borrowed += units;
    if (this.#away !== undefined || this.balance < Math.min(this.rate, this.#use.units) / 2) this.#draw(0);
  }

  get #recentUse(): number {
    return this.#use.units * Math.max(0, 1 - (this.#host.now - this.#use.at) / 1_000);
  }

  get #awayRate(): number {
    const { since, lastRate } = this.#away!;
    const share = this.rate / this.#source.sharers();
    return this.#host.now - since < LAST_RATE_MS ? Math.max(share, Math.min(this.rate, lastRate)) : share;
  }

  #has(reserved: number): boolean {
    const { now } = this.#host;
    if (this.#away === undefined) return this.balance > reserved && now < this.#expiresAt;
    const rate = this.#awayRate;
    this.balance = Math.min(rate, this.balance + (rate * (now - this.#away.filledAt)) / 1_000);
    this.#away.filledAt = now;
    return this.balance > reserved;
  }

  #draw(reserved: number): void {
    const { now } = this.#host;
    // A debt is passed on without a pause, or else the bucket would overflow instead of paying it off.
    const isOwing = this.balance < 0 && this.#away === undefined;
    if (this.#isDrawing || (now < this.#drawAt && !isOwing)) return;
    const [lastRate, borrowed] = [this.#recentUse, this.#borrowed];
    const returned = this.#away === undefined && (this.balance < 0 || now >= this.#expiresAt) ? this.balance : 0;
    this.balance -= returned;
    this.#isDrawing = true;
    const wanted = Math.max(1, Math.ceil(Math.max(lastRate, reserved + 1) - this.balance));
    this.#source.draw({ wanted, returned, borrowed }, (grant) => {
      this.#isDrawing = false;
      if (grant !== undefined) return this.#onGrant(grant, borrowed);
      this.balance += Math.min(0, returned);
      this.#away ??= { since: now, lastRate, filledAt: now - PAUSE_MS };
      this.#drawAt = this.#host.now + PAUSE_MS;
    });
  }

  #onGrant({ units, rate, retryAfterMs }: Grant, repaid: number): void {
    const { now } = this.#host;
    this.balance += units;
    this.rate = rate;
    this.#borrowed -= repaid;
    this.#away = undefined;
    this.#expiresAt = now + LIFETIME_MS;
    this.#refilledAt = now + retryAfterMs;
    const pauseMs = Math.min(PAUSE_MS_MAX, Math.max(retryAfterMs, PAUSE_MS / 2) + this.#host.random(PAUSE_MS));
    this.#drawAt = retryAfterMs === 0 ? now : now + pauseMs;
    if (this.balance < 0) this.#draw(0);
  }
}
