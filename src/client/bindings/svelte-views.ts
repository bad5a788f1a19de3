/** Views of live values that Svelte's effects can depend on. */

import { createSubscriber } from "svelte/reactivity";
import type { KeyPart, Live, Store, StoreStatus, Table } from "../api.ts";
import { type LiveQuery, type LiveQueryOptions, liveQuery } from "./live-query.ts";
import { liveStatus } from "./live-status.ts";
import { InvalidArgumentError, isPlain, kind, parseArgument, rejectOptions } from "../../host/driver/arguments.ts";
import { extensionHost } from "../store/extension-host.ts";
import { OwnCopies, isEqual } from "../values/copies.ts";
import { type Shared, sharedOf } from "../values/live.ts";

const NOTHING = "Nothing was subscribed.";
const LIVE = kind(
  "a live value, such as `bucket.live(key)`",
  (given) => isPlain(given) && typeof given["subscribe"] === "function" && "current" in given,
);

const views = new WeakSet<object>();

/**
 * Returns a view of a live value whose properties are all reactive: `current`, `state`, `error`, and others such as
 * `author` and `unreadable`. If the live value depends on props or state, put the call in `$derived`. Throws an
 * `InvalidArgumentError` if the argument is not a live value.
 *
 * Each view has its own copy of the value. An effect runs again only when a property that it has read changes.
 *
 * ```ts
 * import { reactive } from "tabring/svelte";
 *
 * const note = reactive(store.bucket<string>("notes").live("today"));
 * console.log(note.state === "loading" ? "Loading …" : note.current);
 * ```
 */
export function reactive<Source extends Live<unknown>>(live: Source): Source {
  rejectGetters("reactive", [live]);
  parseArgument("The argument of reactive", live, LIVE, NOTHING);
  rejectOptions("reactive", arguments[1]);
  return (views.has(live) ? live : viewOf(live)) as Source;
}

/**
 * Returns an object whose reactive `current` property is the store's status. Throws an `InvalidArgumentError` if the
 * argument is not a store.
 *
 * ```ts
 * import { reactiveStatus } from "tabring/svelte";
 *
 * const status = reactiveStatus(store);
 * console.log(status.current.reason);
 * ```
 */
export function reactiveStatus(store: Store): { readonly current: StoreStatus } {
  rejectGetters("reactiveStatus", [store]);
  extensionHost(store, "reactiveStatus");
  rejectOptions("reactiveStatus", arguments[1]);
  const track = trackerOf(sharedOf(liveStatus(store)), () => ({}));
  const copies = new OwnCopies();
  let last = store.status;
  return {
    // Reads the store itself, so that the status is also current in an event handler while nothing renders it.
    get current() {
      track();
      const { status } = store;
      if (!isEqual(status, last)) last = status;
      return copies.of(last);
    },
  };
}

/**
 * Returns the result of `liveQuery` with reactive `current`, `state`, `error` and `hasMore`. If an argument depends on
 * props or state, put the call in `$derived`. Throws like `liveQuery`.
 *
 * ```ts
 * import { reactiveQuery } from "tabring/svelte";
 *
 * const seats = reactiveQuery<{ seat: string }>(store, "seats", "hamlet");
 * console.log(seats.error?.message ?? seats.current.map(({ seat }) => seat));
 * ```
 */
export function reactiveQuery<Item = Record<string, unknown>>(
  store: Store,
  table: string | Pick<Table<Item>, "name" | "query" | "changes">,
  partition: KeyPart,
  options?: LiveQueryOptions,
): LiveQuery<Item> {
  rejectGetters("reactiveQuery", [store, table, partition, options]);
  return reactive(liveQuery(store, table, partition, options));
}

function viewOf(live: Live<unknown>): object {
  const shared = sharedOf(live);
  const copies = new OwnCopies();
  const trackers = new Map<string, () => void>();
  // Getters and the iterator must run on the live value, because they use private fields, which the proxy lacks.
  const read = (name: string | symbol): unknown =>
    name === "current" ? shared.current : Reflect.get(live, name, live);
  const view = new Proxy(live, {
    get(_, name) {
      if (name === Symbol.asyncIterator) return () => live[Symbol.asyncIterator]();
      if (typeof name === "symbol" || name === "subscribe") return read(name);
      if (!trackers.has(name))
        trackers.set(
          name,
          trackerOf(shared, () => read(name)),
        );
      trackers.get(name)!();
      return name === "current" && shared !== live ? copies.of(read(name)) : read(name);
    },
  });
  views.add(view);
  return view;
}

/** Returns a function that makes the running effect depend on the result of `read`. */
function trackerOf(live: Shared<unknown>, read: () => unknown): () => void {
  return createSubscriber((update) => {
    // Skip the immediate call: it happens during a read, where Svelte forbids changes of state.
    let isSubscribed = false;
    let last: unknown;
    const stop = live.subscribe(() => {
      const before = last;
      last = read();
      if (isSubscribed && !Object.is(before, last)) update();
    });
    isSubscribed = true;
    return stop;
  });
}

/** Other Svelte libraries take reactive arguments as functions, so this mistake gets its own advice. */
function rejectGetters(call: string, given: readonly unknown[]): void {
  if (given.some((each) => typeof each === "function"))
    throw new InvalidArgumentError(
      `An argument of ${call} is a function. ${NOTHING} Pass the value itself, and write \`$derived(${call}(…))\` ` +
        "to follow its changes.",
    );
}
