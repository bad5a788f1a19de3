/**
 * Bootstraps the group on the first table request. Two groups could each sell the last ticket, so the founder needs
 * promises from a majority of the servers or, if there is no server, of the members. It also needs such a majority
 * among the acquainted members alone (`dynamo/membership/acquaintance.ts`). A node promises only once, and flushes
 * that.
 *
 * If two nodes try at the same time, the one with the higher id gives up and promises the other. The promises that it
 * has collected then count for the other node.
 *
 * Majorities need not intersect if the cluster grows, and a founder may serve writes before any member hears of its
 * group. A promise is then the only sign of that group. Members therefore pass their promises on to newcomers, and no
 * node bootstraps while it knows of a promise to a rival that has neither given up nor departed.
 *
 * Limits: one attempt at a time, and one reply per member.
 *
 * One gap remains. If the group is founded just as a server or a majority of newcomers joins, the electors may confirm
 * them before the founder knows of them, or before the group is announced. If the link between the two sides fails
 * right then, both can found a group. When they meet, one side's writes are left behind.
 */

import { electorsAmong } from "../../dynamo/membership/acquaintance.ts";
import type { Millis, NodeId } from "../../dynamo/protocol/identifiers.ts";
import type { GroupMember } from "../group-host.ts";
import { type Configuration, countOf, isEnough, isQuorum, weakestCount } from "../raft/quorum.ts";
import type { Replica } from "../raft/replica.ts";
import type { Seat, VoteCount } from "../table-request.ts";

/** How long the founder also waits for members whose promise it does not need, in case one knows of a group. */
const REPLY_WAIT_MS = 1_000;
/**
 * A server needs no promise but its own. If it has only just joined, the news of an existing group may still be on its
 * way, so it asks again while most reachable members are silent. The number of attempts is limited, because a member
 * with a full disk never replies.
 */
const SILENT_ATTEMPTS_MAX = 5;

export class Bootstrap {
  readonly #replica: Replica;
  /** The members that were asked, and the node that each has promised. */
  readonly #replies = new Map<NodeId, NodeId | undefined>();
  /** The members to which this node has passed on its promise since their link last changed. */
  readonly #promiseSentTo = new Set<NodeId>();
  #silentAttempts = 0;
  wakeAt: Millis = Infinity;

  constructor(replica: Replica) {
    this.#replica = replica;
  }

  get memory(): unknown {
    return [this.#replies, this.#promiseSentTo, this.#silentAttempts, this.wakeAt];
  }

  get count(): VoteCount {
    // The group of a partition is founded by a split, so a node that has not heard of it can only wait.
    if (this.#replica.group !== 0) return { needed: 1, reached: [], missing: [] };
    const reachable = (node: NodeId): boolean => this.#replica.host.reachable(node);
    const witnesses = this.#witnesses().map(({ node }) => ({ node, votes: 1 }));
    // A single witness is enough to tell this node about the existing group.
    if (witnesses.length > 0) return { ...countOf(witnesses, reachable), needed: 1 };
    const count = weakestCount(this.#electors(), reachable);
    const missing = this.missingFounders.map((node) => ({ node, votes: 1 }));
    return isEnough(count) && missing.length > 0 ? { needed: missing.length, reached: [], missing } : count;
  }

  /** The unreachable nodes that may have bootstrapped a group. A removal or a recovery ends the wait for them. */
  get missingFounders(): NodeId[] {
    const { host, era } = this.#replica;
    if (era !== "") return [];
    const { founder } = this;
    return (founder === host.self ? this.#rivals() : [founder]).filter((node) => !host.reachable(node));
  }

  /**
   * The node that should bootstrap the group, as far as this node knows. A server is preferred: it can decide alone.
   */
  get founder(): NodeId {
    const { host } = this.#replica;
    const servers = host.members().filter(({ node, isServer }) => isServer && host.reachable(node));
    return this.#promised() ?? servers[0]?.node ?? host.self;
  }

  /** Whether this node is a member that has no sign of a group, from its own disk or from any other member. */
  get knowsOfNoGroup(): boolean {
    const { era, host, isDoubtful } = this.#replica;
    return era === "" && !host.isLight && !isDoubtful && this.#witnesses().length === 0;
  }

  /** Starts an attempt if this node is the founder. Called when a request is waiting for the group. */
  begin(): void {
    const replica = this.#replica;
    const { host } = replica;
    // A node whose stored state is corrupt must not bootstrap, because it may have had tables.
    if (replica.isDoubtful || this.wakeAt < Infinity || this.founder !== host.self || !isEnough(this.count)) return;
    if (this.#witnesses().length > 0 || host.isOutdated?.() === true) return;
    this.#promise(host.self);
    this.wakeAt = host.now + REPLY_WAIT_MS;
    for (const { node } of host.members().filter((member) => host.reachable(member.node))) {
      this.#replies.set(node, this.#replies.get(node));
      replica.send(node, { type: "found" });
    }
  }

  onRequest(from: NodeId): void {
    if (this.#replica.isDoubtful) return;
    const promised = this.#promised();
    if (promised === undefined) this.#promise(from);
    else this.#yieldTo(from);
    this.#replica.send(from, { type: "found-reply", promised: this.#replica.promised! });
  }

  onReply(from: NodeId, promised: NodeId): void {
    const { host, era, isDoubtful } = this.#replica;
    if (era !== "" || isDoubtful) return;
    const own = this.#promised();
    if (own === host.self || this.#replies.has(from)) this.#replies.set(from, promised);
    // A promise that was passed on has the same effect as a request from the founder that it names.
    if (own === undefined && !host.hasDeparted(promised)) this.#promise(promised);
    if (promised === from) this.#yieldTo(from);
  }

  onLinkChanged(node: NodeId): void {
    this.#promiseSentTo.delete(node);
  }

  /** Passes this node's promise on, because the founder may not know of the members that this node now reaches. */
  onMembers(): void {
    const { host, isDoubtful } = this.#replica;
    const promised = this.#promised();
    if (promised === undefined || promised === host.self || isDoubtful) return;
    for (const { node } of host.members()) {
      if (node === host.self || node === promised || this.#promiseSentTo.has(node) || !host.reachable(node)) continue;
      this.#promiseSentTo.add(node);
      this.#replica.send(node, { type: "found-reply", promised });
    }
  }

  /** Returns true if this node should bootstrap the group now. */
  advance(): boolean {
    const { host, era, promised } = this.#replica;
    if (this.wakeAt === Infinity) return false;
    const isOpen = era === "" && promised === host.self && this.#witnesses().length === 0;
    const isOver = host.now >= this.wakeAt;
    const silent = [...this.#replies].filter(([node, reply]) => reply === undefined && host.reachable(node)).length;
    const hasAll = silent === 0;
    let founds = isOpen && (isOver || hasAll) && isQuorum(this.#electors(), (node) => this.#supports(node));
    if (this.#rivals().length > 0) founds = false;
    // The node may have become outdated during this attempt.
    if (host.isOutdated?.() === true) founds = false;
    if (founds && 2 * silent >= this.#replies.size) founds = ++this.#silentAttempts >= SILENT_ATTEMPTS_MAX;
    if (founds || isOver || !isOpen) this.wakeAt = Infinity;
    if (founds || !isOpen) this.#replies.clear();
    return founds;
  }

  /** Whether the node has promised this node, directly or through founders that have given up. */
  #supports(node: NodeId): boolean {
    let promised = this.#replies.get(node);
    for (let i = 0; i < this.#replies.size && promised !== undefined; i++, promised = this.#replies.get(promised))
      if (promised === this.#replica.host.self) return true;
    return false;
  }

  /** The other founders that the replies name. Only a founder's own reply shows that it has given up. */
  #rivals(): NodeId[] {
    const { host } = this.#replica;
    return [...new Set(this.#replies.values())]
      .filter((node) => node !== undefined)
      .filter((node) => node !== host.self && !host.hasDeparted(node) && (this.#replies.get(node) ?? node) === node);
  }

  #yieldTo(rival: NodeId): void {
    const { host, promised } = this.#replica;
    if (promised === host.self && rival < host.self) this.#promise(rival);
  }

  /** The node that this node has promised. The promise lapses when that node leaves the cluster or is removed. */
  #promised(): NodeId | undefined {
    const { host, promised } = this.#replica;
    return promised === undefined || host.hasDeparted(promised) ? undefined : promised;
  }

  #promise(node: NodeId): void {
    if (this.#replica.promised === node) return;
    this.#replica.promised = node;
    this.#promiseSentTo.clear();
    this.#replica.disk.changed("strict");
  }

  /** The other members that have announced through gossip that a group exists. */
  #witnesses(): GroupMember[] {
    const { host } = this.#replica;
    return host.members().filter(({ node, acquaintance }) => acquaintance === "knows-tables" && node !== host.self);
  }

  #electors(): Configuration {
    const members = this.#replica.host.members();
    const acquainted = members.filter(({ acquaintance }) => acquaintance !== "newcomer");
    return { now: electorsOf(members), old: acquainted.length > 0 ? electorsOf(acquainted) : undefined };
  }
}

function electorsOf(members: readonly GroupMember[]): Seat[] {
  return electorsAmong(members, ({ isServer }) => isServer).map(({ node }) => ({ node, votes: 1 }));
}
