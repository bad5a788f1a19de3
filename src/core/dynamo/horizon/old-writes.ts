/**
 * Decides whether a write that was first sent before the floor may be applied. An earlier attempt may have been stored,
 * deleted and forgotten since, and applying the write again would then bring a deleted value back.
 */

import type { ClientWrite } from "../protocol/message.ts";
import { type DvvSet, covers } from "../replica/dvvset.ts";
import type { Generation } from "./horizon.ts";

/** Generations are numbered in seconds, so for a write without a stamp, its time takes the place of one. */
export function sinceOf({ since, at }: Pick<ClientWrite, "since" | "at">): Generation {
  return since ?? Math.floor(at / 1_000);
}

/** `all` is what the coordinator knows of the key, and does not contain the write. */
export function isTooOld(all: DvvSet, write: ClientWrite, floor: Generation): boolean {
  if (sinceOf(write) >= floor) return false;
  // A put with `siblingsMax` 0 stores no value, and is rejected for that reason.
  if (write.siblingsMax === 0) return false;
  const values = all.siblings.filter(({ value }) => value !== null);
  // A repeated delete is harmless, unless its tombstone would lie beside a later value and could hide it.
  if (write.value === null && values.length === 0) return false;
  // A value that the write replaces would be gone if the write had ever been applied.
  return !values.some(({ dots }) => dots.every((dot) => covers(write.context, dot)));
}
