/** `tabring/unstorage`: a driver that keeps the items of unstorage in a bucket, as the texts that it makes of them. */

import type { Driver } from "unstorage";
import type { Store } from "./api.ts";
import { NO_ADAPTER, adaptedBucket, allEntries, deleteAll, watchAll } from "./bindings/adapted-bucket.ts";
import { ANY, TEXT, kind, parseOptions } from "./driver/arguments.ts";

const SECONDS = kind("a number of seconds, 0 or more", (given) => typeof given === "number" && given >= 0);

/** The options of all calls. unstorage acts on all but `ttl` itself, and passes them from one call to another. */
const CALL_OPTIONS = { ttl: SECONDS, maxDepth: ANY, nativeOnly: ANY, removeMeta: ANY, removeMata: ANY };

/**
 * An application may pass the options of other drivers, so an unknown one gets only a warning. One that asks for an
 * expiry is refused, because the item would stay for ever.
 */
function callOptions(call: string, given: unknown): { readonly ttl?: number } {
  const isRefused = (name: string) => call === "setItem" && /expir|ttl|maxage|^p?ex$/i.test(name);
  return parseOptions<{ readonly ttl?: number }>(call, given, CALL_OPTIONS, "Nothing was sent.", isRefused);
}

export interface UnstorageOptions {
  readonly store: Store | Promise<Store>;
  /** "unstorage" by default. */
  readonly bucket?: string;
}

/**
 * A driver for unstorage. `watch` reports the changes of all devices, and `setItem` takes a `ttl` in seconds. `dispose`
 * leaves the store open. Throws an `InvalidArgumentError` if an option is not valid; its calls reject like a bucket's,
 * and report unknown options.
 *
 * ```ts
 * import tabring from "tabring/unstorage";
 * import { createStorage } from "unstorage";
 *
 * const storage = createStorage({ driver: tabring({ store }) });
 * await storage.setItem("settings:theme", "dark");
 * ```
 */
export default function tabring(options: UnstorageOptions): Driver {
  const kinds = { store: ANY, bucket: TEXT };
  const taken = parseOptions<UnstorageOptions>("the unstorage driver", options, kinds, NO_ADAPTER, "refused");
  const bucket = adaptedBucket<string>(taken.store, taken.bucket ?? "unstorage");
  const bucketFor = (call: string, asked: unknown) => {
    callOptions(call, asked);
    return bucket;
  };
  const get = async (call: string, key: string, asked: unknown) => (await bucketFor(call, asked)).get(key);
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
      (await allEntries(await bucketFor("getKeys", asked), base ?? "")).map(({ key }) => key),
    clear: async (base: string | undefined, asked) => deleteAll(await bucketFor("clear", asked), base ?? ""),
    async watch(changed) {
      const { loaded, stop } = watchAll(await bucket, changed);
      watches.add(stop);
      await loaded;
      return () => {
        watches.delete(stop);
        stop();
      };
    },
    async dispose() {
      // A watch that was asked for earlier starts first.
      await Promise.allSettled([bucket]);
      for (const stop of watches) stop();
      watches.clear();
    },
  };
}
