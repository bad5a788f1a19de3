/** What the readers of the inspector share: access to the internal parts of a store, and pages of lists. */

import type { Store } from "../api.ts";
import { INTERNALS, type StoreInternals } from "../store/internals.ts";

/** The number of entries on a page of any list. Values are read with their keys, and may have a megabyte each. */
export const PAGE_ENTRIES = 25;

export function internalsOf(store: Store): StoreInternals {
  return (store as Store & { readonly [INTERNALS]: StoreInternals })[INTERNALS];
}

/** A page of a list. `next` is the cursor of the following page; undefined if this is the last. */
export interface ListPage<Entry, Cursor> {
  readonly entries: readonly Entry[];
  readonly next?: Cursor | undefined;
  /** Sentences that say why the list is or may be incomplete. */
  readonly gaps?: readonly string[];
}

/** Pages a list that is in memory. */
export function pageOf<Entry>(all: readonly Entry[], from = 0): ListPage<Entry, number> {
  const end = from + PAGE_ENTRIES;
  return { entries: all.slice(from, end), next: end < all.length ? end : undefined };
}

export const shortId = (node: string): string => node.slice(0, 6);

export function unreachedGap(unreached: readonly string[]): string {
  const who = unreached.length === 0 ? "Too few members replied" : `No reply from ${unreached.map(shortId).join(", ")}`;
  return `${who}. This is what the reachable nodes and this device's cache have, and it may be out of date.`;
}
