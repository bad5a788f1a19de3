/**
 * Tells development tools about the stores that a page opens, so that an application does not have to expose them.
 * Without a tool, no global property refers to a store.
 */

import type { Store } from "../api.ts";
import { EXTENSION_HOST, type ExtensionHost } from "../store/extension-host.ts";

/**
 * The global property that holds the observers. It is a registered symbol because `tabring/playwright` registers from
 * an injected script, which cannot import this module, and because a page may contain several copies of the package.
 */
const OBSERVERS = Symbol.for("tabring.observers");
/** Set by `tabring/playwright`, which must tell a page that opens no store from one whose store fails to open. */
const OPENING = Symbol.for("tabring.opening");

const page = globalThis as { [OBSERVERS]?: ((store: Store) => void)[]; [OPENING]?: (store: Promise<Store>) => void };

/** The open stores of this copy of the package, for a tool that loads after them. */
const opened = new Set<Store>();

/** Calls the observer with each store that is open now, and with each that `openStore` opens later. */
export function observeStores(observer: (store: Store) => void): void {
  (page[OBSERVERS] ??= []).push(observer);
  for (const store of opened) observer(store);
}

/** Reports a call of `openStore`, whether or not it will succeed. */
export function announceOpening<Opened extends Store>(store: Promise<Opened>): Promise<Opened> {
  page[OPENING]?.(store);
  return store;
}

/** Calls the observers with a store that `openStore` has opened. A shared store is reported once. */
export function announce<Opened extends Store & { [EXTENSION_HOST]: ExtensionHost }>(store: Opened): Opened {
  opened.add(store);
  store[EXTENSION_HOST].over.addEventListener("abort", () => opened.delete(store));
  for (const observer of page[OBSERVERS] ?? []) observer(store);
  return store;
}
