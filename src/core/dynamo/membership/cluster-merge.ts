/**
 * Handles the discovery of members that bootstrapped the same cluster separately. The two views merge immediately, but
 * each holder of a partition lacks what was written on the other side, and would report those keys as missing. States
 * with respect to each other member, in order:
 *
 *   checking   the member is asked whether it has this node's entry from the merge, and so knows of both sides
 *   comparing  if the member is from the other side: shared partitions are compared, and missing records are fetched
 *   finished
 *
 * Until all reachable members are finished, this node serves no reads of the affected partitions, and its callers' gets
 * wait. Progress is not stored, so a node that restarts begins again with all members. Limits: one request and one
 * exchange per member at a time; ATTEMPTS_MAX failures per member.
 *
 * A member that returns from dormancy is in the same position, because the others kept no hints for it. They do not
 * know that they lack its writes, so it also sends them the records that only it has.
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
/** How long this node waits for the first link to a member that it has just discovered. */
const FIRST_LINK_MS = 3_000;
/**
 * After this many failures, this node stops waiting for a member, so that one broken disk does not block all reads.
 * Anti-entropy fetches that member's records later.
 */
const ATTEMPTS_MAX = 100;

export interface ClusterMergeActions {
  /** Resumes a delayed get. Without a `plan`, this node coordinates it. */
  resume(request: RequestId, what: ForwardedRequest, plan: ForwardingPlan | undefined, timeoutMs: Millis): void;
  /** A delayed get has timed out. */
  expired(request: RequestId): void;
  /** Called when `isBehind` changes. */
  changed(): void;
}

interface Other {
  readonly isStranger: boolean;
  /** When this node first heard of the member; undefined if it knew the member before the merge. */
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
  /** The version of this node's entry at the merge. A member that has this entry knows of both sides. */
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

  /** True while the merge keeps this node from serving reads of partitions that it holds. */
  get isBehind(): boolean {
    return this.#isBehind;
  }

  /** The number of unfinished members plus the number of delayed gets. */
  get size(): number {
    return this.#others.size + this.#waiting.size;
  }

  /** Whether a reachable member is unfinished. An absent one stays unfinished until it returns. */
  get isComparing(): boolean {
    return [...this.#others.keys()].some((node) => this.#env.reachable(node));
  }

  get memory(): unknown {
    const entry = [this.#incarnation, this.#version];
    return [this.#others, this.#waiting, entry, this.#serials, this.#isBehind, this.#hasReturned];
  }

  /** This node has restarted in a cluster that was once merged, so any member may have records that it lacks. */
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

  /** True if an available member may have records of the partition that this node lacks. */
  isApart(partition: Partition): boolean {
    return this.#hasQuorumMember(partition, (other) => other.isStranger && !this.#isCompared(other, partition));
  }

  /** The partitions that this node holds but cannot serve reads for until they have been compared. */
  apart(): Partition[] {
    const { ring, self } = this.#env;
    const own = ring === undefined ? undefined : memberOf(ring.view, self);
    if (ring === undefined || own === undefined || this.#others.size === 0) return [];
    return [...ring.view.claims.keys()].filter((partition) => holds(own, partition) && this.isApart(partition));
  }

  /** Returns true if the get must wait. It is then kept here until it is resumed or expires. */
  delays(request: RequestId, what: ForwardedRequest, plan: ForwardingPlan | undefined, timeoutMs: Millis): boolean {
    if (what.kind !== "get" || !this.#isUncertain(what)) return false;
    this.#waiting.set(request, { what, plan, deadline: this.#env.now + timeoutMs });
    this.#arm();
    return true;
  }

  /** A member that is reachable again may have records that this node lacks. */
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
      const due = other.isStranger ? this.#uncompared(own, member, other) : [];
      if (other.aware && due.length === 0) {
        // Remove the member, or a later ring change would block reads of a partition that nothing is comparing.
        this.#others.delete(node);
        continue;
      }
      if (!this.#mayAnswer(node, other)) continue;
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

  /** The partitions that both nodes hold and that have not been compared yet. */
  #uncompared(own: Member, member: Member, other: Other): Partition[] {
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

  /** Whether a get must wait: a quorum member that does not know of both sides would answer for its own side only. */
  #isUncertain({ key }: ForwardedRequest): boolean {
    const partition = partitionOf(positionOf(key), this.#env.ring?.view.claims.length ?? 1);
    const counts = this.#env.ring?.preferenceList(partition).counted.includes(this.#env.self) === true;
    return this.#hasQuorumMember(partition, (other) => !other.aware) || (counts && this.isApart(partition));
  }

  #hasQuorumMember(partition: Partition, matches: (other: Other) => boolean): boolean {
    if (this.#others.size === 0) return false;
    return (this.#env.ring?.preferenceList(partition).counted ?? []).some((node) => {
      const other = this.#others.get(node);
      return other !== undefined && this.#mayAnswer(node, other) && matches(other);
    });
  }

  #mayAnswer(node: NodeId, { heardAt }: Other): boolean {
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
