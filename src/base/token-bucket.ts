/** A token bucket with an average rate per second and a maximum burst. The caller supplies the time. */

export class TokenBucket {
  readonly #perSecond: number;
  readonly #burst: number;
  #tokens: number;
  #atMs: number;

  constructor(perSecond: number, burst: number, nowMs: number) {
    this.#perSecond = perSecond;
    this.#burst = burst;
    this.#tokens = burst;
    this.#atMs = nowMs;
  }

  /** The state as plain data. Buckets with equal states behave identically. */
  get memory(): { readonly tokens: number; readonly atMs: number } {
    return { tokens: this.#tokens, atMs: this.#atMs };
  }

  /** When the bucket was last used. */
  get usedAtMs(): number {
    return this.#atMs;
  }

  /** Takes `cost` tokens, going into debt if necessary. Returns the milliseconds until the debt is paid, or 0. */
  take(cost: number, nowMs: number): number {
    this.#refill(nowMs);
    this.#tokens -= cost;
    return this.#tokens >= 0 ? 0 : (-this.#tokens * 1_000) / this.#perSecond;
  }

  /** Takes `cost` tokens and returns true, or takes nothing and returns false if there are too few. */
  tryTake(cost: number, nowMs: number): boolean {
    this.#refill(nowMs);
    if (this.#tokens < cost) return false;
    this.#tokens -= cost;
    return true;
  }

  #refill(nowMs: number): void {
    const elapsedMs = Math.max(0, nowMs - this.#atMs);
    this.#tokens = Math.min(this.#burst, this.#tokens + (elapsedMs * this.#perSecond) / 1_000);
    this.#atMs = Math.max(this.#atMs, nowMs);
  }
}
