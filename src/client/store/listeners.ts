/**
 * The application's event listeners. Each listener is called in its own microtask, with a copy of the event, because
 * all of the node's effects must be performed first, in order.
 *
 * An error in a listener affects neither the store nor other listeners. The platform reports it like any listener
 * error: as `error` on the window, as `uncaughtException` in Node, or as an unhandled rejection if the listener is
 * async.
 */

import { plainCopy } from "../../base/plain-copy.ts";

export class Listeners<Events extends object> {
  readonly #listeners = new Map<keyof Events, Set<(event: never) => void>>();

  /** Adds a listener until the returned function is called or the signal aborts. */
  add<Name extends keyof Events>(
    name: Name,
    listener: (event: Events[Name]) => void,
    signal?: AbortSignal,
  ): () => void {
    if (signal?.aborted === true) return () => undefined;
    const listeners = this.#listeners.get(name) ?? new Set();
    this.#listeners.set(name, listeners);
    listeners.add(listener);
    const off = (): void => {
      if (listeners.delete(listener) && listeners.size === 0) this.#listeners.delete(name);
      signal?.removeEventListener("abort", off);
    };
    signal?.addEventListener("abort", off);
    return off;
  }

  has(name: keyof Events): boolean {
    return this.#listeners.has(name);
  }

  /** Calls the current listeners, except any that are removed before their microtask runs. */
  tell<Name extends keyof Events>(name: Name, event: Events[Name]): void {
    const listeners = this.#listeners.get(name);
    for (const listener of listeners ?? [])
      queueMicrotask(() => {
        if (listeners?.has(listener) === true) (listener as (event: Events[Name]) => void)(plainCopy(event));
      });
  }
}
