/**
 * Counters and sets. Callers see a total or a plain Set. The history needed for merging is kept in a hidden property,
 * so only values created by this module can be stored.
 */

import type { BucketOptions } from "../api.ts";
import { actors } from "./page-actors.ts";
import { WrongKindError } from "./wrong-kind-error.ts";
import { InvalidArgumentError, kind, parseArgument, rejectOptions } from "../../host/driver/arguments.ts";
import { CHANGE_IS_BLIND, CHANGE_REMOVES, CODEC_RUNS } from "../store/change-traits.ts";
import { CHANGE_INTENT } from "../store/extension-host.ts";
import { ADOPT_HISTORY, IS_COPYABLE, withHidden } from "../values/copies.ts";
import { type Json, decodeJson, encodeJson } from "../../reconcile/canonical-json.ts";
import * as sets from "../../reconcile/observed-remove-set.ts";
import * as counters from "../../reconcile/up-down-counter.ts";

/** A number that many devices can change concurrently. Change it with {@link add}. */
export interface Counter {
  /** The sum of all additions. */
  readonly total: number;
}

/** A function to pass to `update`. It works with any set whose items can be of type `Item`. */
export type SetChange<Item> = <Present = never>(set: ReadonlySet<Present> | undefined) => ReadonlySet<Present | Item>;

/** Describes one CRDT type. */
interface Mergeable<Value extends object, History> {
  readonly name: string;
  /** The functions that change such a value, for error messages. */
  readonly changes: string;
  /** The hidden property in which a value, and each listener's copy of it, has a function that returns its history. */
  readonly property: symbol;
  readonly empty: History;
  readonly show: (history: History) => Value;
  /** False if the caller has mutated the value, so that it no longer matches its history. */
  readonly shows: (value: Value, history: History) => boolean;
  readonly merge: (a: History, b: History) => History;
  readonly toJson: (history: History) => Json;
  readonly fromJson: (json: unknown) => History | undefined;
}

/** This is a class so that a JSON bucket rejects it instead of storing the total without its history. */
class SharedCounter implements Counter {
  readonly total: number;
  constructor(total: number) {
    this.total = total;
  }

  get [IS_COPYABLE](): true {
    return true;
  }
}

const COUNTERS: Mergeable<Counter, counters.Shares> = {
  name: "counter",
  changes: "`add`",
  property: Symbol("counter"),
  empty: new Map(),
  show: (shares) => new SharedCounter(counters.totalOf(shares)),
  shows: ({ total }, shares) => total === counters.totalOf(shares),
  merge: counters.mergeShares,
  toJson: counters.sharesToJson,
  fromJson: counters.sharesFromJson,
};

const SETS: Mergeable<ReadonlySet<sets.SetItem>, sets.ObservedSet> = {
  name: "set",
  changes: "`including` or `excluding`",
  property: Symbol("set"),
  empty: { seen: new Map(), items: new Map() },
  show: (set) => new Set(sets.itemsOf(set)),
  shows: (set, { items }) => set.size === items.size && [...set].every((item) => items.has(item)),
  merge: sets.mergeSets,
  toJson: sets.setToJson,
  fromJson: sets.setFromJson,
};

const NOTHING = "Nothing was sent.";
const WHOLE = kind("a whole number", Number.isSafeInteger);
const ITEM = kind("a string or a finite number", sets.isItem);

/**
 * Returns the options for a bucket of counters. Additions from all devices are summed, including those made offline.
 *
 * Reads reject with a `WrongKindError` if a key holds a different kind of value. Writes reject with an
 * `InvalidArgumentError` unless the value was produced by `add`.
 *
 * An update that resolves counts once, and one that rejects counts at most once. More than 100 simultaneous updates of
 * a key may reject with a `TooManySiblingsError`; those were not counted. With `cache: false`, an offline device that
 * does not hold the key rejects with a `QuorumError` and writes nothing.
 *
 * A change after a failed write or a stale read adds an entry to the value, as a page load does. Scripts without a
 * cache share their entries from the 17th on, so they can run indefinitely; as guests, they need a grant for one
 * `user`.
 *
 * ```ts
 * import { counter } from "tabring/crdt";
 *
 * const votes = store.bucket("votes", counter());
 * votes.live("tea").subscribe((count) => console.log(count?.total ?? 0));
 * ```
 */
export function counter(): BucketOptions<Counter> {
  rejectOptions("counter", arguments[0]);
  return optionsOf(COUNTERS);
}

/**
 * Returns a function for `update` that adds `by` to a counter. A missing counter starts at 0, and `by` may be negative.
 * Throws an `InvalidArgumentError` unless both `by` and the total are safe integers.
 *
 * ```ts
 * import { add, counter } from "tabring/crdt";
 *
 * await store.bucket("votes", counter()).update("tea", add(1));
 * ```
 */
export function add(by: number): (count: Counter | undefined) => Counter {
  parseArgument("The argument of add", by, WHOLE, `${NOTHING} Count fractions in a smaller unit, such as cents.`);
  return changeOf(COUNTERS, ["add", by], (shares) => {
    const next = counters.added(shares, by, actors);
    if (next !== undefined) return next;
    throw new InvalidArgumentError(`Adding ${by} would exceed the safe integer range. ${NOTHING} Use a new key.`);
  });
}

/**
 * Returns the options for a bucket of sets. If an item is added and removed concurrently, the addition wins.
 *
 * Reads reject with a `WrongKindError` if a key holds a different kind of value. Writes reject with an
 * `InvalidArgumentError` unless the value was produced by `including` or `excluding`.
 *
 * Every device gets the items in the same sorted order. An item takes about 27 bytes plus its text, and nothing once
 * excluded. To empty a set, exclude its items, because a concurrent update undoes a `delete`. After a reload, an
 * offline `excluding` of a key that the device did not know removes nothing, and the event `undeliverable` reports it.
 * The limits of {@link counter} apply too.
 *
 * ```ts
 * import { setOf } from "tabring/crdt";
 *
 * const tags = store.bucket("tags", setOf<string>());
 * console.log((await tags.get("photo-1")).value?.has("beach"));
 * ```
 */
export function setOf<Item extends string | number>(): BucketOptions<ReadonlySet<Item>> {
  rejectOptions("setOf", arguments[0]);
  return optionsOf(SETS) as unknown as BucketOptions<ReadonlySet<Item>>;
}

/**
 * Returns a function for `update` that adds items to a set. A missing set starts empty. Throws an
 * `InvalidArgumentError` unless each item is a string or a finite number.
 *
 * ```ts
 * import { including, setOf } from "tabring/crdt";
 *
 * await store.bucket("tags", setOf<string>()).update("photo-1", including("beach", "summer"));
 * ```
 */
export function including<Item extends string | number>(...items: Item[]): SetChange<Item> {
  for (const item of items) parseArgument("An argument of including", item, ITEM, NOTHING);
  return changeOf(SETS, ["including", ...items], (set) => sets.included(set, items, actors)) as SetChange<Item>;
}

/**
 * Returns a function for `update` that removes items from a set. Throws an `InvalidArgumentError` unless each item is a
 * string or a finite number.
 *
 * ```ts
 * import { excluding, setOf } from "tabring/crdt";
 *
 * await store.bucket("tags", setOf<string>()).update("photo-1", excluding("summer"));
 * ```
 */
export function excluding<Item extends string | number>(...items: Item[]): SetChange<Item> {
  for (const item of items) parseArgument("An argument of excluding", item, ITEM, NOTHING);
  return changeOf(SETS, ["excluding", ...items], (set) => sets.excluded(set, items)) as SetChange<Item>;
}

function optionsOf<Value extends object, History>(type: Mergeable<Value, History>): BucketOptions<Value> {
  return {
    codec: {
      ...{ [CODEC_RUNS]: actors.newRuns },
      encode: (value) => encodeJson(type.toJson(historyOf(type, value))),
      decode(bytes) {
        const history = type.fromJson(decodeJson(bytes, Infinity));
        if (history === undefined) throw new WrongKindError(type.name);
        return valueOf(type, history);
      },
    },
    reconcile: (siblings) => valueOf(type, siblings.map((value) => historyOf(type, value)).reduce(type.merge)),
    // Override any last-write-wins policy from `setBucket`, which would drop concurrent changes.
    policy: "siblings",
    overwrites: "seen",
    offline: "keep",
    keys: "composed",
  };
}

/** `intent` describes the change, so that `update` can distinguish a retry from another change with the same id. */
function changeOf<Value extends object, History>(
  type: Mergeable<Value, History>,
  intent: readonly sets.SetItem[],
  change: (old: History) => History,
) {
  const apply = (value: Value | undefined) =>
    valueOf(type, change(value === undefined ? type.empty : historyOf(type, value)));
  // An addition merges with any value. A removal affects only the items that it has seen.
  const removes = intent[0] === "excluding";
  return Object.assign(apply, { [CHANGE_INTENT]: intent, [CHANGE_IS_BLIND]: !removes, [CHANGE_REMOVES]: removes });
}

function valueOf<Value extends object, History>(type: Mergeable<Value, History>, history: History): Value {
  let latest = history;
  const value = withHidden(type.show(history), type.property, () => latest);
  return withHidden(value, ADOPT_HISTORY, (newer: Value) => {
    latest = historyOf(type, newer);
    return true;
  });
}

function historyOf<Value extends object, History>(type: Mergeable<Value, History>, value: Value): History {
  const history = (value as Record<symbol, (() => History) | undefined> | null | undefined)?.[type.property]?.();
  if (history !== undefined && type.shows(value, history)) return history;
  throw new InvalidArgumentError(
    `The value is not an unmodified ${type.name} from its bucket, so it cannot be merged. ${NOTHING} ` +
      `Open the bucket with the options for ${type.name}s, and pass ${type.changes} to \`update\`.`,
  );
}
