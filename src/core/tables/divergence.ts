/**
 * Finds and resolves two histories within one era, which arise when a voter's disk is restored from a backup.
 *
 * 1. A leader sends its term history with its first message to a follower, and the follower compares it with its own
 *    before it changes anything. A greeting carries the end of the sender's history, so that a leader stops serving
 *    as soon as it meets a copy that contradicts it.
 * 2. A follower that has no items of its own branch just gives up its vote until it has a new copy.
 * 3. Otherwise it reports how many items it would lose. The branch that would lose more wins, and of two equal ones
 *    the older. So a fresh restore yields to the newer copy, and a month of work does not yield to a forgotten tab.
 * 4. The winner begins a new era. That ends the cursors of both branches, and makes the nodes of the losing branch
 *    hand in their items for `leftBehind()`.
 *
 * Gossip can also tell a node that its disk went back in time, but not whether the tables have changed since. Such a
 * node becomes doubtful. If it has the only vote, that would stop the tables until an operator recovers them, so it
 * first pauses for COMPARING_MS, in case the peer that has told it has a copy to compare with.
 *
 * Limits: one greeting for each peer.
 */

import type { Millis, NodeId } from "../protocol/identifiers.ts";
import type { MessageOf } from "./group-message.ts";
import { type History, agreedUpTo, branchedAt, hasDiverged } from "./history.ts";
import type { Leader } from "./leader.ts";
import type { Replica } from "./replica.ts";
import { isQuorum } from "./seats.ts";

const COMPARING_MS = 3_000;

type LeadersMessage = MessageOf<"append" | "copy" | "dismiss">;

export class Divergence {
  readonly #replica: Replica;
  /** What peers have said of their logs since this node last compared. Only a leader can judge it. */
  readonly #greetings = new Map<NodeId, { era: string; history: History; committed: number }>();
  /** The leader to which this node has reported its branch. */
  #challenged: { readonly leader: NodeId; readonly era: string } | undefined;
  #hasGoneBack = false;
  /** Since this start, this node has met a copy of another branch. */
  #hasMetBranch = false;
  /** When the pause ends; Infinity if there is none. */
  wakeAt: Millis = Infinity;

  constructor(replica: Replica) {
    this.#replica = replica;
  }

  get memory(): unknown {
    return [this.#greetings, this.#challenged, this.#hasGoneBack, this.#hasMetBranch, this.wakeAt];
  }

  get isPausing(): boolean {
    return this.wakeAt < Infinity;
  }

  /** Another node knows a later start of this one than its disk does. */
  onGoneBack(): void {
    if (this.#hasGoneBack) return;
    this.#hasGoneBack = true;
    const { log, host } = this.#replica;
    if (log.hasRows && isQuorum(log.seats, (node) => node === host.self)) this.wakeAt = host.now + COMPARING_MS;
    else this.#replica.doubt();
    this.advance();
  }

  /** Ends the pause. Pass `true` if this node is about to vote for another node, or to follow one. */
  advance(isOver = false): void {
    if (!this.isPausing || !(isOver || this.#hasMetBranch || this.#replica.host.now >= this.wakeAt)) return;
    this.wakeAt = Infinity;
    if (!this.#hasMetBranch) this.#replica.doubt();
  }

  // At a follower

  /** True if the message must not be applied, because that would overwrite items of another branch. */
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
    const items = replica.surplus(agreed).length;
    if (this.#challenged?.era !== era) replica.note("diverged");
    this.#challenged = { leader: from, era };
    if (items === 0) {
      // This node may be the restored one, and may have forgotten a vote.
      replica.doubt();
      return false;
    }
    const branch = { agreed, items, wall: branchedAt(log.history, agreed), isDoubtful };
    const nothing = { round: 0, upTo: 0, mayLead: false, wall: host.wall };
    replica.send(from, { type: "append-reply", state: "diverged", branch, ...nothing });
    return true;
  }

  /** True if this node is to begin a new era, because the leader has conceded and its vote cannot be replaced. */
  onNews(from: NodeId, { era, history, committed = 0, concedes }: MessageOf<"news">): boolean {
    const { log, isDoubtful } = this.#replica;
    if (history === undefined) this.#greetings.delete(from);
    else this.#greetings.set(from, { era, history, committed });
    if (concedes !== true || this.#challenged?.leader !== from || this.#challenged.era !== era) return false;
    // Otherwise the seats of this branch elect a leader, which then meets the loser as a doubtful follower.
    return log.hasRows && !isDoubtful && !isQuorum(log.seats, (node) => node !== from);
  }

  onPeerLost(node: NodeId): void {
    this.#greetings.delete(node);
  }

  // At the leader

  /** Makes the leader ask each peer whose greeting contradicts its log. */
  compareGreetings(leader: Leader): void {
    const { log, era } = this.#replica;
    for (const [node, greeting] of this.#greetings)
      if (greeting.era === era && hasDiverged(greeting.history, greeting.committed, log.history)) {
        this.#hasMetBranch = true;
        leader.dispute(node);
      }
    this.#greetings.clear();
  }

  /** True if the leader's branch wins, so that this node is to begin a new era. Otherwise it has stepped down. */
  onReport(from: NodeId, branch: NonNullable<MessageOf<"append-reply">["branch"]>): boolean {
    const replica = this.#replica;
    const items = replica.surplus(branch.agreed).length;
    const isOlder = branchedAt(replica.log.history, branch.agreed) < branch.wall;
    this.#hasMetBranch = true;
    replica.note("diverged");
    if (branch.isDoubtful || items > branch.items || (items === branch.items && isOlder)) return true;
    replica.concededTo = from;
    replica.doubt();
    return false;
  }
}
