/**
 * Answers peers that read or write this node's replica: `replica-put` and `replica-get`. A request is answered when
 * the replica has read, or has stored durably, what it asks for. After its time to live it is not answered any more.
 *
 * A peer chooses replicas by the ring that it sees. If this node sees another ring, its answer names the nodes
 * that count by its own view, so that every coordinator learns of all of them.
 *
 * Limits: nothing is kept here; the replica keeps what is under way.
 */

import { type DvvSet, EMPTY } from "./dvvset.ts";
import type { Durability, Epoch, Key, NodeId, RequestId } from "../protocol/identifiers.ts";
import type { HintIndex } from "../handoff/hint-index.ts";
import type { LocalMembership } from "../membership/local-membership.ts";
import { hasDeparted, memberOf } from "../membership/membership.ts";
import type { Message, ReplicaGet, ReplicaGetReply, ReplicaPut, ReplicaPutReply } from "../protocol/message.ts";
import type { Completion, Origin, Environment } from "../protocol/environment.ts";
import type { Replica } from "./replica.ts";

type PeerOrigin = Origin & { readonly kind: "peer" };

export interface ReplicaServerActions {
  /** Answers a peer that asked by this epoch, unless it has restarted since. */
  answer(to: NodeId, message: Message, asked: Epoch): void;
}

export class ReplicaServer {
  readonly #env: Environment;
  readonly #replica: Pick<Replica, "merge" | "keepHint" | "read">;
  readonly #hints: Pick<HintIndex, "targetsOf">;
  readonly #membership: Pick<LocalMembership, "unopened" | "remembers">;
  readonly #node: ReplicaServerActions;

  constructor(
    env: Environment,
    replica: Pick<Replica, "merge" | "keepHint" | "read">,
    hints: Pick<HintIndex, "targetsOf">,
    membership: Pick<LocalMembership, "unopened" | "remembers">,
    actions: ReplicaServerActions,
  ) {
    this.#env = env;
    this.#replica = replica;
    this.#hints = hints;
    this.#membership = membership;
    this.#node = actions;
  }

  onPut(from: NodeId, message: ReplicaPut): void {
    const { key, set, hintFor, durability, purpose } = message;
    const { self, ring } = this.#env;
    const origin = this.#originOf(from, message);
    const list = this.#env.listOf(key);
    if (ring === undefined || list === undefined || this.#isBeyondProof(from)) {
      this.#replyPut(origin, "refused", "relaxed", key);
      return;
    }
    if (hintFor !== undefined && hintFor !== self) {
      // This hint comes from a node that is leaving. A node that already has a copy, as a record or as another
      // hint, must refuse it, or two copies would become one.
      if (purpose === "hint" && (this.#env.mayStore(key) || this.#hints.targetsOf(key).size > 0))
        this.#replyPut(origin, "refused", "relaxed", key);
      else this.#replica.keepHint(key, hintFor, set, origin, durability);
      return;
    }
    if (!this.#env.mayStore(key)) {
      // The sender sees another ring. A node that wants to drop its copy must give it to an owner: otherwise
      // two nodes that take each other for owners would both drop theirs. A client's write is kept for the
      // present owners.
      if (purpose !== "write") this.#replyPut(origin, "refused", "relaxed", key);
      else {
        // One hint for each owner. A single hint would end when its target has the write; if that target has
        // acknowledged the write itself, one copy would be missing.
        const hints = { left: list.owners.length };
        for (const owner of list.owners) this.#replica.keepHint(key, owner, set, { ...origin, hints }, durability);
      }
      return;
    }
    this.#replica.merge(key, set, purpose, origin, durability);
    // A sender that sees another ring may not know the joining nodes, and they may have copied this page before
    // the write arrived.
    if (purpose === "write" && message.ring !== ring.digest)
      for (const node of list.joining) if (node !== from && node !== self) this.#pass(node, message);
  }

  onGet(from: NodeId, message: ReplicaGet): void {
    const { key, counts } = message;
    const origin = this.#originOf(from, message, message.has);
    const mayNot = counts && !this.#env.mayAnswer(key);
    if (mayNot || this.isStranger(from) || this.#isBeyondProof(from)) this.#moved(key, origin);
    else this.#replica.read(key, origin);
  }

  /** A get that this node coordinates also reads its own replica, by the same rules. */
  readOwn(key: Key, request: RequestId): void {
    const origin = { kind: "get", request } as const;
    if (this.#env.listOf(key)?.counted.includes(this.#env.self) === true && !this.#env.mayAnswer(key))
      this.#moved(key, origin);
    else this.#replica.read(key, origin);
  }

  onCompletion(origin: PeerOrigin, completion: Completion): void {
    // After the time to live, the peer no longer waits.
    if (this.#env.now > origin.until) return;
    const { key } = completion;
    if (completion.kind === "stored") {
      if (origin.hints !== undefined && --origin.hints.left !== 0) return;
      const outcome = origin.hints !== undefined ? "hinted" : this.#isEarly(key) ? "early" : "stored";
      this.#replyPut(origin, outcome, completion.durability, key);
    } else if (completion.kind === "refused") {
      // One refusal is enough. The other hints stay, but do not count.
      if (origin.hints !== undefined && origin.hints.left < 0) return;
      if (origin.hints !== undefined) origin.hints.left = -1;
      this.#replyPut(origin, "refused", "relaxed", key);
    } else if (completion.kind === "read") this.#replyGet(origin, completion.outcome, completion.set, key);
  }

  /**
   * Where tombstones are reaped, records go only to members that this node still knows after a crash. Any other
   * node might not be asked for the proof, and could bring an old record back.
   */
  isStranger(node: NodeId): boolean {
    return this.#env.config.reapAfterMs < Number.POSITIVE_INFINITY && !this.#membership.remembers(node);
  }

  /** A departed node was not asked when tombstones were reaped, so its records may be older than that. */
  #isBeyondProof(node: NodeId): boolean {
    const { ring, config } = this.#env;
    const member = ring === undefined ? undefined : memberOf(ring.view, node);
    return config.reapAfterMs < Number.POSITIVE_INFINITY && member !== undefined && hasDeparted(member);
  }

  #originOf(from: NodeId, { request, ring, ttlMs }: ReplicaPut | ReplicaGet, has?: number): PeerOrigin {
    const epoch = this.#env.epochOf(from);
    return { kind: "peer", from, epoch, request, until: this.#env.now + ttlMs, ring, hints: undefined, has };
  }

  #moved(key: Key, origin: Origin): void {
    this.#env.complete({ kind: "read", origin, key, outcome: "moved", set: EMPTY });
  }

  #pass(to: NodeId, message: ReplicaPut): void {
    const request = this.#env.nextRequest();
    const ring = this.#env.ring?.digest ?? 0;
    const passed = { request, ring, purpose: "transfer", hintFor: undefined, durability: "strict" } as const;
    this.#env.send(to, { ...message, ...passed }, "foreground");
  }

  #replyPut(origin: PeerOrigin, outcome: ReplicaPutReply["outcome"], durability: Durability, key: Key): void {
    const { from, epoch, request } = origin;
    const ring = this.#env.ring?.digest ?? 0;
    const owner = this.#ownsAndHolds(key);
    const counted = this.#countedUnknownTo(origin, key);
    this.#node.answer(from, { kind: "replica-put-reply", request, ring, outcome, owner, durability, counted }, epoch);
  }

  #replyGet(origin: PeerOrigin, outcome: ReplicaGetReply["outcome"], found: DvvSet, key: Key): void {
    const { from, epoch, request } = origin;
    const ring = this.#env.ring?.digest ?? 0;
    const set = outcome === "found" ? found : undefined;
    const owner = this.#ownsAndHolds(key) && this.#env.mayAnswer(key);
    const counted = this.#countedUnknownTo(origin, key);
    this.#node.answer(from, { kind: "replica-get-reply", request, ring, outcome, owner, counted, set }, epoch);
  }

  /** The counted nodes, if the peer saw another ring and may not know them. */
  #countedUnknownTo(origin: PeerOrigin, key: Key): readonly NodeId[] {
    return origin.ring === this.#env.ring?.digest ? [] : (this.#env.listOf(key)?.counted ?? []);
  }

  /** True if this node holds the partition but does not serve reads of it yet. */
  #isEarly(key: Key): boolean {
    return this.#membership.unopened.has(this.#env.ring?.partitionOf(key) ?? 0);
  }

  /** Whether this node's answers count for pr and pw. */
  #ownsAndHolds(key: Key): boolean {
    const { self } = this.#env;
    const list = this.#env.listOf(key);
    return list !== undefined && list.owners.includes(self) && list.counted.includes(self);
  }
}
