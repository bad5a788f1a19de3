/** Shared by the unstorage and Keyv adapters: a bucket of a store that may still be opening, and bulk key access. */

import type { Bucket, BucketGetResult, Entry, Listing, Live, Store } from "../api.ts";
import { BulkWriteError, IncompleteListError } from "../../base/errors.ts";
import { kind, oneOf, parseArgument } from "../../host/driver/arguments.ts";
import { callAside } from "../../host/driver/request-errors.ts";
import { extensionHost } from "../store/extension-host.ts";
import { sharedOf } from "../values/live.ts";
import { isKnownDeleted } from "./deleted-keys.ts";

const PAGE = 10_000;

export const NO_ADAPTER = "No adapter was created.";
export const INCOMPLETE = oneOf("reject", "accept");

/** What an adapter does if too few nodes reply to list all keys, or to tell whether a key exists. */
type Incomplete = "reject" | "accept";

export type AdaptedBucket<Value> = Bucket<Value> & { readonly store: Store; readonly name: string };

const STORE = kind("a store or the promise from `openStore`", (given) => {
  const { bucket, then } = (given ?? {}) as { bucket?: unknown; then?: unknown };
  return typeof bucket === "function" || typeof then === "function";
});

export function adaptedBucket<Value>(store: Store | Promise<Store>, name: string): Promise<AdaptedBucket<Value>> {
  parseArgument("The adapter's store", store, STORE, NO_ADAPTER);
  // Both libraries expect keys to be returned exactly as they were written.
  const bucket = Promise.resolve(store).then((open) => ({
    ...open.bucket<Value>(name, { keys: "exact" }),
    store: open,
    name,
  }));
  // If the store fails to open, each adapter call reports the error, so suppress the unhandled rejection.
  bucket.catch(() => undefined);
  return bucket;
}

/** Reads a key. A miss that no quorum has confirmed is handled like an incomplete list, because the key may exist. */
export async function readKey<Value>(
  bucket: Bucket<Value>,
  key: string,
  incomplete: Incomplete = "reject",
): Promise<BucketGetResult<Value>> {
  const got = await bucket.get(key);
  if (got.reached || got.siblings.length > 0 || incomplete === "accept") return got;
  throw incompleteError({}, `tell whether the key ${JSON.stringify(key)} exists. This device does not have it.`);
}

/** Lists the entries below `prefix`. Unless told to accept an incomplete list, it throws an `IncompleteListError`. */
export async function allEntries<Value>(
  bucket: Bucket<Value>,
  prefix: string,
  incomplete: Incomplete = "reject",
  limit = PAGE,
): Promise<Entry<Value>[]> {
  const entries: Entry<Value>[] = [];
  for (let isFull = true; isFull;) {
    const page = await bucket.list({ prefix, limit, ...afterLast(entries) });
    if (!page.complete && incomplete === "reject") throw incompleteError(page, "list all keys. Other keys may exist.");
    entries.push(...page);
    isFull = page.length === limit;
  }
  return entries;
}

/** Deletes the keys that it finds even if it then rejects, so that signing out offline removes this device's data. */
export async function deleteAll<Value>(
  bucket: Bucket<Value>,
  prefix: string,
  incomplete: Incomplete = "reject",
): Promise<void> {
  const { complete } = await bucket.clear({ prefix, incomplete: "tell" }).catch((error: unknown) => {
    // The adapters reject with the errors of single keys.
    throw error instanceof BulkWriteError ? error.cause : error;
  });
  if (!complete && incomplete === "reject")
    throw incompleteError({}, "list all keys. The keys that were found are deleted, but others may remain.");
}

function incompleteError({ unreached }: Pick<Listing<unknown>, "unreached">, what: string): Error {
  return Object.assign(new IncompleteListError("", unreached), {
    message:
      `Too few nodes replied to ${what} Repeat the call when this device is online and the nodes ` +
      'that hold the data, or that `status.awaited` names, are open, or give the adapter `incomplete: "accept"`.',
  });
}

/**
 * Reports each key that is updated or removed after `loaded` has resolved. `loaded` rejects if a guest may not list the
 * bucket, or if the store is closed. If the guest loses that right later, the reports pause until it returns.
 */
export function watchAll(
  bucket: AdaptedBucket<string>,
  changed: (event: "update" | "remove", key: string) => void,
  limit = PAGE,
): { readonly loaded: Promise<void>; readonly stop: () => void } {
  const host = extensionHost(bucket.store, "watch");
  if (host.over.aborted) host.files().assertOpen();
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
      if (!unused.delete(page)) pages.set(page, sharedOf(page).subscribe(compareSoon));
      if (page.error !== undefined && known === undefined) {
        onRefused(page.error);
        stop();
      }
      if (page.state === "loading" || page.error !== undefined) return undefined;
      const { current } = sharedOf(page);
      entries.push(...current);
      isFull = current.length === limit;
    }
    leave(unused);
    return entries;
  };
  const compare = (): void => {
    const entries = isStopped ? undefined : read();
    if (entries === undefined) return;
    const now = new Map(entries.map(({ key, value }) => [key, value]));
    const before = known ?? now;
    // Offline, and after a sign-out, the pages also lack keys that still exist.
    if ([...pages.keys()].some(({ state }) => state !== "live"))
      for (const [key, value] of before)
        if (!now.has(key) && !isKnownDeleted(host, bucket.name, key)) now.set(key, value);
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
