/**
 * The versions of a cart that a page knows about. A cart records every copy ever added to it, so comparing two versions
 * shows whether one contains all changes of the other. The page keeps only versions that no other version contains. A
 * stale replica therefore cannot undo a change, and a change that was sent twice does not cause a conflict.
 */

import type { GetResult } from "../../src/client/api.ts";
import type { Dot } from "../../src/core/dynamo/replica/dvvset.ts";
import { decodeCart, MalformedCartError, type Cart } from "../../src/reconcile/cart.ts";
import { observedRemoveCart, type ObservedCart } from "../../src/reconcile/observed-remove-cart.ts";

/** The page compares and merges the versions itself, so the bucket's value is the list of their bytes. */
export type Versions = readonly Uint8Array[];
export const CARTS = {
  codec: { encode: ([bytes]: Versions) => bytes!, decode: (bytes: Uint8Array): Versions => [bytes] },
  reconcile: (values: readonly Versions[]) => values.flat(),
  offline: "keep",
} as const;

export interface StoredVersion {
  readonly operation: string;
  /** The version's dots; empty until it has been read back. The first 32 digits of an actor are its node id. */
  readonly dots: readonly Dot[];
  readonly atMs: number;
  readonly bytes: Uint8Array;
}

export interface Version extends StoredVersion {
  /** Undefined if it cannot be decoded; then `fault` says why. */
  readonly cart: Cart | undefined;
  readonly fault: MalformedCartError | undefined;
}

export function stored({ operation, dots, atMs, bytes }: StoredVersion): StoredVersion {
  return { operation, dots, atMs, bytes };
}

export function decoded(version: StoredVersion): Version {
  try {
    return { ...stored(version), cart: decodeCart(version.bytes), fault: undefined };
  } catch (error) {
    if (!(error instanceof MalformedCartError)) throw error;
    return { ...stored(version), cart: undefined, fault: error };
  }
}

/** Decodes the siblings. Reuses the object of any version that is already in `known`. */
export function versionsOf({ siblings }: Pick<GetResult, "siblings">, known: readonly Version[] = []): Version[] {
  return siblings.flatMap(({ operation, dots, at: atMs, value: bytes }) => {
    if (bytes === null) return [];
    const same = known.find((version) => version.operation === operation && version.dots.length === dots.length);
    return same ?? decoded({ operation, dots, atMs, bytes });
  });
}

/** Whether `later` has every addition and every removal of `earlier`. */
export function contains(later: Version, earlier: Version): boolean {
  if (later.operation === earlier.operation) return true;
  if (later.cart === undefined || earlier.cart === undefined) return false;
  const text = ({ seen, copies }: ObservedCart): string => JSON.stringify([[...seen], [...copies]]);
  return text(observedRemoveCart([later.cart.observed, earlier.cart.observed])) === text(later.cart.observed);
}

/** The versions that no other version contains, oldest first. Among equal versions, the first is kept. */
export function latest(versions: readonly Version[]): Version[] {
  let kept: Version[] = [];
  for (const version of versions)
    if (!kept.some((other) => contains(other, version)))
      kept = [...kept.filter((other) => !contains(version, other)), version];
  return kept.sort((a, b) => a.atMs - b.atMs || (a.operation < b.operation ? -1 : 1));
}

/** Merges a read into the known versions. The read's clock shows which ones were overwritten or deleted. */
export function afterRead(known: readonly Version[], read: Pick<GetResult, "siblings" | "clock">): Version[] {
  const isSeen = (dot: Dot): boolean =>
    read.clock.some((seen) => seen.actor === dot.actor && seen.counter >= dot.counter);
  return latest([...versionsOf(read, known), ...known.filter(({ dots }) => !dots.some(isSeen))]);
}
