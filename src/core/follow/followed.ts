/** Which keys a caller follows, and what it learns of them; see `follower.ts`. */

import type { DvvSet } from "../replica/dvvset.ts";
import type { Key, Millis, NodeId } from "../protocol/identifiers.ts";

/** How long a follower gets news without asking again. */
export const LEASE_MS: Millis = 30_000;
/** The most leases that one message renews, and the most changes that its answer names. */
export const RENEWED_MAX = 1_024;

/** The keys that begin with `prefix`, ascending or with `reverse` descending. */
export interface WantedKeys {
  readonly prefix: string;
  /** Only the key that equals the prefix is wanted. */
  readonly isOneKey: boolean;
  /** Only keys that follow this one in that order. */
  readonly after?: Key | undefined;
  readonly reverse?: boolean | undefined;
  /** Only as far as the first so many keys that are not deleted. */
  readonly limit?: number | undefined;
}

export interface KeyWindow extends WantedKeys {
  /** The last key of the window, once `limit` keys are known. It only ever moves towards the start. */
  readonly until?: Key | undefined;
}

export interface Followed {
  /** Keys that are new or have changed since the last answer, with all that is known of each. */
  readonly records: readonly { readonly key: Key; readonly set: DvvSet }[];
  /**
   * Whether every write that was acknowledged before is among the answers so far, as in a get with R + W > N, and later
   * ones follow by themselves.
   */
  readonly complete: boolean;
  /** It is not complete, but members that can be reached may still change that. */
  readonly waits: boolean;
  /** Some member, perhaps this node, has sent all that it has. */
  readonly answered: boolean;
  /** Members that would be needed for that have an older build, which cannot be followed. */
  readonly older: boolean;
  /** Keys beyond this one are not followed, even if earlier answers had some. Undefined if all wanted keys are. */
  readonly until?: Key | undefined;
  /** The holders that have not answered, of the partitions that make it incomplete. */
  readonly unreached?: readonly NodeId[] | undefined;
  /** It is incomplete because this node, or a member that it needs, follows as much as it can (`followedMax`). */
  readonly limited?: boolean | undefined;
}

/** Whether `key` comes after `bound` in the order of the window. No key is beyond a missing bound. */
export function isBeyond({ reverse }: WantedKeys, key: string, bound: string | undefined): boolean {
  return bound !== undefined && (reverse === true ? key < bound : key > bound);
}

export function contains(window: KeyWindow, key: string): boolean {
  const { prefix, after, until } = window;
  if (window.isOneKey) return key === prefix;
  return (
    key.startsWith(prefix) && (after === undefined || isBeyond(window, key, after)) && !isBeyond(window, key, until)
  );
}

/** A name that is equal for requests that want the same keys. */
export function nameOf({ prefix, isOneKey, after, reverse = false, limit }: WantedKeys): string {
  return JSON.stringify([prefix, isOneKey, after, reverse, limit]);
}
