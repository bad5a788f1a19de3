/** The types that a bucket's calls share with `drafts.ts`. */

import type { PutOptions } from "../api.ts";
import type { Key, Millis } from "../core/protocol/identifiers.ts";
import type { Clock, DvvSet } from "../core/replica/dvvset.ts";
import type { Conditions, Row } from "./outbox-row.ts";

/** What a write is computed from. */
export interface Base {
  readonly set: DvvSet;
  /**
   * - "known": the record comes from nodes, the cache or an earlier write, or the key is known not to exist.
   * - "unknown": the device has nothing, which does not mean that the key is new.
   * - "guessed": the record consists of earlier guesses (`guesses.ts`).
   */
  readonly standing: "known" | "unknown" | "guessed";
}

export interface PlanOptions extends PutOptions {
  /** The time when the value expires, in place of `expiresMs`. */
  readonly deadline?: Millis | undefined;
  readonly conditions?: Conditions | undefined;
}

/**
 * Plans a call's write on this base. `pending` covers the writes of this tab's earlier calls that are still in flight.
 * Returns undefined, or throws, if the call would not write. The value is null for a delete.
 */
export interface Planner {
  (base: Base, pending: Clock): { readonly value: Uint8Array | null; readonly options: PlanOptions } | undefined;
  /** The call removes or replaces items or fields that the page has shown; see `Device.baseOf`. */
  readonly replacesShown?: boolean | undefined;
}

/** The state of one call. */
export interface Draft {
  readonly key: Key;
  readonly planner: Planner | undefined;
  readonly at: Millis;
  /** "planned" until the call commits a write, and "rejected" if a coordinator has turned that write down. */
  state: "planned" | "committed" | "rejected";
  /** True once a quorum has answered a read of the key that an earlier call started after this call was made. */
  isRead?: boolean;
  /** The versions that the write in `row` was computed from. */
  basis?: Clock;
  /** Set if the call has no entry for its write. It is counted in `unspread` until it has one, or ends. */
  uncount?: () => void;
  /** Undefined if the call has planned no write, or the outbox has no room for it. */
  row: Row | undefined;
}
