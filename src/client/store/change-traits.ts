/**
 * What a mergeable type can tell `update` about its changes, which may run more than once: first on what the device
 * knows, and again if the nodes have something else. The symbols are registered, because the store and the type may
 * come from different bundles.
 */

import type { Era } from "../../reconcile/actor-ages.ts";
import type { OwnSteps } from "../../reconcile/redating.ts";
import type { CHANGE_INTENT } from "./extension-host.ts";

/** True on a change function whose result merges correctly with any value, so that it is never a guess. */
export const CHANGE_IS_BLIND = Symbol.for("tabring.change-is-blind");

/** True on a change function that removes only what it sees, and so has no effect if it stays a guess. */
export const CHANGE_REMOVES = Symbol.for("tabring.change-removes");

/** True on a change function that removes or replaces parts of what the page has shown; see `Device.baseOf`. */
export const CHANGE_REPLACES_SHOWN = Symbol.for("tabring.change-replaces-shown");

/** The variant of a change function to run on an unknown key. Its result must rank below the real value in a merge. */
export const CHANGE_AS_GUESS = Symbol.for("tabring.change-as-guess");

/** `CalledChange.onCalled` of the application's function that a change function wraps. */
export const CHANGE_ON_CALLED = Symbol.for("tabring.change-on-called");

export type Change<Value> = ((value: Value | undefined) => Value) & {
  readonly [CHANGE_INTENT]?: unknown;
  readonly [CHANGE_ON_CALLED]?: (() => void) | undefined;
  readonly [CHANGE_IS_BLIND]?: boolean;
  readonly [CHANGE_REMOVES]?: boolean;
  readonly [CHANGE_REPLACES_SHOWN]?: boolean;
  readonly [CHANGE_AS_GUESS]?: (value: Value | undefined) => Value;
};

/**
 * An option of `delete`: a function that is told what the delete's read has found, before anything is sent. It may
 * abort the call's signal. Keyv's `delete` has to say whether the key existed, and must not read before it saves.
 */
export const DELETE_FINDS = Symbol.for("tabring.delete-finds");

/**
 * An option of `put` and `delete`: a function that picks the key's values that the write must leave in place, although
 * the page has got them. A form field shows only one of a key's values, and its user has seen no other.
 */
export const SPARES = Symbol.for("tabring.spares");

/** An option of `put`, `update` and `delete`: an `OnPlanned`, which tells an undo history what they replace. */
export const ON_PLANNED = Symbol.for("tabring.on-planned");

/**
 * Called each time that a write is computed, with functions that decode the key's value before and after it. They
 * return undefined for no value, and throw for one that cannot be read.
 */
export type OnPlanned<Value> = (before: () => Value | undefined, after: () => Value | undefined) => void;

export const onPlannedIn = <Value>(options: unknown): OnPlanned<Value> | undefined =>
  (options as { readonly [ON_PLANNED]?: OnPlanned<Value> } | null | undefined)?.[ON_PLANNED];

/** The property in which a codec offers a `Runs` for each call, given an object that identifies the store. */
export const CODEC_RUNS = Symbol.for("tabring.codec-runs");

/** The property in which a codec offers `FieldConflicts`. */
export const CODEC_CONFLICTS = Symbol.for("tabring.codec-conflicts");

/** The part of a `ConflictEvent` that depends on the type of the values. `ids` names the hidden writes. */
export interface Conflict {
  readonly value: unknown;
  readonly hidden: readonly unknown[];
  readonly ids: readonly string[];
  readonly own: boolean;
}

/** For a type that merges siblings, but keeps concurrent writes of one field within the value. */
export interface FieldConflicts {
  /** A quick test of a decoded value. */
  has(value: unknown): boolean;
  /** `isOwn` says for each sibling whether this device has written it. `store` is as for CODEC_RUNS. */
  of(address: string, siblings: readonly Uint8Array[], isOwn: readonly boolean[], store: object): Conflict;
}

/** Runs one call's change, in such a way that each run supersedes the earlier ones. */
export interface Runs {
  /** `loan` is the lent dot under which the result will be written. Without an `era`, new actors have no birth. */
  <Result>(run: () => Result, loan?: { readonly actor: string; readonly counter: number }, era?: Era): Result;
  /** The steps that the last run has made under actors with a birth. */
  readonly steps?: () => readonly OwnSteps[];
  /** Whether the last run would have dropped old actors if its value had come from a keeping server. */
  readonly wantsRead?: () => boolean;
  /** If the last run has added a writer to the value, how many it had before. Otherwise 0. */
  readonly joined?: () => number;
}
