/** The servers of `testCluster`: their stand-ins for a real server's surroundings, and what they refuse to model. */

import { FORGET_AFTER_MS_MIN } from "../core/dynamo/horizon/settings.ts";
import type { NodeId } from "../core/dynamo/protocol/identifiers.ts";
import { InvalidArgumentError, isPlain, kind } from "../host/driver/arguments.ts";
import { defaultTableBytes } from "../host/driver/table-memory.ts";
import type { ArchivePort } from "../host/driver/tables-watch.ts";
import { serverParts } from "../client/open/server-parts.ts";
import type { StoreParts } from "../client/store/parts.ts";
import type { JobResult } from "../client/store/point-in-time/archive-calls.ts";

/** A real server's default `dataBytesMax`. */
export const SERVER_DISK_BYTES = 10 * 1_024 ** 3;
/** What a real server derives from its default `connectionsMax` of 4,000. */
const CROWD = { lightPeersMax: 8_000, followedMax: 128_000, viewsPerSecond: 1_000, viewsBurst: 4_000 };

/** The options of `startServer` that `testCluster` does not have. */
const LACKING = `acceptClock address capacity connectionsMax dataBytesMax dataFolder dormantAfterMs dynamodb
  enforceCapacity host http https iceServers invite keep label leave listBytesMax merges metrics newSecret onFailure
  onNotice ownClusterOnly peerAddress port quorum reactions reapAfterMs removeAfterMs replaces salvage shareTurn spa
  staticFolder tableLogOnly tableVotes`.split(/\s+/);

const NO_HISTORY: JobResult = {
  reason: "no-server",
  message:
    "The servers of a test cluster keep no history or backups of tables. Nothing was changed. Test this with " +
    "`startServer` or `startDynamoDbDev`.",
};
const NO_ARCHIVE: ArchivePort = { observe: () => undefined, poll: () => JSON.stringify(NO_HISTORY) };

export const FORGET_AFTER = kind(
  "30 seconds or more, in milliseconds",
  (ms) => typeof ms === "number" && ms >= FORGET_AFTER_MS_MIN,
);

/** `nothing` is the error's sentence about what was not done. @throws InvalidArgumentError */
export function refuseLackingOptions(options: unknown, nothing: string): void {
  const name = isPlain(options) ? LACKING.find((each) => (options[each] ?? undefined) !== undefined) : undefined;
  if (name !== undefined)
    throw new InvalidArgumentError(
      `The test cluster lacks the option \`${name}\` of startServer. ${nothing} Omit it, or test with a real server.`,
    );
}

export function testServerParts(
  node: NodeId,
  { checks, tableBytesMax }: Pick<StoreParts, "checks" | "tableBytesMax">,
): ReturnType<typeof serverParts> {
  // The default for lists is a quarter of the heap too, and this function also works in a browser.
  const listBytesMax = defaultTableBytes();
  return serverParts({ node, capacity: 1, checks, tableBytesMax, listBytesMax, tableArchive: NO_ARCHIVE, ...CROWD });
}
