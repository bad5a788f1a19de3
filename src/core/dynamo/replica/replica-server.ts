/**
 * Serves `replica-put` and `replica-get` requests from peers. The reply is sent once the replica has read the key or
 * stored the record durably. No reply is sent after the request's time to live.
 *
 * A peer chooses replicas by its own ring. If this node has a different ring, the reply lists the quorum members in
 * this node's view, so that every coordinator learns of all of them.
 *
 * Limits: this class keeps no state for a request; the replica tracks the work in flight.
 */

import { type DvvSet, EMPTY } from "./dvvset.ts";
import type { Durability, Epoch, Key, Millis, NodeId, RequestId } from "../protocol/identifiers.ts";
import type { LocalMembership } from "../membership/local-membership.ts";
import { LARGE_BYTES } from "../load/silence.ts";
import { recordBytes } from "./record-size.ts";
import { hasDeparted, memberOf } from "../membership/membership.ts";
import { contentHash } from "./forks.ts";
import type {
  HintOffer,
  Message,
  ReplicaGet,
  ReplicaGetReply,
  ReplicaPut,
  ReplicaPutReply,
  NoRoom,
} from "../protocol/message.ts";
import type { Completion, Origin, Environment } from "../protocol/environment.ts";
import type { Replica } from "./replica.ts";
import { withAges } from "./write-ages.ts";

type PeerOrigin = Origin & { readonly kind: "peer" };

export interface ReplicaServerActions {
  /** Replies to a peer that sent its request in epoch `asked`, unless the peer has restarted since. */
  answer(to: NodeId, message: Message, asked: Epoch): void;
}

export class ReplicaServer {
  readonly #env: Environment;
  readonly #replica: Pick<Replica, "merge" | "keepHint" | "read" | "readRecord" | "isIdle" | "ages">;
  readonly #membership: Pick<LocalMembership, "unopened" | "remembers">;
  readonly #node: ReplicaServerActions;
  /** When another coordinator last sent a client's large write, which may still be on its way to the other replicas. */
  largeWriteAt: Millis = -Infinity;

  constructor(
    env: Environment,
    replica: Pick<Replica, "merge" | "keepHint" | "read" | "readRecord" | "isIdle" | "ages">,
    membership: Pick<LocalMembership, "unopened" | "remembers">,
    actions: ReplicaServerActions,
  ) {
    this.#env = env;
    this.#replica = replica;
    this.#membership = membership;
    this.#node = actions;
  }

  onPut(from: NodeId, message: ReplicaPut): void {
    const { key, set, hintFor, durability, purpose } = message;
    const { self, ring } = this.#env;
    const origin = this.#originOf(from, message);
    const list = this.#env.listOf(key);
    if (ring === undefined || list === undefined || this.#mayPredateReaping(from)) {
      this.#replyPut(origin, "refused", "relaxed", key);
      return;
    }
    if (hintFor !== undefined && hintFor !== self) {
      // This hint comes from a node that is leaving. A node that already has a copy, as a record or as another
      // hint, must refuse it, or two copies would become one. That includes a hint that is still being stored.
      if (purpose === "hint" && (this.#env.mayStore(key) || !this.#replica.isIdle(key)))
        this.#replyPut(origin, "refused", "relaxed", key);
      else this.#replica.keepHint(key, hintFor, set, origin, durability);
      return;
    }
    if (!this.#env.mayStore(key)) {
      // The sender has a different ring. A node that wants to drop its copy must hand it to a real owner; otherwise two
      // nodes that each consider the other an owner would both drop theirs. Only a client's write is accepted, as hints
      // for the current owners.
      if (purpose !== "write") this.#replyPut(origin, "refused", "relaxed", key);
      else {
        // Keep one hint per owner. A single hint would be dropped once its target has the write, and if that target had
        // acknowledged the write itself, one copy would be missing.
        const hints = { left: list.owners.length };
        for (const owner of list.owners) this.#replica.keepHint(key, owner, set, { ...origin, hints }, durability);
      }
      return;
    }
    if (purpose === "write" && recordBytes(set) > LARGE_BYTES) this.largeWriteAt = this.#env.now;
    this.#replica.merge(key, set, purpose, origin, durability);
    // A sender with a different ring may not know the joining nodes, which may have copied this key's page before the
    // write arrived. Pass the write on to them.
    if (purpose === "write" && message.ring !== ring.digest)
      for (const node of list.joining) if (node !== from && node !== self) this.#passToJoiner(node, message);
  }

  onOffer(from: NodeId, message: HintOffer): void {
    const { key, salt, hash } = message;
    const origin = this.#originOf(from, message);
    if (this.#env.mayStore(key) && !this.#mayPredateReaping(from))
      this.#replica.readRecord(key, { ...origin, offer: { salt, hash } });
    else this.#replyPut(origin, "refused", "relaxed", key);
  }

  onGet(from: NodeId, message: ReplicaGet): void {
    const { key, counts } = message;
    const origin = this.#originOf(from, message, message.has);
    // A quorum member with an incomplete copy must not reply "missing", because that reply would count towards R.
    const isIncomplete = counts && !this.#env.mayAnswer(key);
    if (isIncomplete || this.isStranger(from) || this.#mayPredateReaping(from)) this.#moved(key, origin);
    else this.#replica.read(key, origin);
  }

  /** Reads the local replica for a get that this node coordinates, by the same rules as for a peer. */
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
      // Send only one refusal. The other hints are kept, but do not count as an acknowledgement.
      if (origin.hints !== undefined && origin.hints.left < 0) return;
      if (origin.hints !== undefined) origin.hints.left = -1;
      this.#replyPut(origin, "refused", "relaxed", key, completion.noRoom);
    } else if (completion.kind === "read" && origin.offer !== undefined) {
      const isSame =
        completion.outcome === "found" && contentHash(completion.set, origin.offer.salt) === origin.offer.hash;
      // The record may not be durable yet, so it is merged like a delivered hint, which waits for the disk.
      if (isSame) this.#replica.merge(key, completion.set, "hint", origin);
      else this.#replyPut(origin, "refused", "relaxed", key);
    } else if (completion.kind === "read") {
      // The coordinator may get this record from its own disk or from another replica. If not, it asks again.
      const isLarge = completion.outcome === "found" && recordBytes(completion.set) > LARGE_BYTES;
      const isWithheld = isLarge && origin.has !== undefined;
      this.#replyGet(origin, isWithheld ? "large" : completion.outcome, completion.set, key);
    }
  }

  /**
   * If reaping is enabled, records are sent only to members that are in this node's durable view. Any other node might
   * be left out of a reaping proof, and could later bring back an old record.
   */
  isStranger(node: NodeId): boolean {
    return this.#env.config.reapAfterMs < Number.POSITIVE_INFINITY && !this.#membership.remembers(node);
  }

  /** A departed node took no part in reaping, so its records may predate tombstones that have been reaped. */
  #mayPredateReaping(node: NodeId): boolean {
    const { ring, config } = this.#env;
    const member = ring === undefined ? undefined : memberOf(ring.view, node);
    return config.reapAfterMs < Number.POSITIVE_INFINITY && member !== undefined && hasDeparted(member);
  }

  #originOf(from: NodeId, { request, ring, ttlMs }: ReplicaPut | ReplicaGet | HintOffer, has?: number): PeerOrigin {
    const epoch = this.#env.epochOf(from);
    return { kind: "peer", from, epoch, request, until: this.#env.now + ttlMs, ring, hints: undefined, has };
  }

  #moved(key: Key, origin: Origin): void {
    this.#env.complete({ kind: "read", origin, key, outcome: "moved", set: EMPTY });
  }

  #passToJoiner(to: NodeId, message: ReplicaPut): void {
    const request = this.#env.nextRequest();
    const ring = this.#env.ring?.digest ?? 0;
    const passed = { request, ring, purpose: "transfer", hintFor: undefined, durability: "strict" } as const;
    this.#env.send(to, { ...message, ...passed }, "foreground");
  }

  #replyPut(
    origin: PeerOrigin,
    outcome: ReplicaPutReply["outcome"],
    durability: Durability,
    key: Key,
    noRoom?: NoRoom,
  ): void {
    const { from, epoch, request } = origin;
    const ring = this.#env.ring?.digest ?? 0;
    const owner = this.#ownsAndHolds(key);
    const counted = this.#countedUnknownTo(origin, key);
    const reply: ReplicaPutReply = { kind: "replica-put-reply", request, ring, outcome, owner, durability, counted };
    this.#node.answer(from, noRoom === undefined ? reply : { ...reply, noRoom }, epoch);
  }

  #replyGet(origin: PeerOrigin, outcome: ReplicaGetReply["outcome"], found: DvvSet, key: Key): void {
    const { from, epoch, request } = origin;
    const ring = this.#env.ring?.digest ?? 0;
    const set = outcome === "found" ? found : undefined;
    const owner = this.#ownsAndHolds(key) && this.#env.mayAnswer(key);
    const counted = this.#countedUnknownTo(origin, key);
    const reply: ReplicaGetReply = { kind: "replica-get-reply", request, ring, outcome, owner, counted, set };
    this.#node.answer(from, withAges(reply, this.#replica.ages.of(key, found, this.#env.now)), epoch);
  }

  /** The key's quorum members, if the peer has a different ring and may not know them. */
  #countedUnknownTo(origin: PeerOrigin, key: Key): readonly NodeId[] {
    return origin.ring === this.#env.ring?.digest ? [] : (this.#env.listOf(key)?.counted ?? []);
  }

  /** True if this node holds the partition but is not serving reads for it yet. */
  #isEarly(key: Key): boolean {
    return this.#membership.unopened.has(this.#env.ring?.partitionOf(key) ?? 0);
  }

  /** Whether this node's replies count for pr and pw. */
  #ownsAndHolds(key: Key): boolean {
    const { self } = this.#env;
    const list = this.#env.listOf(key);
    return list !== undefined && list.owners.includes(self) && list.counted.includes(self);
  }
}
