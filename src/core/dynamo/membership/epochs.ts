/** Epochs number the periods of a node's links. They keep increasing across restarts. */

import type { Epoch } from "../protocol/identifiers.ts";

/** Each incarnation has this many epochs. */
export const EPOCHS_PER_INCARNATION = 2 ** 20;

/** True if both epochs belong to the same run of a node. */
export function ofOneStart(a: Epoch, b: Epoch): boolean {
  return Math.floor(a / EPOCHS_PER_INCARNATION) === Math.floor(b / EPOCHS_PER_INCARNATION);
}
