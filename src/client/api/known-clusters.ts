/** Types for the clusters that a page creates, and that the browser remembers. */

import type { Invite } from "./open-store-options.ts";

/** The options of `newCluster`. */
export interface NewClusterOptions {
  /** The name that users see in their lists: 1 to 200 characters. */
  readonly name: string;
  /** Defaults to `/signal` at the page's origin. See {@link OpenStoreOptions.seeds}. */
  readonly seeds?: readonly string[] | undefined;
  /** A key from `newSealKey`, which the cluster's links then carry. See {@link Invite.seal}. */
  readonly seal?: string | undefined;
}

/** Options for `openStore` that create a cluster and remember it. For links, use `store.invite`, which only joins. */
export interface NewCluster extends Invite {
  readonly name: string;
  readonly found: true;
  readonly remember: true;
}

/** A cluster that was opened with `remember` in this browser. */
export interface KnownCluster {
  /** The cluster's id, for `renameCluster` and `forgetCluster`. */
  readonly cluster: string;
  /** Undefined until the name has arrived from another device, or if there is none. Treat it as user input. */
  readonly name: string | undefined;
  /** For `openStore` and `inviteLink`. It contains the secret, and has `remember` and `shared` set. */
  readonly invite: Invite & { readonly remember: true };
  /** When a page last opened the cluster with `remember`, in milliseconds since 1970. */
  readonly openedAt: number;
  /** True if this browser created the cluster from the result of `newCluster`. It grants no additional rights. */
  readonly isFounder: boolean;
}
