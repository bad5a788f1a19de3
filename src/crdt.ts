/**
 * `tabring/crdt`: counters and sets that many devices change at once. Callers see a total or a plain Set. The history
 * that merges need is kept beside that object, so only values from this file can be stored.
 */

import type { BucketOptions } from "./api.ts";
import { toHex } from "./base/bytes.ts";
import { TabringError } from "./base/errors.ts";
import { InvalidArgumentError, kind, parseArgument, rejectOptions } from "./driver/arguments.ts";
import { CHANGE_INTENT } from "./store/extension-host.ts";
import { type Json, decodeJson, encodeJson } from "./reconcile/canonical-json.ts";
import * as sets from "./reconcile/observed-remove-set.ts";
import { OwnActors } from "./reconcile/own-actors.ts";
import * as counters from "./reconcile/up-down-counter.ts";

/** A number that many devices add to. Change it with `add`. */
export interface Counter {
  readonly total: number;
}

/** A change for `update`. It fits every set whose items may be of this type. */
export type SetChange<Item> = <Present = never>(set: ReadonlySet<Present> | undefined) => ReadonlySet<Present | Item>;

/**
 * A key in a bucket of counters or sets holds another kind of value. It was left unchanged.
 *
 * ```ts
 * import { WrongKindError, counter } from "tabring/crdt";
 *
 * const votes = store.bucket("votes", counter());
 * await votes.get("tea").catch((error: unknown) => console.log(error instanceof WrongKindError));
 * ```
 */
export class WrongKindError extends TabringError {
  constructor(wanted: string) {
    super(
      "wrong-kind",
      `The stored value is not a ${wanted}. It was left unchanged. ` +
        `Give ${wanted}s a bucket of their own, or delete the key.`,
    );
  }
}

/** One kind of value, and the history behind each value of it. */
interface Mergeable<Value extends object, History> {
  readonly name: string;
  /** The calls that change such a value, for error texts. */
  readonly changes: string;
  readonly histories: WeakMap<Value, History>;
  readonly empty: History;
  readonly show: (history: History) => Value;
  /** False if the caller has changed the object. */
  readonly shows: (value: Value, history: History) => boolean;
  readonly merge: (a: History, b: History) => History;
  readonly toJson: (history: History) => Json;
  readonly fromJson: (json: unknown) => History | undefined;
}

/** A class, so that a plain bucket refuses it. That bucket would store the total without its history. */
class SharedCounter implements Counter {
  readonly total: number;
  constructor(total: number) {
    this.total = total;
  }
}

const COUNTERS: Mergeable<Counter, counters.Shares> = {
  name: "counter",
  changes: "`add`",
  histories: new WeakMap(),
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
  histories: new WeakMap(),
  empty: { seen: new Map(), items: new Map() },
  show: (set) => new Set(sets.itemsOf(set)),
  shows: (set, { items }) => set.size === items.size && [...set].every((item) => items.has(item)),
  merge: sets.mergeSets,
  toJson: sets.setToJson,
  fromJson: sets.setFromJson,
};

const NOTHING = "Nothing was sent.";
const WHOLE = kind("a whole number", Number.isSafeInteger);
const ITEM = kind("text or a finite number", sets.isItem);

const actors = new OwnActors(() => toHex(crypto.getRandomValues(new Uint8Array(8))));

/**
 * The options for a bucket of counters: additions from all devices add up, also those made offline. Reads reject with a
 * `WrongKindError` if a key holds something else, and writes with an `InvalidArgumentError` unless `add` made the
 * value.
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
 * A change for `update` that adds to a counter; a missing one starts at 0. `by` may be negative. Throws an
 * `InvalidArgumentError` unless `by` and the total are safe integers.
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
    throw new InvalidArgumentError(`Adding ${by} makes the counter too large to be exact. ${NOTHING} Use a new key.`);
  });
}

/**
 * The options for a bucket of sets. An item that is included and excluded at the same time stays. Reads reject with a
 * `WrongKindError` if a key holds something else, and writes with an `InvalidArgumentError` unless `including` or
 * `excluding` made the value.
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
 * A change for `update` that puts items into a set; a missing one starts empty. Throws an `InvalidArgumentError` unless
 * each item is text or a finite number.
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
 * A change for `update` that takes items out of a set. Throws an `InvalidArgumentError` unless each item is text or a
 * finite number.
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
      encode: (value) => encodeJson(type.toJson(historyOf(type, value))),
      decode(bytes) {
        const history = type.fromJson(decodeJson(bytes, Infinity));
        if (history === undefined) throw new WrongKindError(type.name);
        return valueOf(type, history);
      },
    },
    reconcile: (siblings) => valueOf(type, siblings.map((value) => historyOf(type, value)).reduce(type.merge)),
    // Last-write-wins from `setBucket` would drop concurrent changes.
    policy: "siblings",
    overwrites: "seen",
    offline: "keep",
    keys: "composed",
  };
}

/** `intent` says what the change does, so that `update` can tell a retry from another change with the same id. */
function changeOf<Value extends object, History>(
  type: Mergeable<Value, History>,
  intent: readonly sets.SetItem[],
  change: (old: History) => History,
) {
  const apply = (value: Value | undefined) =>
    valueOf(type, change(value === undefined ? type.empty : historyOf(type, value)));
  return Object.assign(apply, { [CHANGE_INTENT]: intent });
}

function valueOf<Value extends object, History>(type: Mergeable<Value, History>, history: History): Value {
  const value = type.show(history);
  type.histories.set(value, history);
  return value;
}

function historyOf<Value extends object, History>(type: Mergeable<Value, History>, value: Value): History {
  const history = type.histories.get(value);
  if (history !== undefined && type.shows(value, history)) return history;
  throw new InvalidArgumentError(
    `The value is not a ${type.name} as its bucket returns it, so it could not be merged. ${NOTHING} ` +
      `Give the bucket the options for ${type.name}s, and pass ${type.changes} to \`update\`.`,
  );
}
