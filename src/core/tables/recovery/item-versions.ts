/**
 * The versions that callers see. A row's version is its log index, but a server that is restored from a backup uses
 * indexes again, and cannot know that it was restored. So the first entry of each term that a restarted server leads
 * has a **bump**: a row that gives this index a version derived from the wall clock, from which later entries count on.
 * Two histories then share no version. etcd bumps its revision after a restore for the same reason.
 *
 * The log, the rows and the disk keep plain indexes.
 *
 * Limits: a group keeps one row for each such term. It must commit fewer than PER_MS entries per millisecond. Two
 * concurrent histories share versions once the earlier has PER_MS entries for each millisecond between their bumps. If
 * the bumps are of the same millisecond, that takes PER_MS entries divided by the number of servers.
 */

import type { Millis } from "../../dynamo/protocol/identifiers.ts";
import { BUMPS, END, encodePart, tablePrefix } from "../rows/address.ts";
import type { Row } from "../rows/entry.ts";
import type { GroupHost } from "../group-host.ts";
import type { Log } from "../raft/log.ts";
import type { Rows } from "../rows/rows.ts";
import { writesItems } from "../request-kinds.ts";
import type { FoundItem, TableRequest, TableResult } from "../table-request.ts";

const PER_MS = 1_000;
/** The year 2223. Versions from a later clock could exceed the safe integers. */
const WALL_MAX: Millis = 8e12;
/** While the clock is behind the versions, a bump adds the time within this period, which is about a day. */
const PERIOD_MS: Millis = 1e8;
const NO_INDEX = Number.MAX_SAFE_INTEGER;
const PREFIX = tablePrefix(BUMPS);

interface Replica {
  readonly log: Log;
  readonly host: GroupHost;
}

export const isBump = ([address]: Row): boolean => address.startsWith(PREFIX);

/** The latest bump up to this index. Its text is the version of its own entry. */
export function bumpAt(rows: Rows, index: number): Row | undefined {
  for (const row of rows.between(PREFIX, PREFIX + encodePart(index), true)) return row;
  return undefined;
}

const counted = (index: number, bump: Row | undefined): number =>
  bump === undefined ? index : Number(bump[1]) + index - bump[2];

/** 0, the version of an absent item, stays 0. */
export const versionAt = (rows: Rows, index: number): number => counted(index, bumpAt(rows, index));

/** The rows for the first entry of a new leader's term. */
export function bumpRows({ log, host }: Replica): Row[] {
  const index = log.last.index + 1;
  let latest = bumpAt(log.rows, index);
  for (let at = log.commitIndex + 1; at < index; at++) latest = log.entry(at)!.rows.find(isBump) ?? latest;
  const servers = host.members().flatMap(({ node, isServer }) => (isServer ? [node] : []));
  const isServer = servers.includes(host.self);
  if (latest === undefined && !(isServer && host.incarnation > 1)) return [];
  // Servers that start together can lead rival histories from the same millisecond on, so each takes a part of it.
  const offset = isServer
    ? Math.floor((servers.filter((node) => node < host.self).length * PER_MS) / servers.length)
    : 0;
  const [next, ofClock] = [counted(index, latest), host.wall * PER_MS];
  const start = ofClock > next && host.wall < WALL_MAX ? ofClock : next + (host.wall % PERIOD_MS) * PER_MS;
  const version = start + offset;
  return [[PREFIX + encodePart(index), String(version), index, 0]];
}

/** Replaces the versions in a request's conditions by indexes. One that this history has not issued matches no row. */
export function withIndexes<Request extends TableRequest>(request: Request, { log: { rows } }: Replica): Request {
  if (!writesItems(request) || request.writes.every(({ version, readVersion }) => !version && !readVersion))
    return request;
  const indexOf = (version: number | undefined): number | undefined => {
    if (!version) return version;
    let index = version;
    for (const bump of rows.between(PREFIX, PREFIX + END, true)) {
      if (Number(bump[1]) > version) continue;
      index = version - Number(bump[1]) + bump[2];
      break;
    }
    return versionAt(rows, index) === version ? index : NO_INDEX;
  };
  const writes = request.writes.map((write) => ({
    ...write,
    version: indexOf(write.version),
    readVersion: indexOf(write.readVersion),
  }));
  return { ...request, writes };
}

/** Replaces the indexes of a result's items by their versions. */
export function withVersions(result: TableResult, rows: Rows): TableResult {
  if (bumpAt(rows, NO_INDEX) === undefined) return result;
  const shown = <Found extends FoundItem>(found: Found): Found => ({
    ...found,
    version: versionAt(rows, found.version),
  });
  if (result.outcome === "changes") return { ...result, changes: result.changes.map(shown) };
  if (result.outcome === "read" || result.outcome === "written") return { ...result, items: result.items.map(shown) };
  return result;
}
