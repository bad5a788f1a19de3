/**
 * The adapter for Keyv.
 *
 * Keyv 5 sets its namespace on the adapter. Keyv 6 wraps the adapter in a bridge, which prefixes each key with the
 * namespace, converts expiry times to a `ttl`, and clears a namespace through `iterator`. Do not implement all three of
 * `has`, `setMany` and `deleteMany`: the bridge would then pass keys without their namespace, and would not find the
 * stored entries.
 */

import type { KeyvStoreAdapter } from "keyv";
import type { Bucket, Store } from "../api.ts";
import { INCOMPLETE, NO_ADAPTER, adaptedBucket, allEntries, deleteAll, readKey } from "./adapted-bucket.ts";
import { TEXT, parseOptions } from "../../host/driver/arguments.ts";
import { DELETE_FINDS } from "../store/change-traits.ts";
import type { DeleteFinds } from "../offline/request-host.ts";

/** Options for {@link keyvTabring}. */
export interface KeyvOptions {
  /** The bucket that holds the entries. Defaults to "keyv". */
  readonly bucket?: string;
  /**
   * What a call does if too few nodes reply to find all keys, or to confirm that a key which the device lacks does not
   * exist: "reject" with an `IncompleteListError`, which is the default, or "accept" what was found.
   */
  readonly incomplete?: "reject" | "accept";
}

/**
 * Creates a storage adapter for Keyv 5 and 6 that supports `ttl`, namespaces and `iterator`. Create one adapter per
 * Keyv instance. `disconnect` leaves the store open.
 *
 * Throws an `InvalidArgumentError` if an argument is invalid. The adapter's methods reject with the same errors as a
 * bucket's.
 *
 * Keyv 5 and 6 format keys differently, so neither reads the other's entries. In Keyv 6, `clear` and `iterator` without
 * a namespace cover all namespaces in the bucket. Unless you set `throwOnErrors`, Keyv reports a failed call only as an
 * `error` event: `set` then returns false, `get` returns undefined, and `clear` resolves. Offline, `delete` returns
 * false for a key that the device does not have, and deletes it later. Bulk calls are not atomic.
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
  const kinds = { bucket: TEXT, incomplete: INCOMPLETE };
  const taken = parseOptions<KeyvOptions>("keyvTabring", options, kinds, NO_ADAPTER, "refused");
  const bucket = adaptedBucket<unknown>(store, taken.bucket ?? "keyv");
  // With `useKeyPrefix: false`, keys do not include their namespace, but `clear` must still find them.
  const prefixOf = (namespace = "") => `${encodeURIComponent(namespace)}/`;
  const addressOf = (key: string) => prefixOf(adapter.namespace) + key;
  const atKey = async <Result>(key: string, call: (open: Bucket<unknown>, address: string) => Promise<Result>) => {
    const address = addressOf(key);
    return call(await bucket, address);
  };
  // Each version of Keyv has its own name for the type of a stored entry.
  const get = async (key: string) =>
    (await atKey(key, (open, address) => readKey(open, address, taken.incomplete))).value as never;
  const errorListeners: ((error: unknown) => void)[] = [];
  const adapter: KeyvStoreAdapter = {
    // Keyv 5 offers `iterator` only if the adapter names a database that Keyv knows. The name has no other effect.
    opts: { ...taken, dialect: "redis" },
    on(event, listener) {
      if (event === "error") errorListeners.push(listener);
      return adapter;
    },
    get: (key) =>
      get(key).catch((error: unknown) => {
        // Keyv 5 returns a failed read as a miss without an event, but it forwards the events of its adapter.
        if ("namespace" in adapter) for (const listener of errorListeners) listener(error);
        throw error;
      }),
    // Without this method, Keyv 5 reports a failed read as a miss, and Keyv 6 reads one key after another.
    getMany: (keys) => Promise.all(keys.map(get)),
    // Without this method, Keyv 5.5.0 prefixes each key with the namespace twice and finds nothing.
    hasMany: (keys) => Promise.all(keys.map(async (key) => (await get(key)) !== undefined)),
    async set(key, value: unknown, ttl) {
      const expiry = typeof ttl === "number" && ttl !== 0 ? { expiresMs: Math.max(0, ttl) } : {};
      await atKey(key, (open, address) => open.put(address, value, expiry));
    },
    delete: (key) => atKey(key, deleteKey),
    clear: async () => deleteAll(await bucket, prefixOf(adapter.namespace), taken.incomplete),
    async *iterator<Value>(namespace?: string) {
      const prefix = prefixOf(adapter.namespace);
      // Keyv 6 puts its namespace at the start of each key. Its bridge filters out other keys with the same prefix.
      const start = namespace === adapter.namespace ? "" : (namespace ?? "");
      for (const { key, value } of await allEntries(await bucket, prefix + start, taken.incomplete))
        yield [key.slice(prefix.length), value as Awaited<Value>];
    },
  };
  return adapter;
}

/** Deletes the key, and returns whether it had a value. */
async function deleteKey(bucket: Bucket<unknown>, key: string): Promise<boolean> {
  const needless = new AbortController();
  let hadValue = false;
  const finds: DeleteFinds = ({ hasValue, isMissing }) => {
    hadValue = hasValue;
    // A key that is known to be missing needs no tombstone.
    if (isMissing) needless.abort();
  };
  const options = { signal: needless.signal, [DELETE_FINDS]: finds };
  await bucket.delete(key, options).catch((error: unknown) => {
    if (!needless.signal.aborted) throw error;
  });
  return hadValue;
}
