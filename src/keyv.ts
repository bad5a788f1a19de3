/**
 * `tabring/keyv`: an adapter that keeps the entries of Keyv 5 or 6 in a bucket.
 *
 * Keyv 5 writes its namespace into the adapter. Keyv 6 wraps the adapter in its bridge, which puts the namespace in
 * front of each key, turns deadlines into a `ttl`, and clears a namespace through `iterator`. Do not add all of `has`,
 * `setMany` and `deleteMany`: the bridge would then pass keys without their namespace, and miss the stored entries.
 */

import type { KeyvStoreAdapter } from "keyv";
import type { Bucket, Store } from "./api.ts";
import { NO_ADAPTER, adaptedBucket, allEntries, deleteAll } from "./bindings/adapted-bucket.ts";
import { TEXT, parseOptions } from "./driver/arguments.ts";

export interface KeyvOptions {
  /** "keyv" by default. */
  readonly bucket?: string;
}

/**
 * A storage adapter for Keyv 5 and 6, with `ttl`, namespaces and `iterator`. Make one for each Keyv. `disconnect`
 * leaves the store open. Throws an `InvalidArgumentError` if an argument is not valid; its calls reject like a
 * bucket's.
 *
 * ```ts
 * import { Keyv } from "keyv";
 * import { keyvTabring } from "tabring/keyv";
 *
 * const cache = new Keyv({ store: keyvTabring(store) });
 * await cache.set("weather", "sunny", 60_000);
 * ```
 */
export function keyvTabring(store: Store | Promise<Store>, options?: KeyvOptions): KeyvStoreAdapter {
  const taken = parseOptions<KeyvOptions>("keyvTabring", options, { bucket: TEXT }, NO_ADAPTER, "refused");
  const bucket = adaptedBucket<unknown>(store, taken.bucket ?? "keyv");
  // With `useKeyPrefix: false` the keys do not name their namespace, and `clear` must still find them.
  const prefixOf = (namespace = "") => `${encodeURIComponent(namespace)}/`;
  const addressOf = (key: string) => prefixOf(adapter.namespace) + key;
  /** A delete reads first. Calls for its key that are made meanwhile wait, so that they keep their order. */
  const deletes = new Map<string, Promise<unknown>>();
  const inOrder = async <Result>(key: string, call: (open: Bucket<unknown>, address: string) => Promise<Result>) => {
    const address = addressOf(key);
    await deletes.get(key)?.catch(() => undefined);
    return call(await bucket, address);
  };
  // Each version of Keyv has its own name for the type of a stored entry.
  const get = async (key: string) => (await inOrder(key, (open, address) => open.get(address))).value as never;
  const adapter: KeyvStoreAdapter = {
    // Keyv 5 offers `iterator` only if an adapter names a database that it knows. It uses the name for nothing else.
    opts: { ...taken, dialect: "redis" },
    // Errors reject their calls, so there are no events.
    on: () => adapter,
    get,
    // Without this method, Keyv 5 reports a failed read as a miss, and Keyv 6 reads one key after another.
    getMany: (keys) => Promise.all(keys.map(get)),
    // Without this method, Keyv 5.5.0 puts its namespace in front of each key twice, and finds none.
    hasMany: (keys) => Promise.all(keys.map(async (key) => (await get(key)) !== undefined)),
    async set(key, value: unknown, ttl) {
      const expiry = typeof ttl === "number" && ttl !== 0 ? { expiresMs: Math.max(0, ttl) } : {};
      await inOrder(key, (open, address) => open.put(address, value, expiry));
    },
    delete(key) {
      const deleted = inOrder(key, deleteKey);
      deletes.set(key, deleted);
      return deleted.finally(() => deletes.get(key) === deleted && deletes.delete(key));
    },
    clear: async () => deleteAll(await bucket, prefixOf(adapter.namespace)),
    async *iterator<Value>(namespace?: string) {
      const prefix = prefixOf(adapter.namespace);
      // The namespace of Keyv 6 is the beginning of its keys. Its bridge drops other keys that begin alike.
      const start = namespace === adapter.namespace ? "" : (namespace ?? "");
      for (const { key, value } of await allEntries(await bucket, prefix + start))
        yield [key.slice(prefix.length), value as Awaited<Value>];
    },
  };
  return adapter;
}

/** Whether the key had a value. */
async function deleteKey(bucket: Bucket<unknown>, key: string): Promise<boolean> {
  const { value, values, reached } = await bucket.get(key);
  // A key that is known to be missing needs no tombstone.
  if (values.length > 0 || !reached) await bucket.delete(key);
  return value !== undefined;
}
