/** The React provider, which opens a store for its descendants and closes it after them. */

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
  GuestStoreOptions,
  Live,
  LocalStoreOptions,
  Login,
  LoginStoreOptions,
  OpenStoreOptions,
  Store,
  StoreStatus,
} from "../api.ts";
import type { EditedValue } from "../bindings/edited-value.ts";
import { liveStatus } from "../bindings/live-status.ts";
import { LoginWatch } from "../bindings/login-watch.ts";
import { NotReadyError } from "../../base/errors.ts";
import { WeakValues } from "../store/buckets/weak-values.ts";
import { ANY, InvalidArgumentError, OBJECT, kind, parseArgument, parseOptions } from "../../host/driver/arguments.ts";
import { warnIgnored, warnOnce } from "../../host/driver/invalid-argument.ts";
import { extensionHost } from "../store/extension-host.ts";
import { reportAside } from "../values/live.ts";
import { openStore } from "../open/open-store.ts";

/** A store stays open this long after its provider unmounts, so that a remounted provider can reuse it. */
const LINGER_MS = 1_000;

/**
 * An effect that is cleaned up only when its component unmounts. `<Activity>` cleans up ordinary effects when it hides
 * a tree, but hidden children keep their state and still render, so their store must stay open. Insertion effects are
 * not cleaned up on hiding. React versions before `<Activity>` need an ordinary effect instead, because they skip the
 * cleanup of an insertion effect when its component unmounts behind a Suspense fallback.
 */
const useEffectUntilUnmounted = "Activity" in React ? useInsertionEffect : useEffect;

export const NOTHING = "Nothing was changed.";
const NO_USER =
  "Tabring: TabringProvider has a login as `grant`, but no `user`. If the user changes while the provider's parent " +
  "does not render, writes are saved as the previous user. Pass the user's id as `user`, or null for nobody.";
export const withFunction = (wanted: string, name: string) =>
  kind(wanted, (given) => typeof (given as Record<string, unknown> | null)?.[name] === "function");
const STORE = withFunction("an open store", "bucket");
const USER = kind("a user's id, or null", (given) => given === null || ["string", "number"].includes(typeof given));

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

export function useProvided(): Provided {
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
