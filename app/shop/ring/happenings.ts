/** The events that the shop's ring shows one at a time. Nodes are referred to by their ids. */

import type { Clock } from "../../../src/core/dynamo/replica/dvvset.ts";

/** The nodes that replied to one of this tab's requests, in order. */
export interface Replies {
  /** Undefined if no node is known to have coordinated the request. */
  readonly coordinator: string | undefined;
  readonly answered: readonly string[];
  readonly needed: number;
  /** With "short", the quorum was missed, and the store has settled for fewer nodes. */
  readonly outcome: "met" | "short" | "refused";
}

export type OwnRequest =
  | (Replies & { readonly kind: "write"; readonly operation: string })
  | (Replies & { readonly kind: "read"; readonly clock: Clock; readonly silent: readonly string[] });

export type Happening =
  | OwnRequest
  | { readonly kind: "other-write"; readonly operation: string; readonly coordinator: string }
  | { readonly kind: "handoff"; readonly ways: readonly { readonly from: string; readonly to: string }[] }
  | { readonly kind: "read-repair"; readonly from: string; readonly to: string }
  | { readonly kind: "stale"; readonly returned: Clock; readonly missed: Clock; readonly node: string }
  | { readonly kind: "siblings"; readonly clocks: readonly (Clock | undefined)[] }
  | { readonly kind: "joined" | "anti-entropy" | "cut" | "link-cut" | "healed" | "dormant"; readonly node: string };

/** A node has received a write from its coordinator, as a copy or as hints for other nodes. */
export interface Arrival {
  readonly node: string;
  readonly operation: string;
  readonly hintFor: readonly string[];
}
