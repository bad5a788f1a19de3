/** `tabring status`: the cluster as a client sees it. */

import { recordedClock } from "../src/server/node/server-clock.ts";
import { redundancySummary } from "../src/server/node/redundancy.ts";
import { parseRedundancy } from "../src/server/node/server-report.ts";
import type { NodeInfo, Store, TableInfo } from "../src/client/api.ts";
import { NoMajorityError, TabringError } from "../src/base/errors.ts";
import { distanceOf, serverAdvice } from "../src/host/driver/clock-messages.ts";
import type { TabringStore } from "../src/client/store/store.ts";
import { INTERNALS } from "../src/client/store/internals.ts";
import { DATA_AWAY, linksSettled } from "./cluster-waits.ts";
import type { Call, Command } from "./command.ts";
import { ownFolderOf } from "./link-source.ts";
import { CommandFailure } from "./exit-codes.ts";
import { harmless, shownName, shownTable, shownTime } from "./printable.ts";

/** Long enough for the tables to elect a leader. */
const TABLES_MS = 5_000;

export const status: Command = {
  summary: "show whether the cluster is reachable, its members and its tables",
  operands: [],
  details: "Shows the cluster's state, members and tables. Exits with 5 unless a node that holds data is reachable.",
  flags: {},
  async run(call) {
    const store = await call.connect();
    await linksSettled(store, call);
    const { cluster, state, reason, members, reachable, dormant, parameters, guest, forgetting } = store.status;
    const forgetAfterMs = forgetting.afterMs === Infinity ? null : forgetting.afterMs;
    // The rest of an address may contain a proxy's credentials.
    const servers = store.invite.seeds.map((seed) => new URL(seed)).map(({ origin, pathname }) => origin + pathname);
    const nodes = store.nodes().map(summaryOf);
    const role = guest?.role;
    const tables = await tablesOf(store, call);
    const clockJumpMs = await clockJumpOf(cluster, call);
    // Only a server knows how the servers are linked to each other.
    const redundancy = parseRedundancy((store as TabringStore)[INTERNALS][0].parts().transport.serverReport);
    if (call.isJson) {
      const counts = { members, reachable, dormant };
      await call.terminal.json({
        cluster,
        servers,
        role,
        state,
        reason,
        ...counts,
        parameters,
        forgetAfterMs,
        nodes,
        tables,
        redundancy,
        clockJumpMs,
      });
    } else {
      const facts = [
        ["Cluster:", cluster],
        ["Server:", servers.join(", ")],
        ["Access:", role === undefined ? "full" : `guest with the role ${shownName(role)}`],
        ["State:", harmless(`${state}. ${reason}`)],
        ["Quorum:", `n = ${parameters?.n}, r = ${parameters?.r}, w = ${parameters?.w}`],
        ["Deletes:", forgetAfterMs === null ? "not forgotten" : `forgotten after ${shownDuration(forgetAfterMs)}`],
        ["Tables:", shownTables(tables)],
      ];
      if (tables.voters !== undefined) facts.push(["Voters:", tables.voters.map(shownVoter).join(", ")]);
      if (redundancy !== undefined) facts.push(["Spare:", redundancySummary(redundancy)]);
      for (const text of redundancy?.missing ?? []) facts.push(["Missing:", harmless(text)]);
      if (clockJumpMs !== undefined)
        facts.push(["Clock:", `${distanceOf(clockJumpMs)} the server's own time. ${serverAdvice(Date.now())}`]);
      const rows = nodes.map(({ node, kind, state, partitionsHeld, lastContact, label = "" }) => [
        node.slice(0, 6),
        kind,
        state,
        String(partitionsHeld),
        lastContact === undefined ? "-" : shownTime(lastContact),
        shownName(label),
      ]);
      const heads = ["NODE", "KIND", "STATE", "PARTITIONS", "LAST CONTACT", "LABEL"];
      await call.terminal.lines([...columns(facts), "", ...columns([heads, ...rows])]);
    }
    if (reachable === 0 && members + dormant > 0) throw new CommandFailure("unreachable", DATA_AWAY);
  },
};

/** Only the server's data folder tells, so a client with just a link does not learn of a jump. */
async function clockJumpOf(cluster: string, { flags }: Call): Promise<number | undefined> {
  const folder = await ownFolderOf(cluster, flags);
  return (folder && (await recordedClock(folder))?.jumpMs) || undefined;
}

interface Voter {
  readonly node: string;
  readonly votes: number;
  /** "missing" if it is unreachable, or if its vote does not count at present. */
  readonly holds: "copy" | "log" | "missing";
}

interface TablesSummary {
  /** "unknown" if the cluster could not be asked whether it has tables. */
  readonly state: "none" | "available" | "unavailable" | "unknown";
  readonly reason?: string;
  readonly list?: readonly TableInfo[] | undefined;
  readonly voters?: readonly Voter[] | undefined;
}

async function tablesOf(store: Store, { timeoutMs, signal }: Call): Promise<TablesSummary> {
  if (store.status.guest !== undefined) return { state: "unknown", reason: "A guest cannot list them." };
  const limits = { timeoutMs: Math.min(timeoutMs, TABLES_MS), signal };
  let list: readonly TableInfo[] | undefined;
  try {
    // Only an eventual read leaves a cluster that has never had tables without their Raft group.
    list = await store.tables({ ...limits, reads: "eventual" });
    if (list.length > 0) list = await store.tables(limits);
    if (list.length === 0) return { state: "none", list };
    return { state: "available", list, voters: await votersOf(store) };
  } catch (error) {
    if (!(error instanceof TabringError) || signal.aborted) throw error;
    const isDown = list !== undefined && error instanceof NoMajorityError;
    return { state: isDown ? "unavailable" : "unknown", reason: error.message, list };
  }
}

/** A client learns the voters only from a recovery plan. Making one changes nothing. */
async function votersOf(store: Store): Promise<Voter[] | undefined> {
  try {
    const { reached, missing, logReplicas = [] } = await store.plan({ kind: "recover" });
    return [
      ...reached.map((seat): Voter => ({ ...seat, holds: logReplicas.includes(seat.node) ? "log" : "copy" })),
      ...missing.map((seat): Voter => ({ ...seat, holds: "missing" })),
    ];
  } catch (error) {
    if (error instanceof TabringError) return undefined;
    throw error;
  }
}

function shownVoter({ node, votes, holds }: Voter): string {
  const notes = [votes > 1 && `${votes} votes`, holds === "log" && "log only", holds === "missing" && holds];
  return node.slice(0, 6) + (notes.some(Boolean) ? ` (${notes.filter(Boolean).join(", ")})` : "");
}

function shownTables({ state, reason = "", list = [] }: TablesSummary): string {
  const names = list.length === 0 ? "" : `: ${list.map(shownTable).join(", ")}`;
  return `${state}${names}. ${harmless(reason)}`;
}

function summaryOf({ node, isServer, state, capacity, partitionsHeld, lastContact, label }: NodeInfo) {
  const kind = isServer ? "server" : "tab";
  return { node, kind, state, capacity, partitionsHeld, lastContact, label };
}

function columns(rows: readonly (readonly string[])[]): string[] {
  const widths = rows[0]!.map((_, column) => Math.max(...rows.map((row) => row[column]!.length)));
  return rows.map((row) =>
    row
      .map((cell, column) => cell.padEnd(widths[column]!))
      .join("  ")
      .trimEnd(),
  );
}

/** In the largest unit of `--forget-after` that gives a whole number. */
function shownDuration(ms: number): string {
  const units = [
    ["d", 86_400_000],
    ["h", 3_600_000],
    ["m", 60_000],
    ["s", 1_000],
    ["ms", 1],
  ] as const;
  const [name, unitMs] = units.find(([, each]) => ms % each === 0)!;
  return `${ms / unitMs}${name}`;
}
