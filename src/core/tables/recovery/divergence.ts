/**
 * Detects and resolves diverged histories (branches) within one era. They arise when a voter's disk is restored from a
 * backup, which Raft does not allow for.
 *
 * 1. The leader sends its term history in its first message to a follower, and the follower compares it with its own
 *    before changing anything. Status messages carry the end of the sender's history, so a leader stops serving as soon
 *    as it meets a replica that contradicts it.
 * 2. A follower whose branch has changed no items simply stops voting until it has a new snapshot.
 * 3. Otherwise the follower reports how many items it would lose. The branch that would lose more wins, and the older
 *    one wins a tie. So a fresh restore yields to the newer replica, but a month of work does not yield to a forgotten
 *    tab.
 * 4. The winner begins a new era. That invalidates the change cursors of both branches, and makes the nodes of the
 *    losing branch hand in their items for `leftBehind()`.
 *
 * Gossip can also reveal that a node's disk was rolled back, but not whether the tables have changed since. Such a node
 * stops trusting its disk. If it is the only voter, that stops the tables until an operator recovers them. So it first
 * pauses for COMPARING_MS, in case the peer that revealed the rollback has a replica to compare with.
 *
 * Limits: one status per peer.
 */

import type { Millis, NodeId } from "../../dynamo/protocol/identifiers.ts";
import type { MessageOf } from "../group-message.ts";
import { type History, agreedUpTo, branchedAt, hasDiverged } from "../raft/term-history.ts";
import type { Leader } from "../raft/leader.ts";
import { isQuorum } from "../raft/quorum.ts";
import type { Replica } from "../raft/replica.ts";
import { changedAfter } from "./left-behind.ts";

const COMPARING_MS = 3_000;

type LeadersMessage = MessageOf<"append" | "copy" | "dismiss">;

export class Divergence {
  readonly #replica: Replica;
  /** What peers have reported about their logs since the last comparison. Only a leader can evaluate it. */
  readonly #statuses = new Map<NodeId, { era: string; history: History; committed: number }>();
  /** The leader to which this node has reported its branch, and whether it has yielded. */
  #challenged: { readonly leader: NodeId; readonly era: string; readonly hasConceded?: true } | undefined;
  #isRolledBack = false;
  /** Whether this node has met a replica of another branch since it started. */
  #hasMetBranch = false;
  /** When the pause ends; Infinity if there is none. */
  wakeAt: Millis = Infinity;

  constructor(replica: Replica) {
    this.#replica = replica;
  }

  get memory(): unknown {
    return [this.#statuses, this.#challenged, this.#isRolledBack, this.#hasMetBranch, this.wakeAt];
  }

  get isPausing(): boolean {
    return this.wakeAt < Infinity;
  }

  /** A peer knows a later incarnation of this node than its disk does, so the disk was rolled back. */
  onRollback(): void {
    if (this.#isRolledBack) return;
    this.#isRolledBack = true;
    const { log, host } = this.#replica;
    if (log.hasRows && isQuorum(log.config, (node) => node === host.self)) this.wakeAt = host.now + COMPARING_MS;
    else this.#replica.distrustDisk();
    this.advance();
  }

  /**
   * This node creates the group although it knows of its rollback. The lost disk cannot have had anything of the group.
   */
  ignoreRollback(): void {
    this.#isRolledBack = true;
  }

  /** Ends the pause when it is due. Pass `true` to end it now, before voting for or following another node. */
  advance(isOver = false): void {
    if (!this.isPausing || !(isOver || this.#hasMetBranch || this.#replica.host.now >= this.wakeAt)) return;
    this.wakeAt = Infinity;
    if (!this.#hasMetBranch) this.#replica.distrustDisk();
  }

  // On a follower

  /** Returns true if the message must not be applied, because it would overwrite items of another branch. */
  refuses(from: NodeId, message: LeadersMessage): boolean {
    const replica = this.#replica;
    const { log, host, era, isDoubtful } = replica;
    if (message.history === undefined || !replica.contradicts(message.history)) {
      this.#challenged = undefined;
      this.advance(true);
      return false;
    }
    this.#hasMetBranch = true;
    const agreed = agreedUpTo(log.history, log.last.index, message.history);
    const items = changedAfter(log, era, agreed).length;
    if (this.#challenged?.era !== era) replica.note("diverged");
    this.#challenged = { leader: from, era };
    if (items === 0) {
      // This node may be the one that was restored, and may have forgotten a vote.
      replica.distrustDisk();
      return false;
    }
    // A log replica could not continue its branch, so it yields like an untrusted replica, and hands in its items.
    const branch = { agreed, items, wall: branchedAt(log.history, agreed), isDoubtful: isDoubtful || log.isLogOnly };
    const nothing = { round: 0, upTo: 0, mayLead: false, wall: host.wall };
    replica.send(from, { type: "append-reply", state: "diverged", branch, ...nothing });
    return true;
  }

  /** Returns true if this node should begin a new era: the leader has conceded, and no quorum exists without it. */
  onStatus(from: NodeId, { era, history, committed = 0, concedes }: MessageOf<"news">): boolean {
    const { log, isDoubtful, reachesLeader } = this.#replica;
    if (history === undefined) this.#statuses.delete(from);
    else this.#statuses.set(from, { era, history, committed });
    if (this.#challenged?.era !== era) return false;
    const { leader: loser, hasConceded } = this.#challenged;
    if (concedes === true && from === loser) this.#challenged = { leader: loser, era, hasConceded: true };
    // The loser's followers may report only after it has conceded.
    else if (hasConceded !== true || reachesLeader) return false;
    // If a quorum does exist, it elects a leader for this branch, and the loser joins as an untrusted follower.
    return log.hasRows && !isDoubtful && !isQuorum(log.config, (node) => node !== loser && !this.#refusesVote(node));
  }

  /** Whether the node is on another branch that may look newer than this one, so that it may refuse its vote. */
  #refusesVote(node: NodeId): boolean {
    const { log, era } = this.#replica;
    const status = this.#statuses.get(node);
    if (status?.era !== era || !hasDiverged(status.history, status.committed, log.history)) return false;
    return (status.history.starts.at(-1)?.[1] ?? 0) >= log.last.term;
  }

  onPeerLost(node: NodeId): void {
    this.#statuses.delete(node);
  }

  // On the leader

  /** Makes the leader probe each peer whose status contradicts the leader's log. */
  compareStatuses(leader: Leader): void {
    const { log, era } = this.#replica;
    this.#challenged = undefined;
    for (const [node, status] of this.#statuses)
      if (status.era === era && hasDiverged(status.history, status.committed, log.history)) {
        this.#hasMetBranch = true;
        leader.dispute(node);
      }
    this.#statuses.clear();
  }

  /** Returns true if the leader's branch wins, so that it should begin a new era. Otherwise the leader steps down. */
  onReport(from: NodeId, branch: NonNullable<MessageOf<"append-reply">["branch"]>): boolean {
    const replica = this.#replica;
    const items = changedAfter(replica.log, replica.era, branch.agreed).length;
    const isOlder = branchedAt(replica.log.history, branch.agreed) < branch.wall;
    this.#hasMetBranch = true;
    replica.note("diverged");
    const wins = branch.isDoubtful || items > branch.items || (items === branch.items && isOlder);
    if (wins && replica.log.hasRows) return true;
    replica.concededTo = from;
    replica.distrustDisk();
    return false;
  }
}
