/**
 * Lets a partition tell whether it may have forgotten an operation. A caller does not know which group will serve its
 * write, so its `since` is always an index of group 0. A partition treats that number as a stamp, which is the same in
 * every attempt, and records at which of its own indexes it first saw a stamp that high.
 */

import { integer, list, object } from "../../dynamo/protocol/shapes.ts";
import { count } from "../group-message.ts";
import { JsonRow } from "./json-row.ts";

const STAMPS_MAX = 32;

/** Ascending. An operation with a stamp above the previous element's can only be in an entry after `after`. */
type Stamps = readonly { readonly upTo: number; readonly after: number }[];

export const STAMPS = new JsonRow<Stamps>("stamps", list(STAMPS_MAX, object({ upTo: count, after: integer(-1) })));

/**
 * An operation from before the table was created counts as forgotten. Another group may have refused it, or applied it
 * to an earlier table of this name.
 */
export const firstStamps = (createdAt: number): Stamps => [{ upTo: createdAt - 1, after: -1 }];

/** A recovery may have lost the id of a transaction whose other shares were applied, so earlier ones are forgotten. */
export function afterRecovery(stamps: Stamps, mainIndex: number): Stamps {
  return [...firstStamps(mainIndex + 1), ...stamps.slice(1).filter(({ upTo }) => upTo > mainIndex)];
}

/** An index of this group from before any attempt with this stamp; Infinity if there has been none. */
export const localSince = (stamps: Stamps, stamp: number): number =>
  stamps.find(({ upTo }) => upTo >= stamp)?.after ?? Infinity;

/** Adds a stamp that is higher than all others. Merging two elements is safe if the earlier index is kept. */
export function withStamp(stamps: Stamps, upTo: number, lastIndex: number, operationsMax: number): Stamps {
  const after = stamps.at(-1)?.after ?? -1;
  if (after >= 0 && lastIndex - after < operationsMax / 8) return [...stamps.slice(0, -1), { upTo, after }];
  const all = [...stamps, { upTo, after: lastIndex }];
  return all.length > STAMPS_MAX ? [{ upTo: all[1]!.upTo, after: all[0]!.after }, ...all.slice(2)] : all;
}
