/**
 * Prevents a page from accidentally becoming several members, which could happen when a framework mounts a component
 * twice or a development server reloads a module.
 *
 * Each caller of a shared store gets its own handle, and the store closes with the last handle. Opening a store first
 * waits for stores of the same name that are closing or were aborted, so that it resumes as the same node.
 */

import type { Store } from "../api.ts";
import { asError } from "../../host/driver/request-errors.ts";
import { untilAborted } from "../../host/driver/until-aborted.ts";

interface Entry<Opened> {
  readonly opening: Promise<Opened>;
  store?: Opened;
  users: number;
}

export class SharedStores<Opened extends Pick<Store, "close" | "status">> {
  readonly #shared = new Map<string, Entry<Opened>>();
  readonly #closing = new Map<string, Promise<unknown>>();

  /** `signal` aborts only this caller's wait. Other callers of a shared store are unaffected. */
  async open(name: string, open: () => Promise<Opened>, shared: boolean, signal?: AbortSignal): Promise<Opened> {
    if (signal?.aborted === true) throw asError(signal.reason);
    const entry: Entry<Opened> = (shared ? this.#usable(name) : undefined) ?? {
      opening: Promise.resolve(this.#closing.get(name)).then(open),
      users: 0,
    };
    if (shared) this.#shared.set(name, entry);
    entry.users++;
    let left: Promise<void> | undefined;
    const leave = (): Promise<void> => (left ??= --entry.users > 0 ? Promise.resolve() : this.#close(name, entry));
    try {
      entry.store = await untilAborted(entry.opening, signal, leave);
    } catch (error) {
      void leave();
      throw error;
    }
    return shared ? handleOf(entry.store, leave) : entry.store;
  }

  /** Skips a store that has closed by itself, which happens when it leaves its cluster or loses its disk. */
  #usable(name: string): Entry<Opened> | undefined {
    const entry = this.#shared.get(name);
    if (entry?.store?.status.state !== "closed") return entry;
    void this.#close(name, entry);
    return undefined;
  }

  #close(name: string, entry: Entry<Opened>): Promise<void> {
    if (this.#shared.get(name) === entry) this.#shared.delete(name);
    const closed = entry.store?.close() ?? entry.opening.then((store) => store.close());
    const all = Promise.allSettled([this.#closing.get(name), closed]).then(() => {
      if (this.#closing.get(name) === all) this.#closing.delete(name);
    });
    this.#closing.set(name, all);
    return closed;
  }
}

function handleOf<Opened extends object>(store: Opened, close: () => Promise<void>): Opened {
  const bound = new WeakMap<object, unknown>();
  return new Proxy(store, {
    get(target, name) {
      if (name === "close" || name === Symbol.asyncDispose) return close;
      const value: unknown = Reflect.get(target, name, target);
      if (typeof value !== "function") return value;
      // Bind methods to the target, because they use private fields, which the proxy does not have.
      if (!bound.has(value)) bound.set(value, value.bind(target));
      return bound.get(value);
    },
  });
}
