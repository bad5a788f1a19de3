/** Shared by the unstorage and Keyv adapters: a bucket of a store that may still be opening, and bulk key access. */

import type { Bucket, Entry, Live, Store } from "../api.ts";
import { kind, parseArgument } from "../driver/arguments.ts";
import { callAside } from "../driver/request-errors.ts";

const PAGE = 10_000;
const DELETE_CONCURRENCY = 64;

export const NO_ADAPTER = "No adapter was created.";

const STORE = kind("a store or the promise from `openStore`", (given) => {
  const { bucket, then } = (given ?? {}) as { bucket?: unknown; then?: unknown };
  return typeof bucket === "function" || typeof then === "function";
});

export function adaptedBucket<Value>(store: Store | Promise<Store>, name: string): Promise<Bucket<Value>> {
  parseArgument("The adapter's store", store, STORE, NO_ADAPTER);
  // Both libraries expect keys to be returned exactly as they were written.
  const bucket = Promise.resolve(store).then((open) => open.bucket<Value>(name, { keys: "exact" }));
  // If the store fails to open, each adapter call reports the error, so suppress the unhandled rejection.
  bucket.catch(() => undefined);
  return bucket;
}

export async function allEntries<Value>(bucket: Bucket<Value>, prefix: string, limit = PAGE): Promise<Entry<Value>[]> {
  const entries: Entry<Value>[] = [];
  for (;;) {
    const page = await bucket.list({ prefix, limit, ...afterLast(entries) });
    entries.push(...page);
    if (page.length < limit) return entries;
  }
}

export async function deleteAll<Value>(bucket: Bucket<Value>, prefix: string): Promise<void> {
  const listing = await bucket.list({ prefix });
  const entries = [...listing, ...listing.unreadable!];
  while (entries.length > 0)
    await Promise.all(entries.splice(0, DELETE_CONCURRENCY).map(({ key }) => bucket.delete(key)));
}

/**
 * Reports each key that is updated or removed after `loaded` has resolved. `loaded` rejects if a guest may not list the
 * bucket. If the guest loses that right later, the reports pause until it returns.
 */
export function watchAll(
  bucket: Bucket<string>,
  changed: (event: "update" | "remove", key: string) => void,
  limit = PAGE,
): { readonly loaded: Promise<void>; readonly stop: () => void } {
  const pages = new Map<Live<unknown>, () => void>();
  let known: Map<string, string> | undefined;
  let isStopped = false;
  let onLoaded = (): void => undefined;
  let onRefused: (error: Error) => void;
  const loaded = new Promise<void>((resolve, reject) => ([onLoaded, onRefused] = [resolve, reject]));

  const leave = (unused: Iterable<Live<unknown>>): void => {
    for (const page of unused) {
      pages.get(page)?.();
      pages.delete(page);
    }
  };
  /** Subscribes to as many pages as the bucket now has. Returns undefined while any page is loading. */
  const read = (): Entry<string>[] | undefined => {
    const entries: Entry<string>[] = [];
    const unused = new Set(pages.keys());
    for (let isFull = true; isFull;) {
      const page = bucket.live({ limit, ...afterLast(entries) });
      if (!unused.delete(page)) pages.set(page, page.subscribe(compareSoon));
      if (page.error !== undefined && known === undefined) {
        onRefused(page.error);
        stop();
      }
      if (page.state === "loading" || page.error !== undefined) return undefined;
      entries.push(...page.current);
      isFull = page.current.length === limit;
    }
    leave(unused);
    return entries;
  };
  const compare = (): void => {
    const entries = isStopped ? undefined : read();
    if (entries === undefined) return;
    const now = new Map(entries.map(({ key, value }) => [key, value]));
    const before = known ?? now;
    known = now;
    onLoaded();
    for (const [key, value] of now) if (before.get(key) !== value) callAside(() => changed("update", key));
    for (const key of before.keys()) if (!now.has(key)) callAside(() => changed("remove", key));
  };
  const compareSoon = (): void => queueMicrotask(compare);

  const stop = (): void => {
    isStopped = true;
    leave(pages.keys());
    onLoaded();
  };
  compare();
  return { loaded, stop };
}

function afterLast(entries: readonly Entry<unknown>[]): { after?: string } {
  const last = entries.at(-1);
  return last === undefined ? {} : { after: last.key };
}
