/** The public `newCluster`, which also builds the options that create a named cluster. */

import type { NewCluster, NewClusterOptions } from "../api.ts";
import { parseArgument, parseOptions } from "../../host/driver/arguments.ts";
import { newCluster as idAndSecret } from "../store/access/secret.ts";
import { CLUSTER_NAME, SEAL_KEY, SEEDS } from "../store/open-options.ts";
import { serverOf } from "./invite.ts";

const NOTHING = "No cluster was created.";

/**
 * Returns the options with which `openStore` creates a new cluster and adds it to this browser's list; see
 * `knownClusters`. Nothing is stored or sent until then. Throws an `InvalidArgumentError` if an option is invalid.
 *
 * ```ts
 * const board = await openStore(newCluster({ name: "Launch", seeds: ["wss://example.org/signal"] }));
 * const link = inviteLink(board.invite, location.href);
 * ```
 */
export function newCluster(options: NewClusterOptions): NewCluster;
/**
 * Generates a random id and secret for a new cluster. Never throws.
 *
 * ```ts
 * const store = await openStore({ ...newCluster(), seeds: ["wss://example.org/signal"], found: true });
 * ```
 */
export function newCluster(): { cluster: string; secret: string };
export function newCluster(options?: NewClusterOptions): NewCluster | { cluster: string; secret: string } {
  if (options === undefined) return idAndSecret();
  const kinds = { name: CLUSTER_NAME, seeds: SEEDS, seal: SEAL_KEY };
  const { name, seeds, seal } = parseOptions<NewClusterOptions>("newCluster", options, kinds, NOTHING, "refused");
  const ownServer = serverOf((globalThis.location as Location | undefined)?.href ?? "");
  const defaultSeeds = ownServer === "" ? undefined : [ownServer];
  return {
    ...idAndSecret(),
    name: parseArgument("The option `name` of newCluster", name, CLUSTER_NAME, NOTHING),
    seeds: parseArgument("The option `seeds` of newCluster", seeds ?? defaultSeeds, SEEDS, NOTHING),
    ...(seal && { seal }),
    found: true,
    remember: true,
    shared: true,
  };
}
