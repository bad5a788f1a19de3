/**
 * Judges prices that two releases write, one in euros and one in cents. Every price is unique, so a value that is
 * read in the wrong unit, or converted twice, is one that nobody has written.
 */

import type { History } from "../history.ts";

export type Release = 1 | 2;

export interface PriceWrite {
  readonly key: string;
  readonly release: Release;
  readonly cents: number;
  /** The prices that its page had shown, or that a run of its function received, in cents. */
  readonly knew: Set<number>;
  isResolved: boolean;
}

/** A record as a page got it. `prices` has the shown price and its conflicts, in the unit of the page's release. */
export interface PriceReading {
  readonly version: unknown;
  readonly prices: readonly number[];
}

const addressOf = (key: string) => ({ address: `prices/${key}` });

export class PriceChecker {
  readonly #history: History;
  readonly #writes: PriceWrite[] = [];

  constructor(history: History) {
    this.#history = history;
  }

  /** The price is a whole number of euros, and too small to be another write's price in cents. */
  begin(key: string, release: Release, knew: Iterable<number>): PriceWrite {
    const write = { key, release, cents: 100 * (1_000 + this.#writes.length), knew: new Set(knew), isResolved: false };
    this.#writes.push(write);
    return write;
  }

  /** Returns the prices in cents. */
  onRead(page: string, release: Release, key: string, { version, prices }: PriceReading): number[] {
    const fail = (text: string) =>
      this.#history.fail("schemas", `${page} (release ${release}) reads ${key} with ${text}`, addressOf(key));
    if ((version ?? 1) !== release) fail(`version ${String(version)}`);
    return prices.map((price) => {
      const cents = release === 1 ? 100 * price : price;
      const write = this.#writes.find((each) => each.key === key && each.cents === cents);
      if (write === undefined || write.release > release) fail(`the price ${price}, which nobody wrote in its unit`);
      return cents;
    });
  }

  /** A page may fail to read or write a record only because it is old, and must then know that. */
  onRefused(page: string, release: Release, key: string, error: unknown, isOutdated: boolean): void {
    if (release === 1 && (error as { readonly newer?: boolean }).newer === true && isOutdated)
      this.#history.reached("old release is told to reload");
    else
      this.#history.fail("schemas", `${page} (release ${release}) cannot use ${key}: ${String(error)}`, addressOf(key));
  }

  /** `prices` is the final price with its conflicts, in cents. */
  checkFinal(key: string, prices: readonly number[]): void {
    const writes = this.#writes.filter((write) => write.key === key);
    for (const { cents, isResolved } of writes)
      if (isResolved && !prices.includes(cents) && !writes.some(({ knew }) => knew.has(cents)))
        this.#history.fail("no-lost-write", `${key} ends as ${prices.join(" and ")}, without ${cents}`, addressOf(key));
  }
}
