/** `tabring/react`: a provider that opens a store, and hooks for rendering its data. Supports React 18 and 19. */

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
  useReducer,
  useRef,
  useState,
  useSyncExternalStore,
} from "react";
import type {
  Bucket,
  BucketPutResult,
  Entry,
  GuestStoreOptions,
  KeyPart,
  ListOptions,
  Live,
  LiveValue,
  LocalStoreOptions,
  Login,
  LoginStoreOptions,
  OpenStoreOptions,
  Store,
  StoreStatus,
  Table,
  TypedBucketOptions,
} from "./client/api.ts";
import { type Edit, EditedValue } from "./client/bindings/edited-value.ts";
import { type LiveQuery, type LiveQueryOptions, liveQuery } from "./client/bindings/live-query.ts";
import { liveStatus } from "./client/bindings/live-status.ts";
import { LoginWatch } from "./client/bindings/login-watch.ts";
import { NotReadyError } from "./base/errors.ts";
import { WeakValues } from "./client/store/buckets/weak-values.ts";
import { ANY, InvalidArgumentError, OBJECT, TEXT, kind, parseArgument, parseOptions } from "./host/driver/arguments.ts";
import { warnIgnored, warnOnce } from "./host/driver/invalid-argument.ts";
import { extensionHost } from "./client/store/extension-host.ts";
import { OwnCopies } from "./client/values/copies.ts";
import { reportAside, sharedOf } from "./client/values/live.ts";
import { openStore } from "./client/open/open-store.ts";

export type { Edit };

/** A store stays open this long after its provider unmounts, so that a remounted provider can reuse it. */
const LINGER_MS = 1_000;

/**
 * An effect that is cleaned up only when its component unmounts. `<Activity>` cleans up ordinary effects when it hides
 * a tree, but hidden children keep their state and still render, so their store must stay open. Insertion effects are
 * not cleaned up on hiding. React versions before `<Activity>` need an ordinary effect instead, because they skip the
 * cleanup of an insertion effect when its component unmounts behind a Suspense fallback.
 */
const useEffectUntilUnmounted = "Activity" in React ? useInsertionEffect : useEffect;

const NOTHING = "Nothing was changed.";
const NO_USER =
  "Tabring: TabringProvider has a login as `grant`, but no `user`. If the user changes while the provider's parent " +
  "does not render, writes are saved as the previous user. Pass the user's id as `user`, or null for nobody.";
const withFunction = (wanted: string, name: string) =>
  kind(wanted, (given) => typeof (given as Record<string, unknown> | null)?.[name] === "function");
const STORE = withFunction("an open store", "bucket");
const USER = kind("a user's id, or null", (given) => given === null || ["string", "number"].includes(typeof given));
const LIVE = withFunction("a live value, such as `bucket.live(key)`", "subscribe");

/** The props of {@link TabringProvider}. Pass either `options` or `store`. */
export type TabringProviderProps = {
  /** Rendered while the store is opening, and during server-side rendering. */
  readonly fallback?: ReactNode;
  /**
   * Rendered instead of the children while nobody is signed in, and after `signOut`.
   *
   * Without it, the children stay with empty values, and a login that returns null at the start throws to the error
   * boundary.
   */
  readonly signedOut?: ReactNode;
  /**
   * The id of the signed-in user, if `grant` is a login. A change unmounts the children in the same render and opens a
   * new store; null opens none. Without this property, the provider logs a warning, and calls the login after each
   * render to find out. Writes then wait for the answer.
   */
  readonly user?: string | number | null;
  readonly children?: ReactNode;
} & (
  | {
      readonly options: OpenStoreOptions | LocalStoreOptions | GuestStoreOptions | LoginStoreOptions;
      readonly store?: undefined;
    }
  | { readonly store: Store; readonly options?: undefined }
);

/** The state shared by all hooks under one provider. */
interface Provided {
  readonly store: Store;
  /** Differs between clusters, people and links. */
  readonly identity: string;
  readonly status: Live<StoreStatus>;
  readonly values: WeakValues<EditedValue<unknown>>;
  readonly writes: Set<Promise<void>>;
}

/** The outcome of opening a store. */
interface Opened {
  /** The provider's props when it began to open the store. */
  readonly props: TabringProviderProps;
  readonly provided?: Provided;
  readonly error?: unknown;
  /** Whether the error says that nobody is signed in. */
  readonly isNobody: boolean;
  readonly login: LoginWatch | undefined;
}

const NEVER = () => () => undefined;

const Context = createContext<Provided | undefined>(undefined);

/**
 * Opens a store for its descendants, and closes it once they have unmounted and their edits are saved. The store stays
 * open across StrictMode, hot reloading, Suspense and a hidden `<Activity>`. Changing `user`, `cluster`, `secret`,
 * `light`, `seal` or a `grant` string opens a new store; the other options are read only when a store opens. If you
 * pass `store` instead of `options`, the provider uses that store and never closes it. The children are mounted anew
 * for another cluster, link or user, so that none of their state carries over.
 *
 * Throws errors from `openStore` to the nearest error boundary, and an `InvalidArgumentError` for a misspelt prop.
 *
 * The store is always `shared`. On a server, a provider with `options` renders only its `fallback`; with `store`, the
 * hooks render their loading state.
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
  const { store, fallback = null, signedOut, children } = props;
  const opened = useOpened(props);
  const value = useMemo(() => store && provide(store), [store]) ?? opened?.provided;
  const hasLeft = () => value?.status.current.signedOut === true;
  const isSignedOut = useSyncExternalStore(value?.status.subscribe ?? NEVER, hasLeft, hasLeft);
  // An insertion effect runs before the children's effects, so that their writes wait for the login's answer.
  useInsertionEffect(() => {
    const isInDoubt = props.user === undefined || opened?.isNobody === true;
    if (isSignedOut || (isInDoubt && opened?.props !== props)) opened?.login?.ask();
  }, [opened, props, isSignedOut]);
  const isNobody = isSignedOut || opened?.isNobody === true || (value === undefined && props.user === null);
  if (isNobody && signedOut !== undefined) return signedOut;
  if (value !== undefined) return createElement(Context.Provider, { value, key: value.identity }, children);
  if (opened !== undefined) throw opened.error;
  return fallback;
}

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
  const values = () => (live as Partial<LiveValue<Value>>).values;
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
 * one that the user has not seen: the promise then rejects with a `NotReadyError`.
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

function checkProps(props: TabringProviderProps): void {
  // Build plugins of monitoring and design tools add `data-` attributes to every component.
  const own = Object.fromEntries(Object.entries(props).filter(([name]) => !name.startsWith("data-")));
  parseOptions(
    "TabringProvider",
    own,
    { options: ANY, store: ANY, user: USER, fallback: ANY, signedOut: ANY, children: ANY },
    NOTHING,
  );
  const { options, store } = own;
  if (store === undefined) parseArgument("The property `options` of TabringProvider", options, OBJECT, NOTHING);
  else parseArgument("The property `store` of TabringProvider", store, STORE, NOTHING);
  if (store !== undefined && (options ?? undefined) !== undefined)
    warnIgnored("TabringProvider", "options", "The `store` property takes precedence. Remove one of the two.");
}

function useProvided(): Provided {
  const provided = useContext(Context);
  if (provided !== undefined) return provided;
  throw new InvalidArgumentError(
    `A Tabring hook has no provider. ${NOTHING} Put a <TabringProvider> around the component that uses it.`,
  );
}

/** Returns undefined while the store is opening, and if the provider was given a store. */
function useOpened(props: TabringProviderProps): Opened | undefined {
  const { user } = props;
  const options = props.store === undefined && user !== null ? props.options : undefined;
  const [reopenings, reopen] = useReducer((count: number) => count + 1, 0);
  // The options are usually a new object on every render, so compare them by value.
  const { cluster, secret, light, seal, grant }: Record<string, unknown> = { ...options };
  const name = JSON.stringify([options !== undefined, cluster, secret, light === true, seal, grant, typeof grant]);
  // Create a new object whenever the name changes, so that returning to an earlier name never yields its closed store.
  const wanted = useMemo(() => ({ options, props, grant }), [name, user, reopenings]);
  const [outcome, setOutcome] = useState<Opened & { readonly wanted: object }>();
  const last = useRef<{ readonly user: unknown; readonly person: string | undefined }>(undefined);
  // A login may capture a token or a user, so the store calls the one of the latest render.
  useInsertionEffect(() => void (wanted.grant = grant));
  useEffectUntilUnmounted(() => {
    if (wanted.options === undefined) return undefined;
    let isMounted = true;
    const login =
      typeof wanted.grant === "function"
        ? new LoginWatch(
            () => (wanted.grant as Login)(),
            user === undefined,
            () => isMounted && reopen(),
          )
        : undefined;
    if (login !== undefined && user === undefined) warnOnce(NO_USER);
    const opening = openStore({ ...wanted.options, ...(login && { grant: login.call }), shared: true }).then(provide);
    const settle = (opened: Pick<Opened, "provided" | "error">) =>
      isMounted && setOutcome({ ...opened, login, wanted, props: wanted.props, isNobody: login?.last === "nobody" });
    opening.then(
      (provided) => {
        const { person } = provided.store.status;
        const isOther = user !== undefined && last.current?.user !== user;
        // If the login fails, a store opens with the browser's last grant, which is that of the previous user.
        if (login?.last === "failed" && isOther && last.current?.person === person)
          return settle({
            error: new NotReadyError("The login failed after the user changed. Nothing was opened. Retry when online."),
          });
        if (isMounted && user !== undefined) last.current = { user, person };
        login?.watch(provided.store);
        return settle({ provided });
      },
      (error: unknown) => settle({ error }),
    );
    return () => {
      isMounted = false;
      setTimeout(() => void opening.then(closeWhenSaved, () => undefined).catch(reportAside), LINGER_MS);
    };
  }, [wanted]);
  return outcome?.wanted === wanted ? outcome : undefined;
}

async function closeWhenSaved({ store, writes }: Provided): Promise<void> {
  const { doubt } = extensionHost(store, "TabringProvider").guest() ?? {};
  await doubt?.hold(undefined, () => Promise.resolve());
  while (writes.size > 0) await Promise.all(writes);
  await store.close();
}

function provide(store: Store): Provided {
  const status = liveStatus(store);
  const identity = JSON.stringify([status.current.cluster, status.current.person, store.invite.grant]);
  return { store, identity, status, values: new WeakValues(), writes: new Set() };
}
