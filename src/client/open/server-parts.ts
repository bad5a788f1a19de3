/**
 * What makes a store a server's. `startServer` and `testCluster` both build their servers from this, so a duty that is
 * added here reaches both, and an input that is added here must be supplied by both.
 */

import * as keeperCode from "../../core/keeper-parts.ts";
import type { Config } from "../../core/dynamo/protocol/config.ts";
import * as memberCode from "../../host/driver/member-start.ts";
import { defaultTableBytes } from "../../host/driver/table-memory.ts";
import { removeLeftovers } from "../files/leftovers.ts";
import { reviewQuota } from "../files/quota-review.ts";
import type { StoreParts } from "../store/parts.ts";

/** The parts that depend on where the server runs, or on its options. */
interface ServerInputs
  extends
    Pick<Config, "capacity" | "lightPeersMax" | "followedMax" | "viewsPerSecond" | "viewsBurst">,
    Required<Pick<StoreParts, "node" | "checks" | "tableArchive">> {
  readonly listBytesMax: number;
  readonly tableBytesMax: number | undefined;
}

export function serverParts(inputs: ServerInputs) {
  return {
    ...inputs,
    memberCode,
    keeperCode,
    isServer: true,
    // Each keeping server is a failure domain of its own.
    zone: inputs.capacity > 0 ? `keeper:${inputs.node}` : "seed",
    tableBytesMax: inputs.tableBytesMax ?? defaultTableBytes(),
    // The operating system caches the database, so a larger cache saves little, and would dominate the memory use.
    cachedRecordsMax: 16_384,
    cachedBytesMax: 16 * 1_048_576,
    onLeftovers: removeLeftovers,
    onQuotaReached: reviewQuota,
  } satisfies Partial<StoreParts>;
}
