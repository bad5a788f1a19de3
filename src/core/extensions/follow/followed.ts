/** The types that describe which keys a caller follows and the updates it receives; see `follower.ts`. */

import type { DvvSet } from "../../dynamo/replica/dvvset.ts";
import { KEY_BYTES_MAX, type Key, type Millis, type NodeId } from "../../dynamo/protocol/identifiers.ts";
import type { KeyRange } from "../../dynamo/ring/key-range.ts";

/** How long a follower keeps receiving updates without renewing its lease. */
export const LEASE_MS: Millis = 30_000;
/** The maximum number of leases in a renewal, and of changes in its reply. */
export const RENEWED_MAX = 1_024;
/** A prefix followed by this string sorts after every key with that prefix. */
const BEYOND_ALL = "\uffff".repeat(KEY_BYTES_MAX / 2);

export interface KeyedRecord {
  readonly key: Key;
  readonly set: DvvSet;
}

/** The keys that start with `prefix`, in ascending order, or descending if `reverse` is set. */
export interface WantedKeys {
  readonly prefix: string;
  /** If true, only the key that equals the prefix. */
  readonly isOneKey: boolean;
  /** Only keys that come after this one in the chosen order. */
  readonly after?: Key | undefined;
  readonly reverse?: boolean | undefined;
  /** Only up to this many keys, not counting deleted ones. */
  readonly limit?: number | undefined;
  /**
   * A complete listing may leave out deleted keys. Later deletes are still reported. A light client drops what a
   * listing lacks, whereas a member still reports the tombstones of the keys whose values it knows (`omissions.ts`).
   */
  readonly omitsDeleted?: boolean | undefined;
}

export interface KeyWindow extends WantedKeys {
  /** The last key of the window, once `limit` keys are known. It only ever moves towards the start. */
  readonly until?: Key | undefined;
}

export interface Followed {
  /** Keys that are new or have changed since the last update, each with its full known state. */
  readonly records: readonly KeyedRecord[];
  /**
   * True if the updates so far include every previously acknowledged write, as a get with R + W > N would, and later
   * writes will be pushed automatically.
   */
  readonly complete: boolean;
  /** True if the result is incomplete but reachable members may still complete it. */
  readonly waits: boolean;
  /** True if at least one member, possibly this node, has sent everything it has. */
  readonly answered: boolean;
  /** True on a member if only the tabs of its own device have sent everything that they have. */
  readonly lacksOtherDevice?: boolean | undefined;
  /** Keys beyond this one are not followed, even if earlier updates had some. Undefined if there is no such bound. */
  readonly until?: Key | undefined;
  /** The holders that have not replied, for the partitions that make the result incomplete. */
  readonly unreached?: readonly NodeId[] | undefined;
  /** True if the result is incomplete because this node, or a member it needs, has reached `followedMax`. */
  readonly limited?: boolean | undefined;
  /**
   * The number of times that the keys have been listed. Each listing yields every record again, and supersedes the
   * earlier ones once it is complete, because a restored server has lost records, and a forgotten delete leaves none.
   * Undefined on a member whose cluster has forgotten nothing.
   */
  readonly listing?: number | undefined;
  /** True on a member once its listings have begun to leave out deleted keys. */
  readonly isOmitting?: boolean | undefined;
  /** While the result is incomplete, this changes every few seconds as long as pages are arriving, however slowly. */
  readonly progressAt?: Millis | undefined;
  /** For a window that is served from the disk: true if the follower holds none of its records. */
  readonly isUnloaded?: boolean | undefined;
}

/**
 * How many tombstones a window takes before it asks for the rest to be left out (`omissions.ts`). A few are cheaper
 * than the checks that omitting needs, but a short list should not take many more than it shows keys.
 */
export function tombstonesMax({ limit = Infinity }: Pick<WantedKeys, "limit">): number {
  return Math.max(16, Math.min(limit, 128));
}

/** Whether `key` comes after `bound` in the window's order. Always false if `bound` is undefined. */
export function isBeyond({ reverse }: WantedKeys, key: string, bound: string | undefined): boolean {
  return bound !== undefined && (reverse === true ? key < bound : key > bound);
}

/** Sorts the keys in place, in the window's order. */
export function sortIn({ reverse }: WantedKeys, keys: Key[]): Key[] {
  return reverse === true ? keys.sort().reverse() : keys.sort();
}

export function contains(window: KeyWindow, key: string): boolean {
  const { prefix, after, until } = window;
  if (window.isOneKey) return key === prefix;
  return (
    key.startsWith(prefix) && (after === undefined || isBeyond(window, key, after)) && !isBeyond(window, key, until)
  );
}

/** The key range of the page after the key `last`, or of the first page if `last` is empty. */
export function rangeOf(
  { prefix, after, until, reverse = false, limit }: KeyWindow,
  last: string,
  keysMax: number,
): KeyRange {
  const start = last || after;
  // No key lies between a key and the same key followed by U+0000.
  const lowest = (reverse ? until : start && `${start}\0`) ?? "";
  const end = prefix + BEYOND_ALL;
  const highest = (reverse ? start : until && `${until}\0`) ?? end;
  // A window with a small limit needs a second page only if it ran into deleted keys, and there may be many of those,
  // so later pages are full size.
  const countMax = Math.min(keysMax, last === "" ? (limit ?? Infinity) : Infinity);
  return { from: lowest > prefix ? lowest : prefix, before: highest < end ? highest : end, reverse, countMax };
}

/** A canonical name, equal for requests that select the same keys. */
export function nameOf({ prefix, isOneKey, after, reverse = false, limit }: WantedKeys): string {
  return JSON.stringify([prefix, isOneKey, after, reverse, limit]);
}
