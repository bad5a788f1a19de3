/** How a bucket makes one value of the versions of a key. */

import type { BucketOptions, Codec, Merge } from "../api.ts";
import { toHex, utf8Encode } from "../base/bytes.ts";
import { UnknownMergeError } from "../base/errors.ts";
import { md5Of } from "../base/md5.ts";
import { CODEC } from "../call-options.ts";
import { type BucketPolicy, mergeNameOf } from "../core/membership/buckets.ts";
import type { Sibling } from "../core/replica/dvvset.ts";
import { FUNCTION, takeArgument } from "../driver/arguments.ts";

export type Version = Pick<Sibling, "at" | "value"> & { readonly operation: string };

/**
 * Makes a merge for `openStore({ merges })` out of a codec and a function that reconciles values. Throws an
 * `InvalidArgumentError` if it is given something else.
 *
 * ```ts
 * const union = mergeOf(json<string[]>(), (lists) => [...new Set(lists.flat())].sort());
 * ```
 */
export function mergeOf<Value>(codec: Codec<Value>, reconcile: (siblings: readonly Value[]) => Value): Merge {
  const nothing = "No merge was made.";
  takeArgument("The first argument of mergeOf", codec, CODEC, nothing);
  takeArgument("The second argument of mergeOf", reconcile, FUNCTION, nothing);
  return (siblings) => codec.encode(reconcile(siblings.map((bytes) => codec.decode(bytes))));
}

/** Half of an operation id that follows from these facts. */
export function halfId(...facts: readonly unknown[]): string {
  return toHex(md5Of(utf8Encode(JSON.stringify(facts)))).slice(16);
}

const COMMON = "c0aa0a1d00000000";

/**
 * The operation id of a write that many tabs make by themselves: a first value, or the delete of an expired one. Equal
 * writes count once, and any other write is shown before them, whatever the clocks say.
 */
export function commonOperation(...facts: readonly unknown[]): string {
  return COMMON + halfId(...facts);
}

function newestOf(versions: readonly Version[]): Version {
  const own = versions.filter(({ operation }) => !operation.startsWith(COMMON));
  return (own.length > 0 ? own : versions).reduce((best, s) =>
    s.at > best.at || (s.at === best.at && s.operation > best.operation) ? s : best,
  );
}

export interface MergeRules {
  /** The policy that `setBucket` has set for this bucket, as far as this node knows. */
  policyOf(name: string): BucketPolicy | undefined;
  mergeNamed(merge: string): Merge | undefined;
}

export class VersionReader<Value> {
  readonly #rules: MergeRules;
  readonly #name: string;
  readonly #options: BucketOptions<Value>;

  constructor(rules: MergeRules, name: string, options: BucketOptions<Value>) {
    this.#rules = rules;
    this.#name = name;
    this.#options = options;
  }

  /** Nothing merges concurrent writes: the newest one is shown, and the others stay beside it. */
  get showsNewest(): boolean {
    return this.#merging("") === undefined;
  }

  read(address: string, versions: readonly Version[]): { values: readonly Value[]; value: Value | undefined } {
    const live = versions.filter(({ value }) => value !== null);
    const values = this.#decoded(live);
    if (versions.length < 2) return { values, value: values[0] };
    const merge = this.#merging(address);
    // The last write decides, also if it was a delete.
    if (merge === undefined) return { values, value: values[live.indexOf(newestOf(versions))] };
    return { values, value: live.length > 1 ? merge(live, values) : values[0] };
  }

  /** Each decoding gets its own bytes: codecs may keep or change them, and reconcilers may change their values. */
  #decoded(live: readonly Version[]): Value[] {
    return live.map(({ value }) => this.#options.codec.decode(new Uint8Array(value!)));
  }

  /** The bucket's own options come first, then what `setBucket` has set. */
  #merging(address: string): ((live: readonly Version[], values: readonly Value[]) => Value) | undefined {
    const { codec, policy, reconcile, conflicts } = this.#options;
    const newest = (live: readonly Version[], values: readonly Value[]) => values[live.indexOf(newestOf(live))]!;
    if (policy === "last-write-wins") return newest;
    if (reconcile !== undefined) return (live) => reconcile(this.#decoded(live));
    const set = policy ?? this.#rules.policyOf(this.#name) ?? "siblings";
    if (set === "last-write-wins") return newest;
    const name = mergeNameOf(set);
    const merge = name === undefined ? undefined : this.#rules.mergeNamed(name);
    if (merge !== undefined) return (live) => codec.decode(merge(live.map(({ value }) => new Uint8Array(value!))));
    // Other stores rely on the named merge. Writing on top of the newest value alone would undo their changes.
    if (conflicts === "newest" && name === undefined) return undefined;
    return (live) => {
      throw new UnknownMergeError(address, live.length, name);
    };
  }
}
