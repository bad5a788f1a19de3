/**
 * Cluster merge: what a node does when it learns of members that founded the same cluster separately. The views become
 * one at once. But a holder of a partition lacks what was written on the other side, and would answer that a key does
 * not exist. States towards each other member, in order:
 *
 *   telling     it is asked whether it knows of both sides, which it does if it knows this node's entry of the merge
 *   comparing   if it is from the other side: what both hold is compared, and what is missing here is fetched
 *   finished
 *
 * Until all reachable members are finished, this node does not serve reads of the partitions concerned, and gets of its
 * callers wait. A node that restarts begins again with all members, because it does not store how far it was. Limits:
 * one question and one exchange with each member at a time; ATTEMPTS_MAX failures of each.
 *
 * A member that returns from dormancy is in the same position towards all others, because they kept no hints for it.
 * They do not know that they lack its writes, so it also sends them what only it has.
 */

import { partitionOf, positionOf } from "../ring/address.ts";
import type { ForwardedRequest, ForwardingPlan } from "../requests/forwarded-request.ts";
import type { Millis, NodeId, Partition, RequestId } from "../protocol/identifiers.ts";
import { type Member, holds, isGone, memberOf } from "./membership.ts";
import type { MerkleForest } from "../repair/merkle-forest.ts";
import type { KnownReply } from "../protocol/message.ts";
import type { TreeExchange } from "../repair/tree-exchange.ts";
import type { Environment } from "../protocol/environment.ts";

const AGAIN_MS = 100;
/** A member that was just discovered has no link yet. This node waits this long for the first one. */
const FIRST_LINK_MS = 3_000;
/**
 * After so many failures this node no longer waits for a member, so that one broken disk does not stop all reads.
 * Anti-entropy brings what that member has.
 */
const ATTEMPTS_MAX = 100;

export interface ClusterMergeActions {
  /** Continues a get that has waited. Without `plan` this node coordinates it. */
  resume(request: RequestId, what: ForwardedRequest, plan: ForwardingPlan | undefined, timeoutMs: Millis): void;
  /** The get has waited until its timeout. */
  expired(request: RequestId): void;
  /** This node now has partitions that it holds but does not serve reads of, or no longer has any. */
  changed(): void;
}

interface Other {
  readonly isStranger: boolean;
  /** When this node first heard of it; undefined if it knew it before the merge. */
  readonly heardAt: Millis | undefined;
  asked: { readonly request: RequestId; readonly at: Millis } | undefined;
  /** The member knows of both sides. */
  aware: boolean;
  comparing: { readonly serial: number; readonly failures: ReadonlyMap<Partition, number> } | undefined;
  /** Partitions that were compared. The comparison is valid once all stores up to `store` are durable. */
  readonly compared: Map<Partition, { readonly store: number; readonly failures: number }>;
  attempts: number;
}

interface Waiting {
  readonly what: ForwardedRequest;
  readonly plan: ForwardingPlan | undefined;
  readonly deadline: Millis;
}

type Exchange = Pick<TreeExchange, "start">;

export class ClusterMerge {
  readonly #env: Environment;
  readonly #forest: MerkleForest;
  readonly #exchange: Exchange;
  readonly #node: ClusterMergeActions;
  readonly #others = new Map<NodeId, Other>();
  readonly #waiting = new Map<RequestId, Waiting>();
  /** This node's entry at the merge: a member that knows it knows of both sides. */
  #incarnation = 0;
  #version = 0;
  #serials = 0;
  #isBehind = false;
  #hasReturned = false;

  constructor(env: Environment, forest: MerkleForest, exchange: Exchange, actions: ClusterMergeActions) {
    this.#env = env;
    this.#forest = forest;
    this.#exchange = exchange;
    this.#node = actions;
  }

  /** True while this node holds partitions that it does not serve reads of. */
  get isBehind(): boolean {
    return this.#isBehind;
  }

  /** Unfinished members and waiting gets. */
  get size(): number {
    return this.#others.size + this.#waiting.size;
  }

  get memory(): unknown {
    const entry = [this.#incarnation, this.#version];
    return [this.#others, this.#waiting, entry, this.#serials, this.#isBehind, this.#hasReturned];
  }

  /** This node has restarted, and its cluster was once two: any member may have what it lacks. */
  restart(): void {
    this.#begin(() => ({ isStranger: true, heardAt: undefined }));
  }

  /** This node has learned that it was dormant. */
  onReturned(): void {
    this.#hasReturned = true;
    this.restart();
  }

  /** This node has just learned of these members from the other side. */
  begin(strangers: ReadonlySet<NodeId>): void {
    this.#begin((node) =>
      strangers.has(node)
        ? { isStranger: true, heardAt: this.#env.now }
        : { isStranger: this.#others.get(node)?.isStranger === true, heardAt: this.#others.get(node)?.heardAt },
    );
  }

  #begin(asWhat: (node: NodeId) => Pick<Other, "isStranger" | "heardAt">): void {
    const { ring, self } = this.#env;
    const own = ring === undefined ? undefined : memberOf(ring.view, self);
    if (ring === undefined || own === undefined || isGone(own)) return;
    this.#incarnation = own.incarnation;
    this.#version = own.version;
    for (const { node } of ring.view.members) {
      if (node === self) continue;
      this.#others.set(node, {
        ...asWhat(node),
        asked: undefined,
        aware: false,
        comparing: undefined,
        compared: new Map(),
        attempts: 0,
      });
    }
    this.#env.timers.set("merge", this.#env.now);
  }

  /** True when a member that can be asked may have records of the partition that this node lacks. */
  isApart(partition: Partition): boolean {
    return this.#isOpenFor(partition, (other) => other.isStranger && !this.#isCompared(other, partition));
  }

  /** Partitions that this node holds but does not serve reads of. */
  apart(): Partition[] {
    const { ring, self } = this.#env;
    const own = ring === undefined ? undefined : memberOf(ring.view, self);
    if (ring === undefined || own === undefined || this.#others.size === 0) return [];
    return [...ring.view.claims.keys()].filter((partition) => holds(own, partition) && this.isApart(partition));
  }

  /** True when the get has to wait. It is kept here, and resumed or expired later. */
  delays(request: RequestId, what: ForwardedRequest, plan: ForwardingPlan | undefined, timeoutMs: Millis): boolean {
    if (what.kind !== "get" || !this.#isUncertain(what)) return false;
    this.#waiting.set(request, { what, plan, deadline: this.#env.now + timeoutMs });
    this.#arm();
    return true;
  }

  /** A member that can be asked again may have what this node lacks. */
  onPeerUp(): void {
    if (this.#others.size === 0) return;
    this.#evaluate();
    this.#arm();
  }

  onPeerDown(node: NodeId): void {
    const other = this.#others.get(node);
    if (other === undefined) return;
    other.asked = undefined;
    other.comparing = undefined;
    this.#arm();
  }

  onTimer(): void {
    const { ring, self } = this.#env;
    const own = ring === undefined ? undefined : memberOf(ring.view, self);
    let busy = false;
    for (const [node, other] of this.#others) {
      const member = ring === undefined ? undefined : memberOf(ring.view, node);
      if (own === undefined || member === undefined || isGone(member) || other.attempts >= ATTEMPTS_MAX) {
        this.#others.delete(node);
        continue;
      }
      const due = other.isStranger ? this.#due(own, member, other) : [];
      if (other.aware && due.length === 0) {
        // If it stayed, a later change of the ring would stop reads of a partition while nothing compares it.
        this.#others.delete(node);
        continue;
      }
      if (!this.#isThere(node, other)) continue;
      busy = true;
      if (!this.#env.reachable(node)) continue;
      if (!other.aware) this.#ask(node, other, own);
      else this.#compare(node, other, due);
    }
    this.#evaluate();
    this.#resume();
    if (busy || this.#waiting.size > 0) this.#arm();
  }

  #evaluate(): void {
    const isBehind = this.apart().length > 0;
    if (isBehind === this.#isBehind) return;
    this.#isBehind = isBehind;
    this.#node.changed();
  }

  onReply(from: NodeId, { request, known }: KnownReply): void {
    const other = this.#others.get(from);
    if (other?.asked?.request !== request) return;
    other.asked = undefined;
    other.aware = known;
    if (known) this.#env.timers.set("merge", this.#env.now);
    else other.attempts++;
  }

  onExchanged(node: NodeId, serial: number, settled: boolean): void {
    const other = this.#others.get(node);
    const { comparing } = other ?? {};
    if (other === undefined || comparing?.serial !== serial) return;
    other.comparing = undefined;
    const store = this.#forest.begun;
    if (!settled) other.attempts++;
    else for (const [partition, failures] of comparing.failures) other.compared.set(partition, { store, failures });
    this.#env.timers.set("merge", this.#env.now);
  }

  /** Partitions that both hold and that are not compared yet. */
  #due(own: Member, member: Member, other: Other): Partition[] {
    const partitions = this.#env.ring?.view.claims.length ?? 0;
    const due: Partition[] = [];
    for (let p = 0; p < partitions; p++)
      if (holds(own, p) && holds(member, p) && !this.#isCompared(other, p)) due.push(p);
    return due;
  }

  #ask(node: NodeId, other: Other, own: Member): void {
    const { now, config } = this.#env;
    if (other.asked !== undefined && now - other.asked.at < config.transferTimeoutMs / 2) return;
    const request = this.#env.nextRequest();
    other.asked = { request, at: now };
    const { incarnation } = own;
    const version = incarnation === this.#incarnation ? this.#version : own.version;
    this.#env.send(node, { kind: "known-request", request, incarnation, version }, "foreground");
  }

  #compare(node: NodeId, other: Other, due: readonly Partition[]): void {
    if (other.comparing !== undefined) return;
    // Partitions whose comparison only waits for the disk are not compared again.
    const open = due.filter((p) => other.compared.get(p)?.failures !== this.#forest.failuresIn(p));
    if (open.length === 0) return;
    const serial = ++this.#serials;
    other.comparing = { serial, failures: new Map(open.map((p) => [p, this.#forest.failuresIn(p)])) };
    const direction = this.#hasReturned ? "both" : "pull";
    if (!this.#exchange.start(node, open, direction, { kind: "merge", serial })) other.comparing = undefined;
  }

  #isCompared({ compared }: Other, partition: Partition): boolean {
    const at = compared.get(partition);
    if (at === undefined || at.failures !== this.#forest.failuresIn(partition)) return false;
    return this.#forest.settledUpTo(at.store) && !this.#forest.isDoubtful(partition);
  }

  /** A quorum member that does not know of both sides would answer for its own side alone. */
  #isUncertain({ key }: ForwardedRequest): boolean {
    const partition = partitionOf(positionOf(key), this.#env.ring?.view.claims.length ?? 1);
    const counts = this.#env.ring?.preferenceList(partition).counted.includes(this.#env.self) === true;
    return this.#isOpenFor(partition, (other) => !other.aware) || (counts && this.isApart(partition));
  }

  #isOpenFor(partition: Partition, isOpen: (other: Other) => boolean): boolean {
    if (this.#others.size === 0) return false;
    return (this.#env.ring?.preferenceList(partition).counted ?? []).some((node) => {
      const other = this.#others.get(node);
      return other !== undefined && this.#isThere(node, other) && isOpen(other);
    });
  }

  #isThere(node: NodeId, { heardAt }: Other): boolean {
    return this.#env.reachable(node) || (heardAt !== undefined && this.#env.now - heardAt < FIRST_LINK_MS);
  }

  #resume(): void {
    for (const [request, { what, plan, deadline }] of [...this.#waiting]) {
      const leftMs = deadline - this.#env.now;
      if (leftMs > 0 && this.#isUncertain(what)) continue;
      this.#waiting.delete(request);
      if (leftMs > 0) this.#node.resume(request, what, plan, leftMs);
      else this.#node.expired(request);
    }
  }

  #arm(): void {
    if (!this.#env.timers.has("merge")) this.#env.timers.set("merge", this.#env.now + AGAIN_MS);
  }
}
