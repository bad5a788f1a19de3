/** What a caller learns of the keys that it follows; see `follower.ts`. */

import type { DvvSet } from "../replica/dvvset.ts";
import type { Key, Millis } from "../protocol/identifiers.ts";

/** How long a follower gets news without asking again. */
export const LEASE_MS: Millis = 30_000;

/** The keys that begin with `prefix`. */
export interface WantedKeys {
  readonly prefix: string;
  /** Only the key that equals the prefix is needed, so no member reads its whole disk. Others may come too. */
  readonly isOneKey: boolean;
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
}
