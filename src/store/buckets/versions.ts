/** How a bucket makes one value of the versions of a key. */

import type { BucketOptions, Codec, Merge, ReadSibling } from "../../api.ts";
import { toHex, utf8Encode } from "../../base/bytes.ts";
import { UnknownMergeError } from "../../base/errors.ts";
import { md5Of } from "../../base/md5.ts";
import { CODEC } from "../call-options.ts";
import { type BucketPolicy, mergeNameOf } from "../../core/membership/buckets.ts";
import { FUNCTION, parseArgument } from "../../driver/arguments.ts";
import { expiryOf } from "../expiry.ts";

export type Version = Pick<ReadSibling, "at" | "value" | "expiresAt"> &
  Partial<Pick<ReadSibling, "dots">> & { readonly operation: string };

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
  parseArgument("The first argument of mergeOf", codec, CODEC, nothing);
  parseArgument("The second argument of mergeOf", reconcile, FUNCTION, nothing);
  return (siblings) => codec.encode(reconcile(siblings.map((bytes) => codec.decode(bytes))));
}

/** Half of an operation id that follows from these facts. */
export function halfId(...facts: readonly unknown[]): string {
  return toHex(md5Of(utf8Encode(JSON.stringify(facts)))).slice(16);
}

export const COMMON = "c0aa0a1d00000000";

/**
 * The operation id of a write that many tabs make by themselves: a first value, or the delete of an expired one. Equal
 * writes count once, and any other write is shown before them, whatever the clocks say.
 */
export function commonOperation(...facts: readonly unknown[]): string {
  return COMMON + halfId(...facts);
}

/** Whether this is an expired value, or the tombstone that a reader has put in its place. */
export function isExpiry({ value, expiresAt, operation }: Version): boolean {
  return value === null && (expiresAt !== undefined || operation.startsWith(COMMON));
}

/** Orders versions from the oldest to the newest. The delete of an expired value comes first, then first values. */
export function compareAge(a: Version, b: Version): number {
  const rank = ({ operation, value }: Version) => (!operation.startsWith(COMMON) ? 2 : value === null ? 0 : 1);
  return rank(a) - rank(b) || a.at - b.at || (a.operation < b.operation ? -1 : 1);
}

export function newestOf<One extends Version>(versions: readonly One[]): One {
  return versions.reduce((best, version) => (compareAge(version, best) > 0 ? version : best));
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
    return this.#merging("") === "newest";
  }

  get lastWriteWins(): boolean {
    return this.#merging("") === "last-write-wins";
  }

  /** The versions of which the key's value is made; none if it has no value. */
  shown<One extends Version>(versions: readonly One[]): One[] {
    const live = versions.filter(({ value }) => value !== null);
    if (versions.length < 2 || live.length === 0) return live;
    const merging = this.#merging("");
    if (typeof merging === "function") return live;
    // The last write decides, also if it was a delete.
    const [last, lastValue] = [newestOf(versions), newestOf(live)];
    if (last === lastValue) return [last];
    // Under last-write-wins one coordinator never leaves two versions. If it has, the delete was made under the policy
    // "siblings", where it spared this value.
    const spared = last.dots?.some(({ actor }) => lastValue.dots?.some((dot) => dot.actor === actor));
    return merging === "last-write-wins" && spared === true ? [lastValue] : [];
  }

  read(
    address: string,
    versions: readonly Version[],
  ): { values: readonly Value[]; value: Value | undefined; expiresAt?: number } {
    const live = versions.filter(({ value }) => value !== null);
    const values = this.#decoded(live);
    const shown = this.shown(versions);
    const merge = shown.length > 1 ? this.#merging(address) : undefined;
    const value = typeof merge === "function" ? merge(shown) : values[live.indexOf(shown[0]!)];
    return { values, value, ...expiryOf(shown) };
  }

  /** Each decoding gets its own bytes: codecs may keep or change them, and reconcilers may change their values. */
  #decoded(live: readonly Version[]): Value[] {
    return live.map(({ value }) => this.#options.codec.decode(new Uint8Array(value!)));
  }

  /** The bucket's own options come first, then what `setBucket` has set. */
  #merging(address: string): ((live: readonly Version[]) => Value) | "newest" | "last-write-wins" {
    const { codec, policy, reconcile, conflicts } = this.#options;
    if (policy === "last-write-wins") return policy;
    if (reconcile !== undefined) return (live) => reconcile(this.#decoded(live));
    const set = policy ?? this.#rules.policyOf(this.#name) ?? "siblings";
    if (set === "last-write-wins") return set;
    const name = mergeNameOf(set);
    const merge = name === undefined ? undefined : this.#rules.mergeNamed(name);
    if (merge !== undefined) return (live) => codec.decode(merge(live.map(({ value }) => new Uint8Array(value!))));
    // Other stores rely on the named merge. Writing on top of the newest value alone would undo their changes.
    if (conflicts === "newest" && name === undefined) return "newest";
    return (live) => {
      throw new UnknownMergeError(address, live.length, name);
    };
  }
}
