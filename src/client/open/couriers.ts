/**
 * Remembers how to open a light client on each outbox that this page has used, so that `forgetCluster` can deliver the
 * outbox first. The credentials are kept only in memory. Limit: the last COURIERS_MAX couriers of each cluster.
 */

import type { Person, Store } from "../api.ts";

const COURIERS_MAX = 8;

export interface Courier {
  /** Undefined for the outbox of the stores that have the secret. */
  readonly person?: Person;
  readonly open: () => Promise<Store>;
}

export const couriers = new Map<string, (Courier & { readonly name: string })[]>();

/** Replaces an earlier courier of the same name. */
export function addCourier(cluster: string, name: string, courier: Courier): void {
  const others = couriers.get(cluster)?.filter((each) => each.name !== name) ?? [];
  couriers.set(cluster, [{ ...courier, name }, ...others].slice(0, COURIERS_MAX));
}
