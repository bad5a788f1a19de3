/**
 * Derives every limit that depends on the size of the crowd from the option `connectionsMax`, and chooses that option's
 * default from the memory and the file descriptors that this process may use.
 *
 * Limit: the number of file descriptors is known only on Linux. Elsewhere it is assumed to suffice.
 *
 * For a `connectionsMax` of N, the pools are these. Those beyond N shrink if file descriptors are scarce.
 *
 *   pool                                  size                      when it is full
 *   the cluster's members and guests      N                         a member evicts the newest guest; else "room-full"
 *   strangers in that room                N, at least 500           the oldest is closed
 *   another cluster's room                N, at most 500            "room-full"
 *   all rooms together                    2 N, at least N + 2,048   our cluster evicts another's; else "too-many-rooms"
 *   WebSockets in no room                 N, at least 1,024         the oldest is closed
 *   all connections, without `http`       4 N, at least N + 4,096   the least recently used HTTP connection is closed
 */

import { readFileSync } from "node:fs";
import { totalmem } from "node:os";
import { getHeapStatistics } from "node:v8";
import { type Config, defaultConfig } from "../core/dynamo/protocol/config.ts";
import { InvalidArgumentError } from "../host/driver/arguments.ts";
import { NOTHING_STARTED } from "./option-kinds.ts";
import { type ServerLimits, defaultLimits } from "./http/http-server.ts";

/** All guests share one core, and a write that all of them follow takes it for a good part of a second. */
const DEFAULT_MAX = 4_000;
/** The least default limit, however small the computer is. */
const DEFAULT_MIN = 500;
/** Twice what a guest that follows a list was measured to need, which leaves half of the memory for other uses. */
const BYTES_PER_CONNECTION = 200_000;
/** For the data folder, static files and Node itself. */
const RESERVED_FILES = 256;
/** The average number of live values and lists that each guest can have. Guests get half of `followedMax`. */
const FOLLOWS_PER_GUEST = 16;

export interface Hardware {
  readonly filesMax: number;
  readonly memoryBytes: number;
}

export interface ConnectionLimits {
  readonly server: ServerLimits;
  readonly node: Pick<Config, "lightPeersMax" | "followedMax" | "viewsPerSecond" | "viewsBurst">;
}

/** @throws InvalidArgumentError if the process may not open that many connections. */
export function connectionLimits(given: number | undefined, hardware = thisHardware()): ConnectionLimits {
  const files = hardware.filesMax - RESERVED_FILES;
  const supported = Math.floor(Math.min(DEFAULT_MAX, files / 2, hardware.memoryBytes / BYTES_PER_CONNECTION));
  const count = given ?? Math.max(DEFAULT_MIN, supported);
  if (given !== undefined && given > files / 2)
    throw new InvalidArgumentError(
      `\`connectionsMax\` (--connection-limit) is ${given}, which needs ${2 * given + RESERVED_FILES} open files, ` +
        `but this process may open only ${hardware.filesMax}. ${NOTHING_STARTED} Lower the option, or raise that ` +
        "limit (`ulimit -n`, or LimitNOFILE in systemd).",
    );
  // After a restart, the whole crowd is first an HTTP connection, then in no room, and then a stranger. Each of these
  // pools evicts its own oldest connection, so together they must not use up the file descriptors.
  const pool = (usual: number) => Math.max(1, Math.min(Math.max(usual, count), Math.floor((files - count) / 3)));
  const [strangersMax, outsideMax] = [pool(defaultLimits.strangersMax), pool(defaultLimits.outsideMax)];
  const socketsMax = count + pool(defaultLimits.socketsMax);
  return {
    server: {
      ...defaultLimits,
      membersMax: count,
      foreignRoomMax: Math.min(count, defaultLimits.foreignRoomMax),
      strangersMax,
      outsideMax,
      socketsMax,
      tcpConnectionsMax: socketsMax + outsideMax + pool(defaultLimits.outsideMax),
    },
    node: {
      // Higher than the room's limit, because the room prefers members to guests and tells a page why it is refused.
      lightPeersMax: count + strangersMax,
      followedMax: Math.max(defaultConfig.followedMax, 2 * FOLLOWS_PER_GUEST * count),
      // A client polls every ten seconds, and asks twice when it joins or the view has changed.
      viewsPerSecond: Math.max(defaultConfig.viewsPerSecond, count / 4),
      viewsBurst: Math.max(defaultConfig.viewsBurst, count),
    },
  };
}

/** The default of the option `listBytesMax`. */
export function defaultListBytes(): number {
  return Math.floor(Math.min(getHeapStatistics().heap_size_limit, thisHardware().memoryBytes) / 4);
}

function thisHardware(): Hardware {
  // Without a container's limit, `constrainedMemory` is 0 or undefined, depending on Node's version.
  return { filesMax: filesMax(), memoryBytes: Math.min(totalmem(), process.constrainedMemory() || Infinity) };
}

/** Node has already raised the soft limit to the hard limit. */
function filesMax(): number {
  try {
    return Number(/^Max open files +(\d+)/m.exec(readFileSync("/proc/self/limits", "utf8"))?.[1] ?? Infinity);
  } catch {
    return Infinity;
  }
}
