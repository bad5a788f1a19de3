/** The driver for unstorage, and the options of its calls. */

import type { Driver } from "unstorage";
import type { Store } from "../api.ts";
import { INCOMPLETE, NO_ADAPTER, adaptedBucket, allEntries, deleteAll, readKey, watchAll } from "./adapted-bucket.ts";
import { ANY, TEXT, kind, parseOptions } from "../../host/driver/arguments.ts";

const SECONDS = kind("a number of seconds, 0 or more", (given) => typeof given === "number" && given >= 0);

/** The options accepted by every call. unstorage handles all but `ttl` itself, and forwards them between calls. */
const CALL_OPTIONS = { ttl: SECONDS, maxDepth: ANY, nativeOnly: ANY, removeMeta: ANY, removeMata: ANY };

/**
 * An application may pass options meant for other drivers, so an unknown option causes only a warning. An unknown
 * expiry option is rejected, because ignoring it would keep the item forever.
 */
function callOptions(call: string, given: unknown): { readonly ttl?: number } {
  const isRefused = (name: string) => call === "setItem" && /expir|ttl|maxage|^p?ex$/i.test(name);
  return parseOptions<{ readonly ttl?: number }>(call, given, CALL_OPTIONS, "Nothing was sent.", isRefused);
}

/** Options for the unstorage driver. */
export interface UnstorageOptions {
  /** The store, or the promise from `openStore`. */
  readonly store: Store | Promise<Store>;
  /** The bucket that holds the items. Defaults to "unstorage". */
  readonly bucket?: string;
  /**
   * What a call does if too few nodes reply to find all keys, or to confirm that a key which the device lacks does not
   * exist: "reject" with an `IncompleteListError`, which is the default, or "accept" what was found.
   */
  readonly incomplete?: "reject" | "accept";
}

/**
 * Creates a driver for unstorage. `watch` reports changes from all devices, `setItem` accepts a `ttl` in seconds, and
 * `dispose` leaves the store open. A sign-out ends the reports, and is not reported as a removal.
 *
 * Throws an `InvalidArgumentError` if an option is invalid. The driver's methods reject with the same errors as a
 * bucket's, and report unknown options.
 *
 * Raw items are stored as base64, and `getMeta` returns `mtime`. unstorage 1 passes `clear(base)` only to drivers
 * mounted at or below `base`, so it cannot clear part of a driver. Mount a driver with its own bucket there, or remove
 * the keys from `getKeys(base)`.
 *
 * ```ts
 * import tabring from "tabring/unstorage";
 * import { createStorage } from "unstorage";
 *
 * const storage = createStorage({ driver: tabring({ store }) });
 * await storage.setItem("settings:theme", "dark");
 * ```
 */
export function tabring(options: UnstorageOptions): Driver {
  const kinds = { store: ANY, bucket: TEXT, incomplete: INCOMPLETE };
  const taken = parseOptions<UnstorageOptions>("the unstorage driver", options, kinds, NO_ADAPTER, "refused");
  const bucket = adaptedBucket<string>(taken.store, taken.bucket ?? "unstorage");
  const bucketFor = (call: string, asked: unknown) => {
    callOptions(call, asked);
    return bucket;
  };
  const get = async (call: string, key: string, asked: unknown) =>
    readKey(await bucketFor(call, asked), key, taken.incomplete);
  const watches = new Set<() => void>();
  return {
    name: "tabring",
    flags: { ttl: true },
    options: taken,
    hasItem: async (key, asked) => (await get("hasItem", key, asked)).value !== undefined,
    getItem: async (key, asked) => (await get("getItem", key, asked)).value ?? null,
    async getMeta(key, asked) {
      const { value, siblings } = await get("getMeta", key, asked);
      return value === undefined ? null : { mtime: new Date(Math.max(...siblings.map(({ at }) => at))) };
    },
    async setItem(key, value, asked) {
      const { ttl = 0 } = callOptions("setItem", asked);
      await (await bucket).put(key, value, ttl === 0 ? {} : { expiresMs: ttl * 1_000 });
    },
    removeItem: async (key, asked) => void (await (await bucketFor("removeItem", asked)).delete(key)),
    getKeys: async (base: string | undefined, asked) =>
      (await allEntries(await bucketFor("getKeys", asked), base ?? "", taken.incomplete)).map(({ key }) => key),
    clear: async (base: string | undefined, asked) =>
      deleteAll(await bucketFor("clear", asked), base ?? "", taken.incomplete),
    async watch(changed) {
      const { loaded, stop } = watchAll(await bucket, changed);
      watches.add(stop);
      await loaded.catch((error: unknown) => {
        watches.delete(stop);
        throw error;
      });
      return () => {
        watches.delete(stop);
        stop();
      };
    },
    async dispose() {
      // Let any watch that was requested earlier start first, so that it is stopped too.
      await Promise.allSettled([bucket]);
      for (const stop of watches) stop();
      watches.clear();
    },
  };
}
