/**
 * Tells development tools about the stores that a page opens, so that an application does not have to expose them. A
 * tool registers before `openStore` is called. Without a tool, nothing refers to a store globally.
 */

import type { Store } from "../api.ts";

/**
 * The global property that holds the observers. It is a registered symbol because `tabring/playwright` registers from
 * an injected script, which cannot import this module, and because a page may contain several copies of the package.
 */
const OBSERVERS = Symbol.for("tabring.observers");

const page = globalThis as { [OBSERVERS]?: ((store: Store) => void)[] };

/** Calls the observers with a store that `openStore` has opened. A shared store is reported once. */
export function announce<Opened extends Store>(store: Opened): Opened {
  for (const observer of page[OBSERVERS] ?? []) observer(store);
  return store;
}
