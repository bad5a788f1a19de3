/**
 * An observable value with any number of listeners. Its source runs only while there is at least one listener.
 *
 * Each listener gets a copy of its own, and so does `current`, so that a component can sort a list or bind a form to a
 * value without disturbing another. The package's own code changes nothing, and reads the original through `sharedOf`.
 *
 * A slow `for await` loop skips intermediate values and gets the newest value next.
 */

import type { Live } from "../api.ts";
import { AccessError } from "../../base/errors.ts";
import { FUNCTION, parseArgument, rejectOptions } from "../../host/driver/arguments.ts";
import { callAside } from "../../host/driver/request-errors.ts";
import { OwnCopies } from "./copies.ts";

/** Reports an error that no caller waits for, as the platform reports the error of an event listener. */
export function reportAside(error: unknown): void {
  callAside(() => {
    throw error;
  });
}

/** Logs an error that other people can cause. `reportAside` would let them end a Node process. */
export function warnAside(subject: string, error: unknown): void {
  // oxlint-disable-next-line no-console -- Without this, a page that ignores `error` is silently empty.
  console.warn(`Tabring: ${JSON.stringify(subject)} is not shown. ${String(error)}`);
}

/** Marks the reason with which a store's `over` signal aborts when its person has gone. Bundles share the symbol. */
export const SIGNED_OUT = Symbol.for("tabring.signed-out");

/** Whether the store with this `over` signal has closed because its person has gone, and must show no more data. */
export function isSignedOut(over: AbortSignal): boolean {
  return over.aborted && SIGNED_OUT in Object(over.reason);
}

/** A live value's original, which must not be changed or handed to the application. */
export type Shared<Value> = Pick<Live<Value>, "current" | "subscribe">;

const SHARED = Symbol.for("tabring.shared-value");

/** Returns the live value itself if the application has made it. */
export function sharedOf<Value>(live: Live<Value>): Shared<Value> {
  return (live as { readonly [SHARED]?: Shared<Value> })[SHARED] ?? live;
}

/** Names the `values` of a live value for the package's own code, which must not make them count as seen. */
export const UNREAD_VALUES = Symbol.for("tabring.unread-values");

interface Listener<Value> {
  readonly notify: (value: Value) => void;
  readonly end: () => void;
  /** The number of changes that there had been at its last call. */
  changes: number;
}

export class LiveSource<Value> implements Live<Value> {
  /** The copies behind `current`. */
  readonly copies = new OwnCopies();
  readonly [SHARED]: Shared<Value>;
  #current: Value;
  #state: Live<Value>["state"];
  #error: Error | undefined;
  readonly #listeners = new Set<Listener<Value>>();
  readonly #start: () => () => void;
  #stop: (() => void) | undefined;
  #ended = false;
  /** Brings the value up to date; see `refresh`. */
  #due: (() => void) | undefined;
  #isQueued = false;
  #isRefreshing = false;
  #changes = 0;
  #personal: { readonly over: AbortSignal; readonly empty: Value } | undefined;

  /** `start` runs when the first listener subscribes. The function that it returns runs when the last one leaves. */
  constructor(current: Value, state: Live<Value>["state"], start: () => () => void = () => () => undefined) {
    this.#current = current;
    this.#state = state;
    this.#start = start;
    const shared = { subscribe: (listener: (value: Value) => void) => this.#add(listener, () => undefined) };
    this[SHARED] = Object.defineProperty(shared, "current", { get: () => this.shared }) as Shared<Value>;
  }

  /** Makes the value `empty` for good once the person of the store with this `over` signal has signed out. */
  emptyOnSignOut(over: AbortSignal, empty: Value): this {
    this.#personal = { over, empty };
    return this;
  }

  get current(): Value {
    return this.copies.of(this.shared);
  }

  /** The original of `current`. */
  get shared(): Value {
    this.#catchUp();
    return this.#permitted(this.#current);
  }

  get state(): Live<Value>["state"] {
    this.#catchUp();
    return this.#state;
  }

  get error(): Error | undefined {
    this.#catchUp();
    return this.#error;
  }

  /** Bound, because frameworks call it without `this`. */
  readonly subscribe = (listener: (value: Value) => void, options?: unknown): (() => void) => {
    rejectOptions("subscribe", options);
    parseArgument("The listener of subscribe", listener, FUNCTION, "No listener was added.");
    const copies = new OwnCopies();
    return this[SHARED].subscribe((value) => listener(copies.inOrder(value)));
  };

  /** Notifies all listeners if the value, state or error differs from before, or if `hasChanged` is true. */
  set(given: Value, givenState: Live<Value>["state"] = "live", hasChanged = false, error?: Error): void {
    const [value, state] = [this.#permitted(given), this.#ended ? "offline" : givenState];
    if (hasChanged || error !== this.#error || !Object.is(value, this.#current) || state !== this.#state)
      this.#changes++;
    this.#error = error;
    this.#current = value;
    this.#state = state;
    if (!this.#isRefreshing) this.#notify();
  }

  /**
   * Marks the value as stale. `show` must recompute it and call `set`; it runs once per batch of changes, or as soon as
   * the value is read. Reading never calls listeners, because frameworks read during rendering. With `isDeferred`,
   * listeners are not called until the next refresh without it.
   */
  refresh(show: () => void, isDeferred = false): void {
    this.#due = show;
    if (isDeferred || this.#isQueued) return;
    this.#isQueued = true;
    queueMicrotask(() => {
      this.#isQueued = false;
      this.#catchUp();
      this.#notify();
    });
  }

  #permitted(value: Value): Value {
    return this.#personal !== undefined && isSignedOut(this.#personal.over) ? this.#personal.empty : value;
  }

  #catchUp(): void {
    const show = this.#due;
    if (show === undefined) return;
    this.#due = undefined;
    this.#isRefreshing = true;
    callAside(show);
    this.#isRefreshing = false;
  }

  #notify(): void {
    for (const listener of [...this.#listeners])
      if (listener.changes !== this.#changes && this.#listeners.has(listener)) {
        listener.changes = this.#changes;
        callAside(() => listener.notify(this.#current));
      }
  }

  /** Marks the value as final, which ends all `for await` loops. */
  end(): void {
    const last = this.#permitted(this.#current);
    if (!Object.is(last, this.#current)) this.set(last, this.#state, false, this.#error);
    this.#ended = true;
    for (const { end } of [...this.#listeners]) end();
    this.#stop?.();
    this.#stop = undefined;
  }

  async *[Symbol.asyncIterator](): AsyncGenerator<Value> {
    const copies = new OwnCopies();
    let isFresh = true;
    let wake = (): void => undefined;
    const stop = this.#add(
      () => {
        // Closing the store does not count as a new value.
        isFresh ||= !this.#ended;
        wake();
      },
      () => wake(),
    );
    try {
      for (;;)
        if (this.#error instanceof AccessError) throw this.#error;
        else if (isFresh && this.#state !== "loading") {
          isFresh = false;
          yield copies.inOrder(this.#permitted(this.#current));
        } else if (this.#ended) return;
        else await new Promise<void>((resolve) => (wake = resolve));
    } finally {
      stop();
    }
  }

  #add(notify: (value: Value) => void, end: () => void): () => void {
    if (!this.#ended) this.#stop ??= this.#start();
    const value = this.shared;
    const listener = { notify, end, changes: this.#changes };
    this.#listeners.add(listener);
    callAside(() => notify(value));
    return () => {
      if (!this.#listeners.delete(listener) || this.#listeners.size > 0) return;
      this.#stop?.();
      this.#stop = undefined;
    };
  }
}
