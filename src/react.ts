/** `tabring/react`: a provider that opens a store, and hooks that draw its data. For React 18 and 19. */

"use client";

import * as React from "react";
import {
  type ReactNode,
  createContext,
  createElement,
  useContext,
  useEffect,
  useInsertionEffect,
  useMemo,
  useState,
  useSyncExternalStore,
} from "react";
import type {
  Bucket,
  BucketOptions,
  BucketPutResult,
  Entry,
  ListOptions,
  Live,
  LocalStoreOptions,
  OpenStoreOptions,
  Store,
  StoreStatus,
} from "./api.ts";
import { type Edit, EditedValue } from "./bindings/edited-value.ts";
import { WeakValues } from "./store/buckets/weak-values.ts";
import { ANY, InvalidArgumentError, OBJECT, TEXT, kind, parseArgument, parseOptions } from "./driver/arguments.ts";
import { warnIgnored } from "./driver/invalid-argument.ts";
import { LiveSource, reportAside } from "./store/live.ts";
import { openStore } from "./open/open-store.ts";

export type { Edit };

/** A store outlives its provider by this long, so that a provider that is mounted again finds it open. */
const LINGER_MS = 1_000;

/**
 * An effect that ends only when its component is unmounted. `<Activity>` also ends ordinary effects when it hides a
 * tree, but the hidden children keep their state and are still rendered, so their store must stay open. It does not end
 * insertion effects. Versions of React before `<Activity>` need an ordinary effect: they skip the cleanup of an
 * insertion effect if its component is unmounted behind a Suspense fallback.
 */
const useEffectUntilUnmounted = "Activity" in React ? useInsertionEffect : useEffect;

const NOTHING = "Nothing was changed.";
const withFunction = (wanted: string, name: string) =>
  kind(wanted, (given) => typeof (given as Record<string, unknown> | null)?.[name] === "function");
const STORE = withFunction("an open store", "bucket");
const LIVE = withFunction("a live value, such as `bucket.live(key)`", "subscribe");

/** Give either `options` or `store`. */
export type TabringProviderProps = {
  /** Shown while the store opens, and on a server. */
  readonly fallback?: ReactNode;
  readonly children?: ReactNode;
} & (
  | { readonly options: OpenStoreOptions | LocalStoreOptions; readonly store?: undefined }
  | { readonly store: Store; readonly options?: undefined }
);

/** What the hooks below one provider share. */
interface Provided {
  readonly store: Store;
  readonly status: Live<StoreStatus>;
  readonly values: WeakValues<EditedValue<unknown>>;
  readonly writes: Set<Promise<void>>;
}

const Context = createContext<Provided | undefined>(undefined);

/**
 * Opens one store for the components inside, and closes it when they are gone and their edits are saved. StrictMode,
 * hot reload, Suspense and a hidden `<Activity>` keep the store open. Another `cluster`, `secret` or `light` opens
 * another one; the other options are read when it opens. With `store` in place of `options`, it provides that store and
 * never closes it.
 *
 * Throws the errors of `openStore` to the nearest error boundary, and an `InvalidArgumentError` for a misspelt
 * property.
 *
 * ```ts
 * import { createElement } from "react";
 * import { TabringProvider } from "tabring/react";
 *
 * const app = createElement(TabringProvider, { options: { cluster: "my-app" }, fallback: "Opening …" }, "Open");
 * ```
 */
export function TabringProvider(props: TabringProviderProps): ReactNode {
  checkProps(props);
  const { options, store, fallback = null, children } = props;
  const opened = useOpened(store === undefined ? options : undefined);
  const value = useMemo(() => store && provide(store), [store]) ?? opened;
  return value === undefined ? fallback : createElement(Context.Provider, { value }, children);
}

/**
 * The store of the nearest `TabringProvider`. Throws an `InvalidArgumentError` if there is none.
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
 * The status of the store, kept up to date. Throws like `useStore`.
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
 * A bucket that stays the same object while the component is drawn again. The options are read once for each name.
 * Throws like `useStore` and `store.bucket`.
 *
 * ```ts
 * import { counter } from "tabring/crdt";
 * import { useBucket, useLive } from "tabring/react";
 *
 * const Votes = () => useLive(useBucket("votes", counter()).live("tea"))?.total ?? 0;
 * ```
 */
export function useBucket<Value>(name: string, options?: Partial<BucketOptions<Value>>): Bucket<Value> {
  const store = useStore();
  return useMemo(() => store.bucket<Value>(name, options), [store, name]);
}

/**
 * The present value of anything live. The component is drawn again when the value or `live.state` changes. Pass the
 * same object each time: take buckets with options from `useBucket`. Throws an `InvalidArgumentError` if it is not
 * live.
 *
 * ```ts
 * import { useLive, useStore } from "tabring/react";
 *
 * const Saved = () => (useLive(useStore().unspread) === 0 ? "Saved" : "Saved here only");
 * ```
 */
export function useLive<Value>(live: Live<Value>): Value {
  parseArgument("The argument of useLive", live, LIVE, NOTHING);
  const [state, current] = [() => live.state, () => live.current];
  useSyncExternalStore(live.subscribe, state, state);
  return useSyncExternalStore(live.subscribe, current, current);
}

/**
 * Like `useState`, for one key of a plain bucket. The value is undefined if the key has none, and while the state is
 * "loading". The setter takes a value, a function as for `update`, or undefined to delete the key. The edit is drawn at
 * once. The promise resolves when it is saved; if it rejects, like `put`, the stored value is drawn again.
 *
 * Throws like `useStore`, and an `InvalidArgumentError` if the bucket or the key is not text.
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
  // Buckets take a number as its digits. Without any key, `live` would be the whole list.
  if (typeof key !== "number") parseArgument("The key of useValue", key, TEXT, NOTHING);
  const edited = useMemo(
    () => values.of(JSON.stringify([bucket, key]), () => new EditedValue(store.bucket(bucket), key, writes)),
    [store, values, writes, bucket, key],
  );
  return [useLive(edited.shown) as Value | undefined, edited.edit, edited.shown.state];
}

/**
 * The entries of a plain bucket, sorted by key and kept up to date; empty while they load. An entry that has not
 * changed stays the same object. Throws like `useStore` and `bucket.live`.
 *
 * ```ts
 * import { useList } from "tabring/react";
 *
 * const Notes = () => useList<string>("notes", { prefix: "2026-" }).map(({ value }) => value);
 * ```
 */
export function useList<Value>(bucket: string, options?: ListOptions): readonly Entry<Value>[] {
  parseArgument("The second argument of useList", options ?? {}, OBJECT, NOTHING);
  return useLive(useBucket<Value>(bucket).live(options));
}

function checkProps(props: TabringProviderProps): void {
  // Build plugins of monitoring and design tools add `data-` attributes to every component.
  const own = Object.fromEntries(Object.entries(props).filter(([name]) => !name.startsWith("data-")));
  parseOptions("TabringProvider", own, { options: ANY, store: ANY, fallback: ANY, children: ANY }, NOTHING);
  const { options, store } = own;
  if (store === undefined) parseArgument("The property `options` of TabringProvider", options, OBJECT, NOTHING);
  else parseArgument("The property `store` of TabringProvider", store, STORE, NOTHING);
  if (store !== undefined && (options ?? undefined) !== undefined)
    warnIgnored("TabringProvider", "options", "It provides its `store` as it is. Remove one of the two.");
}

function useProvided(): Provided {
  const provided = useContext(Context);
  if (provided !== undefined) return provided;
  throw new InvalidArgumentError(
    `A hook of Tabring has no store. ${NOTHING} Put a <TabringProvider> around the component that uses it.`,
  );
}

function useOpened(options: OpenStoreOptions | LocalStoreOptions | undefined): Provided | undefined {
  // Options are usually a new object at each drawing.
  const name = JSON.stringify([options !== undefined, options?.cluster, options?.secret, options?.light === true]);
  // A new object for each change of the name, so that a return to an earlier name never shows its closed store.
  const wanted = useMemo(() => ({ options }), [name]);
  const [outcome, setOutcome] = useState<{ wanted: object; provided?: Provided; error?: unknown }>();
  useEffectUntilUnmounted(() => {
    if (wanted.options === undefined) return undefined;
    let isMounted = true;
    const opening = openStore({ ...wanted.options, shared: true }).then(provide);
    opening.then(
      (provided) => isMounted && setOutcome({ wanted, provided }),
      (error: unknown) => isMounted && setOutcome({ wanted, error }),
    );
    return () => {
      isMounted = false;
      setTimeout(() => void opening.then(closeWhenSaved, () => undefined).catch(reportAside), LINGER_MS);
    };
  }, [wanted]);
  if (outcome?.wanted !== wanted) return undefined;
  if (outcome.provided === undefined) throw outcome.error;
  return outcome.provided;
}

async function closeWhenSaved({ store, writes }: Provided): Promise<void> {
  while (writes.size > 0) await Promise.all(writes);
  await store.close();
}

function provide(store: Store): Provided {
  const show = (now: StoreStatus): void => {
    if (JSON.stringify(now) !== JSON.stringify(status.current)) status.set(now);
  };
  const status: LiveSource<StoreStatus> = new LiveSource(store.status, "live", () => {
    show(store.status);
    return store.on("status", show);
  });
  return { store, status, values: new WeakValues(), writes: new Set() };
}
