/**
 * The first request to a table founds the group. Two groups would each sell the last ticket, so the founder needs the
 * promises of more than half of the servers or, without a server, of the members. It needs the same majority among
 * the acquainted members alone (`membership/acquaintance.ts`). A node promises once, on its disk.
 *
 * Of two that try at once, the one with the higher id gives up and promises the other; the promises that it has then
 * count for that one. Limits: one attempt at a time, and one reply for each member.
 */

import { electorsAmong } from "../membership/acquaintance.ts";
import type { Millis, NodeId } from "../protocol/identifiers.ts";
import type { GroupMember } from "./group-host.ts";
import type { Replica } from "./replica.ts";
import { type Seats, countOf, isEnough, isQuorum, weakestCount } from "./seats.ts";
import type { Seat, VoteCount } from "./table-request.ts";

/** How long the founder also waits for members that need not agree: one of them may know of a group. */
const PATIENCE_MS = 1_000;

export class Founding {
  readonly #replica: Replica;
  /** The members that were asked, and whom each has promised. */
  readonly #replies = new Map<NodeId, NodeId | undefined>();
  wakeAt: Millis = Infinity;

  constructor(replica: Replica) {
    this.#replica = replica;
  }

  get memory(): unknown {
    return [this.#replies, this.wakeAt];
  }

  get count(): VoteCount {
    const reachable = (node: NodeId): boolean => this.#replica.host.reachable(node);
    const witnesses = this.#witnesses().map(({ node }) => ({ node, votes: 1 }));
    // Any one of them can tell this node of the group.
    return witnesses.length > 0
      ? { ...countOf(witnesses, reachable), needed: 1 }
      : weakestCount(this.#electors(), reachable);
  }

  /** The node that should found the group, as far as this one knows. A server does, because it can decide alone. */
  get founder(): NodeId {
    const { host } = this.#replica;
    const servers = host.members().filter(({ node, isServer }) => isServer && host.reachable(node));
    return this.#promised() ?? servers[0]?.node ?? host.self;
  }

  /** A request waits for the group. */
  want(): void {
    const replica = this.#replica;
    const { host } = replica;
    // A disk whose state is damaged may have had tables.
    if (replica.isDoubtful || this.wakeAt < Infinity || this.founder !== host.self || !isEnough(this.count)) return;
    if (this.#witnesses().length > 0) return;
    this.#promise(host.self);
    this.wakeAt = host.now + PATIENCE_MS;
    for (const { node } of host.members().filter((member) => host.reachable(member.node))) {
      this.#replies.set(node, this.#replies.get(node));
      replica.send(node, { type: "found" });
    }
  }

  onAsked(from: NodeId): void {
    if (this.#replica.isDoubtful) return;
    const promised = this.#promised();
    if (promised === undefined) this.#promise(from);
    else this.#giveWay(from);
    this.#replica.send(from, { type: "found-reply", promised: this.#replica.promised! });
  }

  onReply(from: NodeId, promised: NodeId): void {
    if (this.#replies.has(from)) this.#replies.set(from, promised);
    if (promised === from) this.#giveWay(from);
  }

  /** True if this node is to found the group now. */
  advance(): boolean {
    const { host, era, promised } = this.#replica;
    if (this.wakeAt === Infinity) return false;
    const isOpen = era === "" && promised === host.self && this.#witnesses().length === 0;
    const isOver = host.now >= this.wakeAt;
    const hasAll = [...this.#replies].every(([node, reply]) => reply !== undefined || !host.reachable(node));
    const founds = isOpen && (isOver || hasAll) && isQuorum(this.#electors(), (node) => this.#backs(node));
    if (founds || isOver || !isOpen) this.wakeAt = Infinity;
    if (founds || !isOpen) this.#replies.clear();
    return founds;
  }

  /** Whether its promise leads to this node, also by way of those that have given up. */
  #backs(node: NodeId): boolean {
    let promised = this.#replies.get(node);
    for (let i = 0; i < this.#replies.size && promised !== undefined; i++, promised = this.#replies.get(promised))
      if (promised === this.#replica.host.self) return true;
    return false;
  }

  #giveWay(rival: NodeId): void {
    const { host, promised } = this.#replica;
    if (promised === host.self && rival < host.self) this.#promise(rival);
  }

  /** A promise ends when its receiver has left the cluster or was removed. */
  #promised(): NodeId | undefined {
    const { host, promised } = this.#replica;
    return promised === undefined || host.hasDeparted(promised) ? undefined : promised;
  }

  #promise(node: NodeId): void {
    if (this.#replica.promised === node) return;
    this.#replica.promised = node;
    this.#replica.disk.changed("strict");
  }

  /** The other members that have published that a group exists. */
  #witnesses(): GroupMember[] {
    const { host } = this.#replica;
    return host.members().filter(({ node, acquaintance }) => acquaintance === "knows-tables" && node !== host.self);
  }

  #electors(): Seats {
    const members = this.#replica.host.members();
    const acquainted = members.filter(({ acquaintance }) => acquaintance !== "newcomer");
    return { now: seatsOf(members), old: acquainted.length > 0 ? seatsOf(acquainted) : undefined };
  }
}

function seatsOf(members: readonly GroupMember[]): Seat[] {
  return electorsAmong(members, ({ isServer }) => isServer).map(({ node }) => ({ node, votes: 1 }));
}
