/**
 * Reads a bucket's entries with all their siblings, for `list` and `watch`. An entry has one value, so two views of the
 * same keys are combined: one "merges" the siblings into an array, and the other has only the newest write, and
 * therefore lacks a key whose newest write is a delete. The store fetches the keys once for both.
 */

import type { Bucket, Entry, Store } from "../src/client/api.ts";
import { usageFailure } from "./arguments.ts";
import { type Version, distinct } from "./values.ts";

export type Values = readonly Uint8Array[];

export function viewsOf(store: Store, bucket: string): Record<"all" | "newest", Bucket<Values>> {
  const options = {
    codec: { decode: (bytes: Uint8Array): Values => [bytes], encode: ([bytes]: Values) => bytes! },
    keys: "composed",
    offline: "keep",
    // Overrides a named merge, which only the application has.
    policy: "siblings",
  } as const;
  return {
    all: store.bucket(bucket, { ...options, reconcile: (siblings) => siblings.flat() }),
    newest: store.bucket(bucket, { ...options, conflicts: "newest" }),
  };
}

/** The newest version comes first. A list has the time and the author of that version only. */
export function versionsOfEntry(all: Entry<Values>, newest: Entry<Values> | undefined): Version[] {
  const first = {
    bytes: newest?.value[0] ?? null,
    at: newest?.at,
    expiresAt: newest?.expiresAt,
    author: newest?.author,
  };
  return distinct([first, ...all.value.map((bytes) => ({ bytes }))]);
}

/** Splits BUCKET or BUCKET/REST. */
export function splitPath(path: string): { readonly bucket: string; readonly rest: string } {
  const [bucket = "", ...rest] = path.split("/");
  if (bucket === "") throw usageFailure(`${JSON.stringify(path)} names no bucket`, "Begin with the bucket's name");
  return { bucket, rest: rest.join("/") };
}
