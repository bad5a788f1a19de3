/**
 * Buckets. The part of a key before its first `/` names its bucket, which has request defaults and a conflict policy.
 * (In section 6 of the paper, business-logic reconciliation, timestamp-based reconciliation and the high-performance
 * read engine correspond to three such buckets.)
 *
 * Bucket entries are part of the gossiped view. Conflicts are resolved by version, then by the id of the node that set
 * the entry, then by content, so gossip converges in any order. N is the same for all buckets, because preference
 * lists, holders and Merkle trees are built for one N.
 *
 * Limits: BUCKETS_MAX entries. If two merged clusters have more, the first ones by name are kept.
 */

import { LoneSurrogateError, utf8Encode, utf8Length } from "../../../base/bytes.ts";
import { crc32 } from "../../../base/crc32.ts";
import type { Key, NodeId } from "../protocol/identifiers.ts";
import { composed } from "../../../base/spellings.ts";

export const BUCKETS_MAX = 256;
export const BUCKET_NAME_CHARACTERS_MAX = 64;
/** How many times a bucket's entry can be set. */
export const BUCKET_VERSION_MAX = 2 ** 32;

/**
 * siblings: all concurrent versions are kept and returned, and the reader reconciles them. last-write-wins:
 * the version with the later wall-clock time is kept, the other one is lost. merge:NAME: stored as siblings;
 * stores that have a merge function of this name return them as one value.
 */
export type BucketPolicy = "siblings" | "last-write-wins" | `merge:${string}`;

/** An undefined r or w uses the cluster's default. An undefined pr, pw or dw imposes no requirement. */
export interface BucketProperties {
  readonly r: number | undefined;
  readonly w: number | undefined;
  /** How many replies to a get must come from owners that hold the partition. */
  readonly pr: number | undefined;
  /** How many acknowledgements of a put must come from owners that hold the partition. */
  readonly pw: number | undefined;
  /** How many acknowledgements of a put must be for strict commits. */
  readonly dw: number | undefined;
  /** If true, all replicas but one acknowledge from memory, unless the put requires strict commits (`dw`). */
  readonly buffered?: boolean | undefined;
  readonly policy: BucketPolicy;
}

export interface BucketEntry {
  readonly name: string;
  /** From 1 to BUCKET_VERSION_MAX. */
  readonly version: number;
  readonly setBy: NodeId;
  readonly properties: BucketProperties;
}

/** The name of the key's bucket; undefined when the key has none. */
export function bucketNameOf(key: Key): string | undefined {
  const slash = key.indexOf("/");
  return slash > 0 ? key.slice(0, slash) : undefined;
}

/** Validates a bucket's settings, which may be of any type. Returns an error message, or undefined if valid. */
export function validateBucket(name: string, properties: BucketProperties, n: number): string | undefined {
  const { r, w, pr, pw, dw, buffered, policy } = properties;
  return (
    validateName(name) ??
    validateQuorum("r", r, 1, n) ??
    validateQuorum("w", w, 1, n) ??
    validateQuorum("pr", pr, 0, n) ??
    validateQuorum("pw", pw, 0, n) ??
    validateQuorum("dw", dw, 0, n) ??
    (buffered === undefined || typeof buffered === "boolean"
      ? undefined
      : `its buffered is ${JSON.stringify(buffered)}, but must be true or false`) ??
    (isBucketPolicy(policy)
      ? undefined
      : `its policy is ${JSON.stringify(policy)}, but must be "siblings", ` +
        `"last-write-wins" or "merge:" and a name of 1 to 32 characters of a-z, 0-9 and "-"`)
  );
}

function validateName(name: unknown): string | undefined {
  if (typeof name !== "string") return `its name is a ${typeof name}, but must be a string`;
  if (name.length < 1 || name.length > BUCKET_NAME_CHARACTERS_MAX)
    return `its name has ${name.length} characters, but must have 1 to ${BUCKET_NAME_CHARACTERS_MAX}`;
  if (name.includes("/"))
    return `its name ${JSON.stringify(name)} has a "/" in it: a key's bucket ends at the first one`;
  try {
    utf8Length(name);
  } catch (error) {
    if (!(error instanceof LoneSurrogateError)) throw error;
    return "its name has half a surrogate pair, which UTF-8 cannot encode";
  }
  return undefined;
}

function validateQuorum(what: string, given: unknown, least: number, n: number): string | undefined {
  if (given === undefined) return undefined;
  if (typeof given === "number" && Number.isInteger(given) && given >= least && given <= n) return undefined;
  return `its ${what} is ${JSON.stringify(given)}, but must be a whole number from ${least} to n = ${n}`;
}

export function isBucketPolicy(policy: unknown): policy is BucketPolicy {
  return (
    policy === "siblings" ||
    policy === "last-write-wins" ||
    (typeof policy === "string" && /^merge:[a-z0-9-]{1,32}$/.test(policy))
  );
}

/** The name of the policy's merge function; undefined if the policy has none. */
export function mergeNameOf(policy: BucketPolicy): string | undefined {
  return policy.startsWith("merge:") ? policy.slice("merge:".length) : undefined;
}

/** Whether the cluster keeps records of its own under this name, such as the users' scopes. */
export function isReservedName(name: string): boolean {
  return name.startsWith("$tabring-");
}

/** Finds the bucket's entry in an array that is sorted by name. */
export function bucketNamed(buckets: readonly BucketEntry[], name: string): BucketEntry | undefined {
  let low = 0;
  let high = buckets.length - 1;
  while (low <= high) {
    const middle = (low + high) >> 1;
    const entry = buckets[middle]!;
    if (entry.name === name) return entry;
    if (entry.name < name) low = middle + 1;
    else high = middle - 1;
  }
  return undefined;
}

/** The entry of the key's bucket. */
export function bucketOf(buckets: readonly BucketEntry[], key: Key): BucketEntry | undefined {
  if (buckets.length === 0) return undefined;
  const name = bucketNameOf(key);
  return name === undefined ? undefined : bucketSpelled(buckets, name);
}

/** Like `bucketNamed`, but also finds the entry under another Unicode spelling of the name. */
export function bucketSpelled(buckets: readonly BucketEntry[], name: string): BucketEntry | undefined {
  const exact = bucketNamed(buckets, name);
  if (exact !== undefined || /^[ -~]*$/.test(name)) return exact;
  return buckets.find((entry) => composed(entry.name) === composed(name));
}

/** Merges the newer entries of `news` into an array sorted by name. Returns the same array if none is newer. */
export function mergeBuckets(buckets: readonly BucketEntry[], news: readonly BucketEntry[]): readonly BucketEntry[] {
  const merged = new Map(buckets.map((entry) => [entry.name, entry]));
  for (const entry of news) {
    const known = merged.get(entry.name);
    if (known === undefined || wins(entry, known)) merged.set(entry.name, entry);
  }
  const kept = [...merged.values()].sort((a, b) => (a.name < b.name ? -1 : 1)).slice(0, BUCKETS_MAX);
  return kept.length === buckets.length && kept.every((entry, i) => entry === buckets[i]) ? buckets : kept;
}

function wins(a: BucketEntry, b: BucketEntry): boolean {
  if (a.version !== b.version) return a.version > b.version;
  if (a.setBy !== b.setBy) return a.setBy > b.setBy;
  // A node that crashed before its entry was durable may set another one under the same version.
  return contentOf(a.properties) > contentOf(b.properties);
}

export function sameProperties(a: BucketProperties, b: BucketProperties): boolean {
  return contentOf(a) === contentOf(b);
}

function contentOf({ r, w, pr, pw, dw, policy, buffered }: BucketProperties): string {
  return JSON.stringify([r, w, pr, pw, dw, policy, buffered === true]);
}

const digests = new WeakMap<readonly BucketEntry[], number>();

/** A 32-bit digest of all entries; 0 when there are none. */
export function bucketsDigest(buckets: readonly BucketEntry[]): number {
  let digest = digests.get(buckets);
  if (digest === undefined) {
    const lines = buckets.map(
      ({ name, version, setBy, properties }) => `${JSON.stringify(name)} ${version} ${setBy} ${contentOf(properties)}`,
    );
    digest = crc32(utf8Encode(lines.join("\n")));
    digests.set(buckets, digest);
  }
  return digest;
}
