/** Plans, scenarios and the lab describe a node by its capacity and its zone, whose name says if it is a server. */

import type { Config } from "../../core/dynamo/protocol/config.ts";

/** A server's zone is "seed", or "keeper:NAME" if it keeps data, as the zones of real servers are. */
export function isServerZone({ capacity, zone }: Pick<Config, "capacity" | "zone">): boolean {
  return capacity > 0 ? zone.startsWith("keeper:") : zone === "seed";
}
