/** `tabring/unstorage`: a driver that keeps the items of unstorage in a bucket, as the texts that it makes of them. */

import type { Driver } from "unstorage";
import type { Store } from "./api.ts";
import { NO_ADAPTER, adaptedBucket, allEntries, deleteAll, watchAll } from "./bindings/adapted-bucket.ts";
import { ANY, TEXT, kind, takeArgument, takeOptions } from "./driver/arguments.ts";

const SECONDS = kind("a number of seconds, 0 or more", (given) => typeof given === "number" && given >= 0);

export interface UnstorageOptions {
  readonly store: Store | Promise<Store>;
  /** "unstorage" by default. */
  readonly bucket?: string;
}

/**
 * A driver for unstorage. `watch` reports the changes of all devices, and `setItem` takes a `ttl` in seconds. `dispose`
 * leaves the store open. Throws an `InvalidArgumentError` if an option is not valid; its calls reject like a bucket's.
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
  const taken = takeOptions<UnstorageOptions>("the unstorage driver", options, kinds, NO_ADAPTER, "refused");
  const bucket = adaptedBucket<string>(taken.store, taken.bucket ?? "unstorage");
  const get = async (key: string) => (await bucket).get(key);
  const watches = new Set<() => void>();
  return {
    name: "tabring",
    flags: { ttl: true },
    options: taken,
    hasItem: async (key) => (await get(key)).value !== undefined,
    getItem: async (key) => (await get(key)).value ?? null,
    async getMeta(key) {
      const { value, siblings } = await get(key);
      return value === undefined ? null : { mtime: new Date(Math.max(...siblings.map(({ at }) => at))) };
    },
    async setItem(key, value, asked?: { ttl?: unknown }) {
      const ttl = takeArgument<number>("The option `ttl` of setItem", asked?.ttl ?? 0, SECONDS, "Nothing was sent.");
      await (await bucket).put(key, value, ttl === 0 ? {} : { expiresMs: ttl * 1_000 });
    },
    removeItem: async (key) => void (await (await bucket).delete(key)),
    getKeys: async (base?: string) => (await allEntries(await bucket, base ?? "")).map(({ key }) => key),
    clear: async (base?: string) => deleteAll(await bucket, base ?? ""),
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
