/** Lets `forgetCluster` run the nodes of a cluster that this page has had open, so that they can leave it. */

import type { Store } from "../api.ts";

/** Runs the node of the next slot that has data and is not in use. Resolves with undefined if there is none. */
export type Reopener = () => Promise<Store | undefined>;

/** One reopener per cluster, with the options of this page's last member. The secret is kept only in memory. */
export const reopeners = new Map<string, Reopener>();

/** This page's stores that have the secret, with their namespaces, until they have finished closing. */
export const pageStores = new Map<Store, string>();
