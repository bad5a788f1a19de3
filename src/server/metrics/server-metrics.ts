/**
 * The metrics of `/metrics`. Every label has a fixed set of values, so the number of series is constant, and no key,
 * node id, label or other text from users can appear.
 */

import type { NodeInfo, Store } from "../../client/api.ts";
import { isServer } from "../../core/dynamo/membership/membership.ts";
import { briefViewOf } from "../node/brief-view.ts";
import { HEALTH_TEXTS, type ServerHealth } from "../http/health.ts";
import { hasAllData } from "../node/keeping-notices.ts";
import type { ConnectionCounts } from "../../../signaling/server.ts";
import type { FileStorage } from "../storage/file-storage.ts";
import { type Metric, type Sample, counter, gauge } from "./text-format.ts";

const MEMBER_STATES: readonly NodeInfo["state"][] = ["active", "joining", "absent", "dormant", "leaving"];

/** These are available while the server is still loading its data. */
export function processMetrics(health: ServerHealth, connections: ConnectionCounts, connectionsMax: number): Metric[] {
  const { user, system } = process.cpuUsage();
  return [
    gauge(
      "tabring_health",
      "1 for the state that /health reports, and 0 for the others.",
      Object.keys(HEALTH_TEXTS).map((state) => [Number(state === health.state), { state }]),
    ),
    gauge(
      "tabring_servers_may_fail",
      "How many more servers may fail before this kind of data loses its quorum; -1 if it has lost it.",
      Object.entries({ all: health.mayFail, buckets: health.buckets, tables: health.tables }).flatMap(
        ([data, count]): Sample[] => (count === undefined ? [] : [[count, { data }]]),
      ),
    ),
    gauge(
      "tabring_degraded",
      "1 if a server, a link or a vote is missing. /health names it.",
      health.missing.length > 0,
    ),
    gauge(
      "tabring_connections",
      "Open WebSockets, by what they have proved. Light clients count as members.",
      Object.entries(connections).map(([kind, count]) => [count, { kind }]),
    ),
    gauge("tabring_connections_limit", "How many members and guests may be connected at once.", connectionsMax),
    gauge("process_start_time_seconds", "Start of the process, in seconds since 1970.", performance.timeOrigin / 1_000),
    gauge("process_resident_memory_bytes", "Resident memory of the process.", process.memoryUsage.rss()),
    counter("process_cpu_seconds_total", "User and system CPU time of the process.", (user + system) / 1e6),
  ];
}

export function nodeMetrics(store: Store, storage: FileStorage): Metric[] {
  const nodes = store.nodes();
  const { counts } = store.statistics();
  const { bucketBytes, bucketBytesMax, fileBytes } = storage.sizes;
  const members = (kind: string, among: readonly NodeInfo[]) =>
    MEMBER_STATES.map((state): Sample => [among.filter((node) => node.state === state).length, { kind, state }]);
  const tabs = nodes.filter((node) => !isServer(node));
  return [
    gauge("tabring_members", "Members of the cluster as this server sees them, including itself.", [
      ...members("server", nodes.filter(isServer)),
      ...members("tab", tabs),
    ]),
    gauge("tabring_data_complete", "1 if this server holds and serves every partition.", hasAllData(store)),
    gauge("tabring_data_bytes", "Size of the bucket data on this server, with hints and history.", bucketBytes),
    gauge("tabring_data_limit_bytes", "Size of the bucket data at which new values are refused.", bucketBytesMax),
    gauge("tabring_log_bytes", "Size of the database and its write-ahead log.", fileBytes),
    counter("tabring_log_flushes_total", "Groups of commits that were flushed to the disk.", storage.counts.flushes),
    gauge("tabring_hints", "Hints that this server stores for unreachable members.", store.status.hintsOwed),
    counter("tabring_hints_delivered_total", "Hints that this server has delivered.", counts["hints-delivered"]),
    counter("tabring_corrupt_records_total", "Records that failed their checksum.", counts["damaged-records"]),
    gauge(
      "tabring_clock_jump_seconds",
      "Size of a jump of the system clock that the server does not believe; negative for a jump back.",
      Math.round((store.status.clockJumpMs ?? 0) / 1_000),
    ),
    ...tableMetrics(store),
  ];
}

/** Absent until the cluster has tables, so that an alert on their availability needs no second condition. */
function tableMetrics(store: Store): Metric[] {
  const { tables } = store.status;
  if (tables === undefined) return [];
  const votes = (state: "reached" | "missing"): Sample => [
    tables[state].reduce((sum, seat) => sum + seat.votes, 0),
    { state },
  ];
  return [
    gauge("tabring_tables_available", "1 if this server reaches a majority of the tables' votes.", tables.available),
    gauge("tabring_tables_votes", "Votes for the tables.", [votes("reached"), votes("missing")]),
    gauge("tabring_tables_bytes", "Size of this server's copy of the tables.", briefViewOf(store)?.tables?.bytes ?? 0),
  ];
}
