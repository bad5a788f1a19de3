/** The persistent Raft state, stored under the key "state". Every transaction of the group writes it. */

import type { NodeId } from "../../dynamo/protocol/identifiers.ts";
import { type Shape, node, object, oneOf, or } from "../../dynamo/protocol/shapes.ts";
import { type IndexedConfiguration, count, era, flag, knownSeats, logPosition } from "../group-message.ts";
import type { SavedLog } from "./log.ts";

/** This build treats any other format as corruption and overwrites it, so a later format must use other keys. */
export const STATE_FORMAT = 1;

export interface SavedState {
  readonly format: typeof STATE_FORMAT;
  readonly era: string;
  readonly term: number;
  readonly vote?: NodeId | undefined;
  /** The last term in which this node has served as the leader. */
  readonly served: number;
  /** The node that this node has allowed to bootstrap the group; see `bootstrap.ts`. */
  readonly promised?: NodeId | undefined;
  /** The disk is untrusted, so the node must not vote or acknowledge. */
  readonly isDoubtful: boolean;
  /** The newest committed configuration that peers have reported. */
  readonly rumour: IndexedConfiguration;
  /** The number of pages of left-behind items that are waiting to be handed in. */
  readonly left: number;
  readonly log: SavedLog;
}

const storedState: Shape<SavedState & { readonly isSoundLog?: boolean | undefined }> = object({
  format: oneOf(STATE_FORMAT),
  era,
  term: count,
  vote: or(undefined, node),
  served: count,
  promised: or(undefined, node),
  isDoubtful: flag,
  isSoundLog: or(undefined, flag),
  rumour: knownSeats,
  left: count,
  log: object({
    base: logPosition,
    seats: knownSeats,
    hasRows: flag,
    isLogOnly: or(undefined, flag),
    snapshot: count,
    pages: count,
    pagesUpTo: or(undefined, count),
    committed: count,
    lastIndex: count,
    hasHistory: or(undefined, flag),
  }),
});

/**
 * Reads the state that any release has stored. The log replicas of 0.4.0 to 0.6.0 always stored `isDoubtful`, and added
 * `isSoundLog` if they did trust their disk.
 */
export const savedState: Shape<SavedState> = (given, path) => {
  const { isSoundLog, ...state } = storedState(given, path);
  return { ...state, isDoubtful: state.isDoubtful && isSoundLog !== true };
};
