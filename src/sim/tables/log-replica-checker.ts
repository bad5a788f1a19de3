/**
 * Checks `log-replica` after each step of a node, in all its groups. A log replica:
 * - serves no request, and does not lead without a timer or a pending write, which would be for good
 * - takes no entries at its bound, unless they are urgent
 * - drops only entries that every full voter has flushed, and none that are newer than the snapshot that it installs
 *
 * `group-checker.ts` checks its votes, acknowledgements and entries like those of any other voter.
 */

import type { Effect } from "../../core/protocol/effect.ts";
import type { NodeEvent } from "../../core/protocol/event.ts";
import type { NodeId } from "../../core/dynamo/protocol/identifiers.ts";
import type { GroupMessage } from "../../core/tables/group-message.ts";
import type { Group } from "../../core/tables/group.ts";
import { votersOf } from "../../core/tables/raft/quorum.ts";
import type { Replica } from "../../core/tables/raft/replica.ts";
import { entryWeight } from "../../core/tables/rows/entry.ts";
import type { TableResult } from "../../core/tables/table-request.ts";
import { InvariantViolation } from "../checkers/invariant.ts";
import type { Simulator } from "../world/simulator.ts";
import type { Ballots } from "./ballots.ts";

/** A log replica after its last step. */
interface Seen {
  readonly base: number;
  readonly last: number;
  readonly lastTerm: number;
  readonly isFull: boolean;
  readonly leads: boolean;
}

export class LogReplicaChecker {
  readonly #simulator: Simulator;
  readonly #ballots: Ballots;
  readonly #count: (what: string) => void;
  readonly #seen = new WeakMap<Replica, Seen>();

  constructor(simulator: Simulator, ballots: Ballots, count: (what: string) => void) {
    this.#simulator = simulator;
    this.#ballots = ballots;
    this.#count = (what) => count(`table log replica ${what}`);
  }

  /** `events` are those of one batch. With `mayBranch`, a disk may have lost entries that it had flushed. */
  onStep(node: NodeId, events: readonly NodeEvent[], effects: readonly Effect[], mayBranch: boolean): void {
    for (const group of this.#simulator.tablesOf(node)?.groups.values() ?? []) {
      const { replica } = group;
      const { log, leads, host } = replica;
      const before = this.#seen.get(replica);
      if (before !== undefined && log.hasRows) this.#count("got its copy");
      // No entry of the current term is ever truncated.
      if (log.hasRows && before?.lastTerm === replica.term && log.last.index < before.last && events.length === 1)
        if (!mayBranch && log.last.term > 0) this.#fail(node, `loses entry ${before.last} with its snapshot`);
      if (!log.isLogOnly) {
        this.#seen.delete(replica);
        continue;
      }
      const committed = log.entriesFrom(log.base.index + 1, Infinity, log.commitIndex);
      const isFull = committed.reduce((sum, entry) => sum + entryWeight(entry), 0) >= host.logReplicaBytesMax;
      const now = { base: log.base.index, last: log.last.index, lastTerm: log.last.term, isFull, leads };
      this.#seen.set(replica, now);
      if (events.some(({ kind }) => kind === "message-received") && before === undefined) this.#count("began");
      if (isFull) this.#count("at its bound");
      if (leads && before?.leads === false) this.#count("elected");
      if (before !== undefined && now.last > before.last && votersOf(log.committedConfig).includes(node))
        this.#count(host.isLogOnly === true ? "voted for good" : "voted while copying");
      if (before === undefined) continue;
      this.#checkServesNothing(node, group, effects);
      const appends = events.flatMap((event) => appendIn(event, replica.group) ?? []);
      if (appends.length !== 1 || appends[0]!.message.orders?.seats !== undefined) continue;
      const { from, message } = appends[0]!;
      if (before.isFull && now.base === before.base && now.last > before.last && !leads && !message.orders?.isUrgent)
        this.#fail(node, "takes entries beyond its bound");
      if (now.base > before.base && !mayBranch && replica.group === 0) this.#checkDrop(node, replica, from);
    }
  }

  #checkServesNothing(node: NodeId, { replica, wakeAt }: Group, effects: readonly Effect[]): void {
    if (replica.role === "leading") this.#fail(node, "serves as the leader");
    if (replica.leads && wakeAt === Infinity && replica.disk.isIdle) this.#fail(node, "stays the leader");
    for (const effect of effects) {
      if (effect.kind === "send" && effect.message.kind === "table-message" && effect.message.topic === "stand")
        this.#count("handed over");
      const result = resultIn(effect);
      // A resignation and a repeated recovery are answered as "written" by any node.
      if (result === undefined || !("report" in result) || result.outcome === "written") continue;
      if (result.report.by === node && (result.report.group ?? 0) === replica.group) this.#fail(node, "serves a read");
    }
  }

  #checkDrop(node: NodeId, { era, term, log }: Replica, leader: NodeId): void {
    const leaders = this.#simulator.tablesOf(leader)?.group?.replica;
    if (leaders?.leads !== true || leaders.term !== term || !votersOf(leaders.log.config).includes(node)) return;
    // A log replica that is being replaced acknowledges only beside the old voters.
    const { now, old = [] } = leaders.log.config;
    for (const { node: voter } of now.some((seat) => seat.node === node) ? now : old) {
      const { isVoid, hasRows, last, era: its } = this.#ballots.flushed(voter);
      if (hasRows && !isVoid && its === era && last.index < log.base.index)
        this.#fail(node, `drops entry ${log.base.index}, which ${this.#simulator.nameOf(voter)} lacks`);
    }
  }

  #fail(node: NodeId, what: string): never {
    throw new InvariantViolation("log-replica", `the log replica ${this.#simulator.nameOf(node)} ${what}`);
  }
}

function appendIn(event: NodeEvent, group: number) {
  if (event.kind !== "message-received" || event.message.kind !== "table-message") return undefined;
  const message = event.message.topic === "append" ? (JSON.parse(event.message.text) as GroupMessage) : undefined;
  return message?.type === "append" && message.group === group ? { from: event.from, message } : undefined;
}

function resultIn(effect: Effect): TableResult | undefined {
  if (effect.kind === "answer") return effect.what.kind === "table-result" ? effect.what.result : undefined;
  if (effect.kind !== "send" || effect.message.kind !== "table-message" || effect.message.topic !== "reply")
    return undefined;
  return (JSON.parse(effect.message.text) as { result: TableResult }).result;
}
