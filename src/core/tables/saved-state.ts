/** What a node keeps of its group under the key "state". Each transaction of the group writes it. */

import type { NodeId } from "../protocol/identifiers.ts";
import { type Shape, node, object, oneOf, or } from "../protocol/shapes.ts";
import { type KnownSeats, count, era, flag, knownSeats, logPlace } from "./group-message.ts";
import type { SavedLog } from "./log.ts";

/** This build takes any other for damage, and replaces it. So a later format needs other keys. */
export const STATE_FORMAT = 1;

export interface SavedState {
  readonly format: typeof STATE_FORMAT;
  readonly era: string;
  readonly term: number;
  readonly vote?: NodeId | undefined;
  /** The last term in which this node has served as the leader. */
  readonly served: number;
  /** The node that may found the group; see `founding.ts`. */
  readonly promised?: NodeId | undefined;
  readonly isDoubtful: boolean;
  readonly rumour: KnownSeats;
  /** How many pages of items that were left behind wait to be handed in. */
  readonly left: number;
  readonly log: SavedLog;
}

export const savedState: Shape<SavedState> = object({
  format: oneOf(STATE_FORMAT),
  era,
  term: count,
  vote: or(undefined, node),
  served: count,
  promised: or(undefined, node),
  isDoubtful: flag,
  rumour: knownSeats,
  left: count,
  log: object({
    base: logPlace,
    seats: knownSeats,
    hasRows: flag,
    snapshot: count,
    pages: count,
    committed: count,
    lastIndex: count,
    hasHistory: or(undefined, flag),
  }),
});
