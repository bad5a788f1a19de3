/** Resolves the versions of a key into the single value that a bucket returns. */

import type { Codec, Merge, Siblings } from "../../api.ts";
import { bytesEqual, toHex } from "../../../base/bytes.ts";
import { UnknownMergeError } from "../../../base/errors.ts";
import { md5Of } from "../../../base/md5.ts";
import { CODEC_CONFLICTS, type Conflict, type FieldConflicts } from "../change-traits.ts";
import { CODEC, type ChosenOptions } from "../call-options.ts";
import { type BucketPolicy, mergeNameOf } from "../../../core/dynamo/membership/buckets.ts";
import { FUNCTION, parseArgument } from "../../../host/driver/arguments.ts";
import {
  FIRST_GUESS,
  type Version,
  compareAge,
  guessedAt,
  halfId,
  isCollision,
  isCommon,
  newestOf,
} from "../../values/version-order.ts";
import { parseValue } from "../../../host/driver/request.ts";
import type { Merger } from "../../offline/merged-rows.ts";
import { expiryOf } from "../../values/expiry.ts";
import { readsJson } from "../json.ts";
import type { BucketSeal } from "./bucket-seal.ts";
import { decoding } from "./decoding.ts";
import { type Step, mergeSteps } from "./three-way-merge.ts";

/**
 * Creates a merge function for `openStore({ merges })` from a codec and a function that reconciles values. Throws an
 * `InvalidArgumentError` if either argument has the wrong type.
 *
 * ```ts
 * const union = mergeOf(json<string[]>(), (lists) => [...new Set(lists.flat())].sort());
 * ```
 */
export function mergeOf<Value>(codec: Codec<Value>, reconcile: (siblings: Siblings<Value>) => Value): Merge {
  const nothing = "No merge function was created.";
  parseArgument("The first argument of mergeOf", codec, CODEC, nothing);
  parseArgument("The second argument of mergeOf", reconcile, FUNCTION, nothing);
  return (siblings) =>
    codec.encode(
      reconcile(
        withAuthors(
          siblings.map((bytes) => codec.decode(bytes)),
          siblings.authors,
        ),
      ),
    );
}

export function hasGuestValue(versions: readonly Version[]): boolean {
  return versions.some(({ author, value }) => author !== undefined && value !== null);
}

/**
 * Whether a delete is concurrent with one of the values. An expired value is not a delete. A guess does not count as a
 * value, because its writer assumed that the key had none.
 */
export function hasRivalDelete(versions: readonly (Version & { readonly expiresAt?: number })[]): boolean {
  const isRival = (deleted: Version) =>
    versions.some((one) => one.value !== null && guessedAt(one) <= guessedAt(deleted));
  return versions.length > 1 && versions.some((one) => one.value === null && !one.expiresAt && isRival(one));
}

/** Omits tombstones. Replicas cannot merge a guess, or a guest's initial value, with an equal one, so readers do. */
function distinctValues<One extends Version>(versions: readonly One[]): One[] {
  const live = versions.filter(({ value }) => value !== null);
  if (live.length < 2) return live;
  const initial = live.filter(isCommon);
  const repeats = (one: One, newer: One) =>
    one.author !== newer.author && compareAge(one, newer) < 0 && bytesEqual(one.value!, newer.value!);
  const isRepeatedGuess = (one: One) =>
    live.some((other) => guessedAt(one) > guessedAt(other) && bytesEqual(one.value!, other.value!));
  return live.filter(
    (one) =>
      isCollision(one) || (!isRepeatedGuess(one) && !(isCommon(one) && initial.some((other) => repeats(one, other)))),
  );
}

/** Whether this is the value of a `create` of a new key, whose id `creation.ts` derives from the key and the value. */
function isInitial(address: string, version: Version): boolean {
  return isCommon(version) && version.operation.includes(halfId(address, toHex(md5Of(version.value!))).slice(0, 8));
}

/** An initial value is meant to give way to a real write. */
function givesWay(address: string, version: Version, versions: readonly Version[]): boolean {
  return !isCommon(newestOf(versions)) && isInitial(address, version);
}

/** The property is not enumerable, and not a second argument, which an existing merge function might misread. */
function withAuthors<Value>(values: Value[], authors: Siblings<Value>["authors"]): Siblings<Value> {
  return Object.defineProperty(values, "authors", { value: authors });
}

export interface MergeRules {
  /** The policy that `setBucket` has set for this bucket, as far as this node knows. */
  policyOf(name: string): BucketPolicy | undefined;
  mergeNamed(merge: string): Merge | undefined;
}

export class VersionReader<Value> implements Merger {
  readonly #rules: MergeRules;
  readonly name: string;
  readonly #options: ChosenOptions<Value>;
  readonly seal: BucketSeal | undefined;
  /** Whether a bucket without options would read the same values. */
  readonly isPlain: boolean;
  readonly fieldConflicts: FieldConflicts | undefined;

  constructor(rules: MergeRules, name: string, options: ChosenOptions<Value>, seal?: BucketSeal, isPlain = false) {
    this.seal = seal;
    this.#rules = rules;
    this.name = name;
    this.isPlain = isPlain;
    this.fieldConflicts = (options.codec as { readonly [CODEC_CONFLICTS]?: FieldConflicts })[CODEC_CONFLICTS];
    this.#options = options;
  }

  /** True if nothing merges concurrent writes: the newest is returned, and the others remain as siblings. */
  get showsNewest(): boolean {
    return this.#merging("") === "newest";
  }

  /** Whether an update can be merged into a newer value without its function. */
  get mergesUpdates(): boolean {
    return this.#options.storesJson && this.showsNewest;
  }

  get lastWriteWins(): boolean {
    return this.#merging("") === "last-write-wins";
  }

  /** The versions that make up the key's value; empty if the key has no value. */
  shown<One extends Version>(versions: readonly One[]): One[] {
    const live = distinctValues(versions);
    if (versions.length < 2 || live.length === 0) return live;
    const merging = this.#merging("");
    if (typeof merging === "function") return live;
    // The last write wins, even if it was a delete.
    const last = newestOf(versions);
    const lastValue = newestOf(live);
    if (last === lastValue) return [last];
    // The key had been deleted when this default was stored, so the guess was right.
    const guessed = guessedAt(lastValue);
    const storedBy = guessed === FIRST_GUESS ? lastValue.at : Math.min(lastValue.at, (guessed + 1) * 1_000);
    if (guessed > guessedAt(last) && last.at < storedBy) return [lastValue];
    // Under last-write-wins, a single coordinator never leaves two versions. If it did, the delete was made under the
    // "siblings" policy and did not cover this value.
    const spared = last.dots?.some(({ actor }) => lastValue.dots?.some((dot) => dot.actor === actor));
    return merging === "last-write-wins" && spared === true ? [lastValue] : [];
  }

  /** The values that the shown one hides. A write that replaced them would destroy something. */
  hidden<One extends Version>(versions: readonly One[]): One[] {
    if (versions.length < 2 || !this.showsNewest) return [];
    const [shown] = this.shown(versions);
    const repeatsShown = (one: One) => shown && bytesEqual(shown.value!, one.value!) && !isCollision(one);
    return versions.filter((one) => one !== shown && one.value !== null && !repeatsShown(one));
  }

  /** The hidden values that a put or delete leaves in place until its page has got them. */
  conflicting<One extends Version>(address: string, versions: readonly One[]): One[] {
    return this.hidden(versions).filter((one) => !givesWay(address, one, versions));
  }

  read(
    address: string,
    versions: readonly Version[],
  ): { values: readonly Value[]; value: Value | undefined; expiresAt?: number; author?: string } {
    const live = distinctValues(versions);
    const values = this.#decoded(address, live);
    const shown = this.shown(versions);
    const merge = shown.length > 1 ? this.#merging(address) : undefined;
    const value = typeof merge === "function" ? merge(shown) : values[live.indexOf(shown[0]!)];
    // No single writer has written a value that is merged from the versions of several.
    const author = shown.every((one) => one.author === shown[0]!.author) ? shown[0]?.author : undefined;
    return { values, value, ...expiryOf(shown), ...(author !== undefined && { author }) };
  }

  /** The distinct values that the shown one hides, newest first. Throws if the shown value cannot be read. */
  conflictIn(
    address: string,
    versions: readonly Version[],
    isOwn: (version: Version) => boolean,
  ): Conflict & { readonly unreadable?: readonly Version[] } {
    const live = versions.filter(({ value }) => value !== null).sort((a, b) => compareAge(b, a));
    if (this.fieldConflicts)
      return this.fieldConflicts.of(address, this.unsealed(address, live), live.map(isOwn), this.#rules);
    const shown = this.shown(versions);
    const distinct = this.unsealed(address, shown);
    const [hidden, losers, unreadable]: [Value[], Version[], Version[]] = [[], [], []];
    for (const version of live)
      try {
        if (givesWay(address, version, versions)) continue;
        const bytes = this.unsealed(address, [version])[0]!;
        const twin = distinct.findIndex((other) => bytesEqual(other, bytes));
        const isShown = twin === 0 && shown.length > 0;
        if (isShown && (version === shown[0] || !isCollision(version))) continue;
        if (twin < 0 || isShown) hidden.push(this.#decode(address, bytes.slice()));
        distinct.push(bytes);
        losers.push(version);
      } catch {
        unreadable.push(version);
      }
    const [value] = this.#decoded(address, shown);
    return { value, hidden, ids: losers.map(({ operation }) => operation), own: losers.some(isOwn), unreadable };
  }

  /** See `Merger.merged`. A result that the schema rejects, or that is too large, counts as a collision. */
  merged(...[address, steps, theirs]: Parameters<Merger["merged"]>): ReturnType<Merger["merged"]> {
    const { codec } = this.#options;
    const jsonOf = (value: Uint8Array | null): unknown =>
      value === null ? undefined : codec.decode(this.#upgraded(address, [{ value, at: 0, operation: "" }])[0]!);
    let value: Uint8Array | undefined;
    const accept = (json: unknown): boolean => {
      try {
        const bytes = parseValue(codec.encode(json as Value));
        this.#decode(address, bytes.slice());
        value = this.seal ? parseValue(this.seal.cipher!.seal(address, bytes)) : bytes;
        return true;
      } catch {
        return false;
      }
    };
    try {
      if (!this.mergesUpdates) return undefined;
      // A value that this page cannot read may be from a newer release of the application, and must stay as it is.
      if (theirs !== null) this.#decoded(address, [{ value: theirs, at: 0, operation: "" }]);
      const all = steps.map(([base, result]): Step => [jsonOf(base), jsonOf(result)]);
      const count = mergeSteps(all, jsonOf(theirs), accept);
      return value && { value, isWhole: count === steps.length };
    } catch {
      return undefined;
    }
  }

  /** Returns copies of the values, because codecs may keep or modify the bytes. May throw a `SealError`. */
  unsealed(address: string, versions: readonly Version[]): Uint8Array[] {
    const live = versions.filter(({ value }) => value !== null);
    return live.map(({ value }) => this.seal?.cipher!.open(address, value!) ?? new Uint8Array(value!));
  }

  /** Decodes anew for each use, because reconcilers may modify the values. */
  #decoded(address: string, live: readonly Version[]): Value[] {
    // The JSON codec neither keeps nor modifies the bytes, and copying them costs as much as parsing them.
    const isDirect = this.seal === undefined && readsJson(this.#options.codec);
    const all = isDirect
      ? live.map(({ value }) => value).filter((value) => value !== null)
      : this.unsealed(address, live);
    return all.map((bytes) => this.#decode(address, bytes));
  }

  /** Each sibling is upgraded and validated by itself, so that a reconciler sees only values of the current shape. */
  #decode(address: string, bytes: Uint8Array): Value {
    const { codec, validator } = this.#options;
    const value = decoding(address, () => codec.decode(bytes));
    return validator ? (validator.read(address, value, address) as Value) : value;
  }

  /** The bytes of each sibling in the current shape, for a named merge. */
  #upgraded(address: string, live: readonly Version[]): Uint8Array[] {
    const { codec, validator } = this.#options;
    return this.unsealed(address, live).map((bytes) => {
      if (validator?.conversionOf === undefined) return bytes;
      const stored = decoding(address, () => codec.decode(bytes.slice()));
      const upgrade = validator.conversionOf(stored);
      return upgrade === undefined ? bytes : codec.encode(upgrade(stored) as Value).slice();
    });
  }

  /** The bucket's own options take precedence over the policy from `setBucket`. */
  #merging(address: string): ((live: readonly Version[]) => Value) | "newest" | "last-write-wins" {
    const { policy, reconcile, conflicts } = this.#options;
    if (policy === "last-write-wins") return policy;
    const authorsOf = (live: readonly Version[]) => live.map(({ author }) => author);
    if (reconcile !== undefined)
      return (live) => {
        const merged = reconcile(withAuthors(this.#decoded(address, live), authorsOf(live)));
        this.#options.validator?.onMerged?.(address, merged);
        return merged;
      };
    const set = policy ?? this.#rules.policyOf(this.name) ?? "siblings";
    if (set === "last-write-wins") return set;
    const name = mergeNameOf(set);
    const merge = name === undefined ? undefined : this.#rules.mergeNamed(name);
    if (merge !== undefined)
      return (live) => {
        const siblings = withAuthors(this.#upgraded(address, live), authorsOf(live));
        const merged = decoding(address, () => merge(siblings));
        return this.#decode(address, merged);
      };
    // Other stores rely on the named merge. Writing on top of the newest value alone would undo their changes.
    if (conflicts === "newest" && name === undefined) return "newest";
    return (live) => {
      throw new UnknownMergeError(address, live.length, name);
    };
  }
}
