/**
 * A value that changes, for any number of listeners. What produces it runs only while somebody listens.
 *
 * Whoever is slow in a `for await` loop gets the newest value next, and misses those in between.
 */

import type { Live } from "./api.ts";
import { callAside } from "./driver/request-errors.ts";

export class LiveSource<Value> implements Live<Value> {
  #current: Value;
  #state: Live<Value>["state"];
  readonly #listeners = new Set<{ readonly tell: (value: Value) => void; readonly end: () => void }>();
  readonly #start: () => () => void;
  #stop: (() => void) | undefined;
  #ended = false;

  /** `start` runs for the first listener, and what it returns when the last one has gone. */
  constructor(current: Value, state: Live<Value>["state"], start: () => () => void = () => () => undefined) {
    this.#current = current;
    this.#state = state;
    this.#start = start;
  }

  get current(): Value {
    return this.#current;
  }

  get state(): Live<Value>["state"] {
    return this.#state;
  }

  /** Bound, because frameworks call it alone. */
  readonly subscribe = (listener: (value: Value) => void): (() => void) => this.#add(listener, () => undefined);

  /** Tells all listeners if the value or the state is another one. */
  set(value: Value, state: Live<Value>["state"] = "live"): void {
    const isNews = !Object.is(value, this.#current) || state !== this.#state;
    this.#current = value;
    this.#state = state;
    if (isNews) for (const { tell } of [...this.#listeners]) callAside(() => tell(value));
  }

  /** Nothing will change any longer: loops end. */
  end(): void {
    this.#ended = true;
    for (const { end } of [...this.#listeners]) end();
    this.#stop?.();
    this.#stop = undefined;
  }

  async *[Symbol.asyncIterator](): AsyncGenerator<Value> {
    let isFresh = false;
    let wake = (): void => undefined;
    const stop = this.#add(
      () => {
        isFresh = true;
        wake();
      },
      () => wake(),
    );
    try {
      for (;;)
        if (isFresh && this.#state !== "loading") {
          isFresh = false;
          yield this.#current;
        } else if (this.#ended) return;
        else await new Promise<void>((resolve) => (wake = resolve));
    } finally {
      stop();
    }
  }

  #add(tell: (value: Value) => void, end: () => void): () => void {
    const listener = { tell, end };
    this.#listeners.add(listener);
    if (!this.#ended) this.#stop ??= this.#start();
    callAside(() => tell(this.#current));
    return () => {
      if (!this.#listeners.delete(listener) || this.#listeners.size > 0) return;
      this.#stop?.();
      this.#stop = undefined;
    };
  }
}
