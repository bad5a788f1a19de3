/** The hooks that render the data of the nearest provider's store. */

import { useMemo, useState, useSyncExternalStore } from "react";
import type {
  Bucket,
  BucketPutResult,
  Entry,
  KeyPart,
  ListOptions,
  Live,
  LiveValue,
  Store,
  StoreStatus,
  Table,
  TypedBucketOptions,
} from "../api.ts";
import { type Edit, EditedValue } from "../bindings/edited-value.ts";
import { type LiveQuery, type LiveQueryOptions, liveQuery } from "../bindings/live-query.ts";
import { OBJECT, TEXT, parseArgument } from "../../host/driver/arguments.ts";
import { warnIgnored } from "../../host/driver/invalid-argument.ts";
import { OwnCopies } from "../values/copies.ts";
import { UNREAD_VALUES, sharedOf } from "../values/live.ts";
import { NOTHING, useProvided, withFunction } from "./provider.ts";

const LIVE = withFunction("a live value, such as `bucket.live(key)`", "subscribe");

/**
 * Returns the store of the nearest `TabringProvider`. Throws an `InvalidArgumentError` if there is no provider.
 *
 * ```ts
 * import { useStore } from "tabring/react";
 *
 * const ClusterName = () => useStore().invite.cluster;
 * ```
 */
export function useStore(): Store {
  return useProvided().store;
}

/**
 * Returns the store's status, and re-renders the component when it changes. Throws like `useStore`.
 *
 * ```ts
 * import { useStatus } from "tabring/react";
 *
 * const Status = () => useStatus().reason;
 * ```
 */
export function useStatus(): StoreStatus {
  return useLive(useProvided().status);
}

/**
 * Returns a bucket whose identity is stable across renders. The options are read only once for each name, `seal` and
 * `sealedAs`. Throws like `useStore` and `store.bucket`.
 *
 * ```ts
 * import { counter } from "tabring/crdt";
 * import { useBucket, useLive } from "tabring/react";
 *
 * const Votes = () => useLive(useBucket("votes", counter()).live("tea"))?.total ?? 0;
 * ```
 */
export function useBucket<Value, Output extends Value = Value, Input = Output>(
  name: string,
  options?: TypedBucketOptions<Value, Output, Input>,
): Bucket<Output, Input> {
  const store = useStore();
  const { seal, sealedAs } = options ?? {};
  return useMemo(() => store.bucket(name, options), [store, name, seal, sealedAs?.cluster, sealedAs?.bucket]);
}

/**
 * Returns the current value of a live value or list, and re-renders the component when the value, `live.state` or
 * `live.error` changes. Pass the same object on every render; for a bucket with options, get the bucket from
 * `useBucket`. The result is the component's own copy. Throws an `InvalidArgumentError` if the argument is not a live
 * value.
 *
 * ```ts
 * import { useLive, useStore } from "tabring/react";
 *
 * function Saved() {
 *   const { unspread } = useStore();
 *   const writes = useLive(unspread);
 *   return unspread.state === "offline" ? "Closed. Edits are not saved" : writes === 0 ? "Saved" : "Saved here only";
 * }
 * ```
 */
export function useLive<Value>(live: Live<Value>): Value {
  parseArgument("The argument of useLive", live, LIVE, NOTHING);
  const shared = sharedOf(live);
  const [copies] = useState(() => new OwnCopies());
  const [state, current] = [() => live.state, () => shared.current];
  const [error, author] = [() => live.error, () => (live as Partial<LiveValue<Value>>).author];
  const expiresAt = () => (live as Partial<LiveValue<Value>>).expiresAt;
  const values = (): unknown => Reflect.get(live, UNREAD_VALUES in live ? UNREAD_VALUES : "values");
  useSyncExternalStore(shared.subscribe, values, values);
  useSyncExternalStore(shared.subscribe, expiresAt, expiresAt);
  useSyncExternalStore(shared.subscribe, state, state);
  useSyncExternalStore(shared.subscribe, error, error);
  useSyncExternalStore(shared.subscribe, author, author);
  const value = useSyncExternalStore(shared.subscribe, current, current);
  return shared === live ? value : copies.of(value);
}

/**
 * Like `useState`, but backed by one key of a bucket with default options. The value is undefined if the key has no
 * value, and while the state is "loading". While the state is "offline", the key may have a value that this device
 * lacks, so store a default only while it is "live". If a guest may not read the key, the value is undefined and the
 * state is "offline"; `useLive` gives access to the `AccessError`.
 *
 * The setter accepts a value, an updater function as for `update`, or undefined to delete the key. It re-renders
 * immediately, and returns a promise that resolves when the edit is saved. If the promise rejects, with the same errors
 * as `put`, the component reverts to the stored value. A value that is set while the state is "loading" never replaces
 * one that the user has not seen: the promise then rejects with a `NotReadyError`. The setter replaces only the value
 * that the hook has shown, so it does not end a conflict. The bucket's `put` does, once the page has read `values`.
 *
 * Throws like `useStore`, and an `InvalidArgumentError` if the bucket name or the key is not a string.
 *
 * The edits that are made during a write share the next one. A function can run again on what others have written, so
 * it should read only its argument. The value is the component's own copy, which you may mutate and pass to the setter.
 *
 * ```ts
 * import { createElement } from "react";
 * import { useValue } from "tabring/react";
 *
 * function Lamp() {
 *   const [isOn, setOn] = useValue<boolean>("settings", "lamp");
 *   return createElement("button", { onClick: () => setOn(!isOn) }, isOn ? "On" : "Off");
 * }
 * ```
 */
export function useValue<Value>(
  bucket: string,
  key: string,
): [value: Value | undefined, set: (edit: Edit<Value>) => Promise<BucketPutResult>, state: Live<Value>["state"]] {
  const { store, values, writes } = useProvided();
  // The hook resembles `useState`, so callers expect it to take an initial value.
  if (arguments[2] !== undefined)
    warnIgnored("useValue", "initial value", "For a default, write `const [value = 0] = useValue(bucket, key)`.");
  // Buckets convert a numeric key to a string. Without a key, `live` would return the whole list.
  if (typeof key !== "number") parseArgument("The key of useValue", key, TEXT, NOTHING);
  const edited = useMemo(
    () => values.of(JSON.stringify([bucket, key]), () => new EditedValue(store, bucket, key, writes)),
    [store, values, writes, bucket, key],
  );
  return [useLive(edited.shown) as Value | undefined, edited.edit, edited.shown.state];
}

/**
 * Returns the entries of a bucket with default options, sorted by key, and re-renders the component when they change.
 * Unchanged entries keep their identity. Throws like `useStore` and `bucket.live`.
 *
 * As for `bucket.list`, the array has the non-enumerable property `complete`. It is false while the list is loading,
 * offline or refused, and an empty array then does not mean that there are no entries.
 *
 * ```ts
 * import { useList } from "tabring/react";
 *
 * const Notes = () => useList<string>("notes", { prefix: "2026-" }).map(({ value }) => value);
 * ```
 */
export function useList<Value>(
  bucket: string,
  options?: ListOptions,
): readonly Entry<Value>[] & { readonly complete?: boolean } {
  parseArgument("The second argument of useList", options ?? {}, OBJECT, NOTHING);
  const live = useBucket<Value>(bucket).live(options ?? {});
  const [entries, complete] = [useLive(live), live.state === "live"];
  return useMemo(() => Object.defineProperty([...entries], "complete", { value: complete }), [entries, complete]);
}

/**
 * Returns the items of a table that have this partition key, and re-renders the component when they change. The other
 * fields are those of `liveQuery`. The arguments are compared by value, and a table by its name. Throws like `useStore`
 * and `liveQuery`.
 *
 * ```ts
 * import { useLiveQuery } from "tabring/react";
 *
 * function Seats({ show }: { show: string }) {
 *   const { items, state, error } = useLiveQuery<{ seat: string }>("seats", show);
 *   return error?.message ?? (state === "loading" ? "Loading …" : items.map(({ seat }) => seat).join());
 * }
 * ```
 */
export function useLiveQuery<Item = Record<string, unknown>>(
  table: string | Pick<Table<Item>, "name" | "query" | "changes">,
  partition: KeyPart,
  options?: LiveQueryOptions,
): { readonly items: readonly Item[] } & Pick<LiveQuery<Item>, "state" | "error" | "hasMore" | "unreadable"> {
  const store = useStore();
  // A table with options may be a new object on every render.
  const stable = useMemo(() => table, [store, typeof table, typeof table === "string" ? table : table?.name]);
  const live = liveQuery(store, stable, partition, options);
  return {
    items: useLive(live),
    state: live.state,
    error: live.error,
    hasMore: live.hasMore,
    unreadable: live.unreadable,
  };
}
