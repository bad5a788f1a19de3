/**
 * The horizon of a cluster that forgets: how far its generations have advanced, and below which one it has dropped
 * tombstones and clock entries. `src/core/README.md` explains the mechanism.
 *
 * The numbers are the versions of reserved bucket entries in the view. Every build gossips and stores those entries,
 * light clients receive them, and a merge keeps the higher version, which is exactly what these numbers need.
 */

import { type BucketEntry, bucketNamed, reservedEntry } from "../membership/buckets.ts";
import type { View } from "../membership/membership.ts";
import type { NodeId } from "../protocol/identifiers.ts";

/**
 * Numbers a generation. It is close to the wall-clock time, in seconds, at which the generation began, so that a
 * restored server does not reuse a number. Ages are never computed from these numbers.
 */
export type Generation = number;

/** `floor <= generation <= begun`. Each is 0 until it is first raised. */
export interface Horizon {
  /** The newest generation that a keeping server has begun. New markers carry this number. */
  readonly begun: Generation;
  /** The newest generation that all keeping servers have begun. They all have the markers below it. */
  readonly generation: Generation;
  /** Clock entries with a marker below this generation are dropped. */
  readonly floor: Generation;
}

const ENTRY_NAMES = {
  begun: "$tabring-begun",
  generation: "$tabring-generation",
  floor: "$tabring-floor",
} as const satisfies Record<keyof Horizon, string>;

const horizons = new WeakMap<readonly BucketEntry[], Horizon | undefined>();

/** Undefined in a cluster in which forgetting has never been switched on. */
export function horizonOf(view: Pick<View, "buckets"> | undefined): Horizon | undefined {
  if (view === undefined || view.buckets.length === 0) return undefined;
  const { buckets } = view;
  if (!horizons.has(buckets)) {
    const read = (part: keyof Horizon): Generation => bucketNamed(buckets, ENTRY_NAMES[part])?.version ?? 0;
    const begun = read("begun");
    horizons.set(buckets, begun === 0 ? undefined : { begun, generation: read("generation"), floor: read("floor") });
  }
  return horizons.get(buckets);
}

/** 0 if the cluster has forgotten nothing. */
export function floorOf(view: Pick<View, "buckets"> | undefined): Generation {
  return horizonOf(view)?.floor ?? 0;
}

/** The entries that raise a view's horizon to at least these numbers when they are merged into it. */
export function horizonEntries(raised: Partial<Horizon>, setBy: NodeId): BucketEntry[] {
  return (["begun", "floor", "generation"] as const).flatMap((part) =>
    (raised[part] ?? 0) > 0 ? [reservedEntry(ENTRY_NAMES[part], raised[part]!, setBy)] : [],
  );
}
