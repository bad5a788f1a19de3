/**
 * A value that changes, for any number of listeners. What produces it runs only while somebody listens.
 *
 * A slow `for await` loop gets the newest value next, and misses those in between.
 */

import type { Live } from "../api.ts";
import { FUNCTION, parseArgument, rejectOptions } from "../driver/arguments.ts";
import { callAside } from "../driver/request-errors.ts";

/** Reports an error that no caller waits for, as the platform reports the error of an event listener. */
export function reportAside(error: unknown): void {
  callAside(() => {
    throw error;
  });
}

export class LiveSource<Value> implements Live<Value> {
  #current: Value;
  #state: Live<Value>["state"];
  readonly #listeners = new Set<{ readonly tell: (value: Value) => void; readonly end: () => void }>();
  readonly #start: () => () => void;
  #stop: (() => void) | undefined;
  #ended = false;
  /** Brings the value up to date; see `refresh`. */
  #due: (() => void) | undefined;
  #isRefreshing = false;
  #isUntold = false;

  /** `start` runs for the first listener, and what it returns when the last one has gone. */
  constructor(current: Value, state: Live<Value>["state"], start: () => () => void = () => () => undefined) {
    this.#current = current;
    this.#state = state;
    this.#start = start;
  }

  get current(): Value {
    this.#catchUp();
    return this.#current;
  }

  get state(): Live<Value>["state"] {
    this.#catchUp();
    return this.#state;
  }

  /** Bound, because frameworks call it alone. */
  readonly subscribe = (listener: (value: Value) => void, options?: unknown): (() => void) => {
    rejectOptions("subscribe", options);
    parseArgument("The listener of subscribe", listener, FUNCTION, "No listener was added.");
    return this.#add(listener, () => undefined);
  };

  /** Tells all listeners if the value or the state is another one, or if something else about it `hasChanged`. */
  set(value: Value, state: Live<Value>["state"] = "live", hasChanged = false): void {
    this.#isUntold ||= hasChanged || !Object.is(value, this.#current) || state !== this.#state;
    this.#current = value;
    this.#state = state;
    if (!this.#isRefreshing) this.#tell();
  }

  /**
   * The value is out of date, and `show` will `set` it. That happens once for many changes in a row, or as soon as the
   * value is read. Reading never calls listeners, because frameworks read while they draw.
   */
  refresh(show: () => void): void {
    if (this.#due === undefined)
      queueMicrotask(() => {
        this.#catchUp();
        this.#tell();
      });
    this.#due = show;
  }

  #catchUp(): void {
    const show = this.#due;
    if (show === undefined) return;
    this.#due = undefined;
    this.#isRefreshing = true;
    callAside(show);
    this.#isRefreshing = false;
  }

  #tell(): void {
    if (!this.#isUntold) return;
    this.#isUntold = false;
    for (const listener of [...this.#listeners])
      if (this.#listeners.has(listener)) callAside(() => listener.tell(this.#current));
  }

  /** Nothing will change any longer: loops end. */
  end(): void {
    this.#ended = true;
    for (const { end } of [...this.#listeners]) end();
    this.#stop?.();
    this.#stop = undefined;
  }

  async *[Symbol.asyncIterator](): AsyncGenerator<Value> {
    let isFresh = true;
    let wake = (): void => undefined;
    const stop = this.#add(
      () => {
        // That the store has closed is no new value.
        isFresh ||= !this.#ended;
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
    if (!this.#ended) this.#stop ??= this.#start();
    this.#listeners.add(listener);
    callAside(() => tell(this.current));
    return () => {
      if (!this.#listeners.delete(listener) || this.#listeners.size > 0) return;
      this.#stop?.();
      this.#stop = undefined;
    };
  }
}
