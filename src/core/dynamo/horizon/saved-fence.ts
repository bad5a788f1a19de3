/** What the fence keeps in the node's metadata. `fence.ts` and `arrivals.ts` explain the numbers. */

import type { NodeId } from "../protocol/identifiers.ts";
import type { Generation } from "./horizon.ts";

export const GAPS_MAX = 512;

/** Positions of one keeper. */
export interface Span {
  readonly from: number;
  readonly to: number;
}

/** The positions of a keeper between which it confirmed versions of this node. */
export interface Witness extends Span {
  readonly keeper: NodeId;
}

export interface SavedArrivals {
  readonly position: number;
  /** 0 if nothing is confirmed, not even the records without tags. */
  readonly confirmed: number;
  readonly witnesses: readonly Witness[];
  /** Set from the first write without a link until records may leave again. `incarnation` is that of the write. */
  readonly alone: { readonly from: number; readonly incarnation: number } | undefined;
  /** Only on keepers: the positions, both ends excluded, that the disk has no memory of. Ascending. */
  readonly gaps: readonly Span[];
}

export interface SavedFence extends SavedArrivals {
  readonly synced: Generation;
}
