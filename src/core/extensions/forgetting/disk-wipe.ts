/**
 * The part of a purge that removes deleted values from a keeping server's files. Stages:
 *
 *   compacting  each table group drops its log entries, and rewrites the pages that those have changed
 *   wiping      the host overwrites what is left of replaced rows
 *
 * A wipe that cannot finish ends as "failed", because forgetting stands still for as long as it lasts.
 */

import type { DiskOwner } from "../../dynamo/protocol/disk-owner.ts";
import type { Environment } from "../../dynamo/protocol/environment.ts";
import type { Millis, Ticket } from "../../dynamo/protocol/identifiers.ts";
import type { Group } from "../../tables/group.ts";

/** How long the groups may make no progress. It covers an election, and the wait for the old leader's lease. */
const PATIENCE_MS: Millis = 10_000;

/** Calls `act` for each table group of the node. Returns false if the node has not loaded its tables yet. */
export type EachGroup = (act: (group: Group) => void) => boolean;

interface Compaction {
  /** The last entry that may hold a value from before the purge. */
  readonly upTo: number;
  isStored?: () => boolean;
}

export class DiskWipe {
  #state: "compacting" | "wiping" | "done" | "failed" = "compacting";
  readonly #compactions = new Map<Group, Compaction>();
  #movedAt: Millis | undefined;
  #isCompacted = false;
  #ticket: Ticket | undefined;
  readonly #env: Environment;
  readonly #eachGroup: EachGroup;

  constructor(env: Environment, eachGroup: EachGroup) {
    this.#env = env;
    this.#eachGroup = eachGroup;
  }

  get memory(): unknown {
    return [this.#state, this.#movedAt, this.#ticket, [...this.#compactions.values()].map(({ upTo }) => upTo)];
  }

  /**
   * Takes the next step. Returns undefined until the wipe has ended. `owner` passes the result of the store to
   * `onStored`.
   */
  advance(owner: DiskOwner): "done" | "failed" | undefined {
    if (this.#state !== "compacting") return this.#state === "wiping" ? undefined : this.#state;
    const env = this.#env;
    this.#movedAt ??= env.now;
    let open = 0;
    this.#isCompacted = this.#eachGroup((group) => (open += Number(!this.#compact(group)))) && open === 0;
    if (!this.#isCompacted && env.now - this.#movedAt < PATIENCE_MS) return undefined;
    this.#state = "wiping";
    this.#ticket = env.nextTicket();
    env.askDisk(owner, { kind: "store", ticket: this.#ticket, writes: [], durability: "strict", wipes: true });
    return undefined;
  }

  /** Returns false for the store of an earlier wipe. */
  onStored(ticket: Ticket, isStored: boolean): boolean {
    if (ticket === this.#ticket) this.#state = isStored && this.#isCompacted ? "done" : "failed";
    return ticket === this.#ticket;
  }

  /** Returns whether the group's disk has no entry or page from before the purge. */
  #compact(group: Group): boolean {
    const { replica, activeLeader: leader } = group;
    const { log, disk } = replica;
    const compaction = this.#compactions.get(group);
    if (compaction?.isStored !== undefined) return compaction.isStored();
    if (!log.hasRows) return true;
    // Without a leader, this copy may lack a delete.
    if (replica.isDoubtful || (replica.leads ? leader === undefined : !replica.reachesLeader)) return false;
    if (compaction === undefined) {
      // An empty entry can stay as the last one, by which a table's history continues after a restart.
      leader?.append({ rows: [] });
      const { rows, operation, checkpoint } = log.entry(log.last.index) ?? {};
      const isEmpty = rows?.length === 0 && operation === undefined && checkpoint === undefined;
      this.#compactions.set(group, { upTo: log.last.index - Number(isEmpty) });
      return false;
    }
    const upTo = Math.min(compaction.upTo, log.last.index);
    // A follower that lacks the entries would need a whole snapshot, and would keep the deleted items until then.
    const isAwaited = leader?.followers.some(
      (node) => replica.canVote(node) && !leader.isStalled(node) && !leader.has(node, upTo),
    );
    if (log.commitIndex < upTo || isAwaited === true || disk.isFailing) return false;
    this.#movedAt = this.#env.now;
    if (log.compactUpTo(upTo)) compaction.isStored = disk.watch();
    return false;
  }
}
