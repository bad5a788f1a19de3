/**
 * The shop's three buckets match the paper's three usage patterns (section 6). Carts are merged by the application (N,
 * R, W = 3, 2, 2). Sessions use last-write-wins. The catalogue is a read engine (R=1, W=N).
 *
 * The first tab that finds no settings creates them for the whole cluster, because the cluster's first node may be the
 * server, which knows nothing about shops. Two tabs that do this concurrently write the same settings.
 */

import type { BucketSettings, Store } from "../../src/client/api.ts";

/** The settings by bucket name, for a cluster with N = `n`. */
export function shopBuckets(n: number): Readonly<Record<string, BucketSettings>> {
  const two = Math.min(2, n);
  return {
    carts: { policy: "siblings", r: two, w: two },
    sessions: { policy: "last-write-wins" },
    catalogue: { policy: "last-write-wins", r: 1, w: n },
  };
}

/** Never rejects: without these settings the cluster's own defaults apply, and nothing is lost. */
export async function setShopBuckets(store: Pick<Store, "buckets" | "setBucket" | "status">): Promise<void> {
  const n = store.status.parameters?.n;
  if (n === undefined) return;
  const known = new Set(store.buckets().map((bucket) => bucket.name));
  try {
    for (const [name, settings] of Object.entries(shopBuckets(n)))
      if (!known.has(name)) await store.setBucket(name, settings);
  } catch (error) {
    // A page that is left meanwhile has not failed: the next one sets what is missing.
    if (store.status.state === "closed") return;
    console.warn("The shop's buckets could not be set; the cluster's defaults apply.", error);
  }
}
