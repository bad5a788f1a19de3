/** What a window of keys (`followed-keys.ts`) has for one key. */

import type { Key } from "../../../core/dynamo/protocol/identifiers.ts";
import type { Clock, DvvSet } from "../../../core/dynamo/replica/dvvset.ts";
import type { Version } from "../../values/version-order.ts";

/** The versions of a key, including tombstones. The object keeps its identity until the versions change. */
export interface Shown {
  readonly address: Key;
  readonly versions: readonly Version[];
  /** Does not cover this store's writes in flight. Empty while an optimistic write hides the members' versions. */
  readonly clock: Clock;
  /** The device's cache or outbox has contributed data that the members have not reported. */
  readonly isLocal?: boolean;
  /** The record without the outbox's entries. */
  readonly stored?: DvvSet;
}
