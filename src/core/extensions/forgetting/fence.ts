/**
 * Keeps a member that was away from bringing back what the cluster has deleted and forgotten. The member's `synced`
 * says that it has no version that a clock entry marked below that generation covers. States:
 *
 *   off     the cluster does not forget
 *   valid   `synced` is at least the floor. A pass raises it (`pass.ts`), and records of a member behind lower it
 *   fenced  `synced` is below the floor. The member stores, serves and sends no record until each of its versions has
 *           been judged (`judge.ts`)
 *
 * Safety does not depend on a member knowing that it is behind, because every receiver checks the stamp (`stamp.ts`).
 */

import { refusalOf, staleLeases } from "../../dynamo/load/refusals.ts";
import type { LocalMembership } from "../../dynamo/membership/local-membership.ts";
import { type Member, isDormant, isKeeper, memberOf, remainingMembers } from "../../dynamo/membership/membership.ts";
import type { NodeMeta, StoredRecord } from "../../dynamo/protocol/effect.ts";
import type { Environment } from "../../dynamo/protocol/environment.ts";
import type { Key, Millis, NodeId } from "../../dynamo/protocol/identifiers.ts";
import type { ClientWrite, Message, SyncReply, SyncRequest } from "../../dynamo/protocol/message.ts";
import { FANOUT, type MerkleForest } from "../../dynamo/repair/merkle-forest.ts";
import type { TreeExchange } from "../../dynamo/repair/tree-exchange.ts";
import type { Place, StoredVersions } from "../../dynamo/replica/key-cache.ts";
import type { Replica } from "../../dynamo/replica/replica.ts";
import { Arrivals } from "./arrivals.ts";
import { type Generation, floorOf, horizonOf } from "../../dynamo/horizon/horizon.ts";
import type { Judge } from "./judge.ts";
import { recordsOf, voided } from "./message-records.ts";
import { sinceOf } from "../../dynamo/horizon/old-writes.ts";
import type { Pass, WorkInFlight } from "./pass.ts";
import type { SavedFence } from "../../dynamo/horizon/saved-fence.ts";
import { type Stamp, roleOf, stampOf, stamped, takesStamp } from "./stamp.ts";
import type { Standings } from "./standings.ts";

const POLL_MS = 100;
/** How long a store waits for a keeper's acknowledgement before a comparison confirms it instead. */
const CONFIRM_AFTER_MS = 500;
/** How long changes of the positions may stay in memory. Losing them can only cause versions to be set aside. */
const SAVE_AFTER_MS = { keeper: 10_000, other: 2_000 };
/** An outbox counts as empty after this long without a put, or after the longer time since the node was fenced. */
const OUTBOX_MS = { quiet: 3_000, max: 60_000 };
/** A fenced node could not store what these requests bring. */
const REPAIRS = new Set<Message["kind"]>(["transfer-request", "tree-request", "recent-request", "fetch-request"]);
const NO_STAMP: Stamp = { synced: 0, floor: 0, position: 0 };

export interface FenceParts {
  readonly forest: MerkleForest;
  readonly exchange: Pick<TreeExchange, "start">;
  readonly replica: Pick<Replica, "read" | "peek" | "merge" | "keepHint" | "revise" | "sizes">;
  readonly membership: Pick<LocalMembership, "durableView" | "durableFence" | "incarnation" | "save" | "leaveQuorum">;
}

/** The mechanisms that the fence creates when it needs them. */
export interface FenceMechanisms {
  readonly Judge: typeof Judge;
  readonly Pass: typeof Pass;
  readonly Standings: typeof Standings;
}

export interface FenceActions extends WorkInFlight {
  wall(): Millis;
  isLight(peer: NodeId): boolean;
  hasLinks(): boolean;
  /** The node has been fenced, or has judged its versions. */
  changed(): void;
  /** The `synced` of this node or of a peer may have changed. */
  advanced(): void;
  /** Whether this keeper is still marking its records for a purge. */
  isPurging(): boolean;
}

export class Fence {
  readonly #env: Environment;
  readonly #parts: FenceParts;
  readonly #mechanisms: FenceMechanisms;
  readonly #node: FenceActions;
  readonly #isKeeper: boolean;
  readonly #before: SavedFence | undefined;
  readonly standings: Standings;
  /** Both are undefined while the cluster does not forget. */
  #arrivals: Arrivals | undefined;
  pass: Pass | undefined;
  /** Defined while the node is fenced. */
  judge: Judge | undefined;
  #hasDrained: (() => boolean) | undefined;
  #synced: Generation;
  /** The highest floor in a stamp, which may be ahead of gossip. */
  #heardFloor: Generation = 0;
  /** Whether a stamp has arrived since this node was last without a link. */
  #hasHeard = false;
  /** True while this node's records cannot be ones that this cluster has deleted. */
  #isNew: boolean;
  #isOnlyKeeper = false;
  #durable: SavedFence | undefined;
  /** While fenced: when that began, or a caller last wrote. */
  #putAt: Millis = 0;
  #wakeAt: Millis = Infinity;
  #saveAt: Millis = Infinity;

  constructor(
    env: Environment,
    meta: NodeMeta | undefined,
    parts: FenceParts,
    mechanisms: FenceMechanisms,
    actions: FenceActions,
  ) {
    this.#mechanisms = mechanisms;
    this.#env = env;
    this.#parts = parts;
    this.#node = actions;
    this.#isKeeper = isKeeper(env.config);
    this.#before = meta?.fence;
    this.#synced = meta?.fence?.synced ?? 0;
    this.#isNew = meta?.view === undefined;
    this.standings = new mechanisms.Standings(env, parts.replica, {
      begun: () => horizonOf(parts.membership.durableView)?.begun ?? 0,
      witnessed: (keeper) => {
        const witness = this.#arrivals?.witnesses.find((one) => one.keeper === keeper);
        return witness && { from: witness.from, to: witness.to };
      },
      remembers: (span) => this.#isKeeper && this.#arrivals?.remembers(span) === true,
      wake: (inMs) => this.#wake(inMs),
    });
  }

  get isOn(): boolean {
    return this.#arrivals !== undefined;
  }

  get isFenced(): boolean {
    return this.judge !== undefined;
  }

  /** What the next run needs. */
  get saved(): SavedFence | undefined {
    if (this.#arrivals === undefined) return this.#before;
    return { synced: this.#synced, ...this.#arrivals.saved };
  }

  get memory(): unknown {
    const own = [this.#synced, this.#heardFloor, this.#putAt, this.#wakeAt, this.#saveAt, !this.#hasDrained];
    return [
      own,
      this.isOn && this.#hasHeard,
      this.#arrivals?.memory,
      [this.standings, this.pass, this.judge].map((part) => part?.memory),
    ];
  }

  /** Undefined for a member that has not said so on its current link. */
  syncedOf(node: NodeId): Generation | undefined {
    return node === this.#env.self ? this.#synced : this.standings.of(node)?.synced;
  }

  /**
   * The member that should coordinate a put of the key, if this node has just returned and may be below the
   * floor without knowing it. The replicas would then refuse this node's copies, and the put would end in doubt with a
   * stamp that is too old to be sent again. Another coordinator refuses it outright, so the store stamps it anew.
   */
  coordinatorFor(key: Key): NodeId | undefined {
    if (this.#hasHeard || !this.isOn || this.#isKeeper) return undefined;
    const isFit = (node: NodeId) => node !== this.#env.self && this.#env.reachable(node);
    const holders = this.#env.listOf(key)?.counted.filter(isFit) ?? [];
    return holders.find((node) => this.#isKeeperNode(node)) ?? holders[0];
  }

  get #floor(): Generation {
    return Math.max(this.#heardFloor, floorOf(this.#env.ring?.view));
  }

  // Events

  onRing(): void {
    const { ring } = this.#env;
    const horizon = horizonOf(ring?.view);
    if (this.#arrivals === undefined && horizon !== undefined) {
      const isEmpty = this.#parts.forest.size === 0 && this.#parts.replica.sizes.stores === 0;
      if (this.#isNew) this.#synced = Math.max(horizon.generation, this.#floor);
      this.#begin(new Arrivals(this.#before, this.#node.wall(), { isKeeper: this.#isKeeper, isEmpty }));
    }
    this.#isNew = false;
    if (this.pass === undefined) return;
    this.#isOnlyKeeper = this.#isKeeper && this.#otherKeepers().length === 0;
    this.pass.onRing();
    this.#evaluate();
    this.#wake(0);
  }

  /** The node has started with records. If it has lost its metadata, it is not new. */
  onRecordsFound(): void {
    this.#isNew = false;
  }

  /** This node has met members of a separately created cluster. If all keepers are among them, so is the horizon. */
  onMerged(strangers: ReadonlySet<NodeId>): void {
    const keepers = this.#otherKeepers();
    if (!this.isOn && keepers.length > 0 && keepers.every(({ node }) => strangers.has(node))) this.#isNew = true;
  }

  onPeerUp(peer: NodeId): void {
    if (this.#arrivals === undefined) return;
    this.#arrivals.onLinked();
    if (this.#isKeeperNode(peer)) this.pass!.onKeeperUp();
    if (!this.#node.isLight(peer)) this.#wake(0);
  }

  onPeerDown(peer: NodeId): void {
    this.standings.onPeerDown(peer);
    if (this.#hasHeard && this.isOn && !this.#isKeeper && !this.#node.hasLinks()) this.#hasHeard = false;
  }

  /** Some store has become durable. If it was the metadata, members may have to be told, or a pass may begin. */
  onStored(): void {
    const { durableFence } = this.#parts.membership;
    if (durableFence !== this.#durable && this.isOn) this.#wake(0);
    this.#durable = durableFence;
  }

  onStoreFailed(): void {
    if (this.#isKeeper) this.#arrivals?.onStoreFailed(this.#parts.membership.durableFence?.position ?? 0);
  }

  /** The page may be about to end. */
  onClosing(): void {
    if (this.#saveAt < Infinity) this.#save();
  }

  /** A caller of this node writes. One that names its actor may also send the write through another node. */
  onClientPut({ actor, operation }: ClientWrite): void {
    const arrivals = this.#arrivals;
    if (this.isFenced) this.#putAt = this.#env.now;
    if (arrivals === undefined || this.#isKeeper || actor !== undefined || this.#node.hasLinks()) return;
    const wasAlone = arrivals.alone !== undefined;
    arrivals.onPutAlone(operation, this.#parts.membership.incarnation);
    if (!wasAlone) this.#save();
  }

  /** This node coordinates a put that may have been applied, and deleted, at any time since its first attempt. */
  onCoordinatedPut(key: Key, write: ClientWrite): void {
    if (this.isOn) this.#taint(key, Math.max(sinceOf(write), this.#floor));
  }

  /** See `Arrivals.tagged`. */
  tagged(key: Key, place: Place, record: StoredRecord, stored: StoredVersions): StoredRecord {
    if (this.#arrivals === undefined) return record;
    this.#saveSoon();
    if (!this.#isKeeper) this.#wake(CONFIRM_AFTER_MS);
    if (!this.#isOnlyKeeper) return this.#arrivals.tagged(key, place, record, stored);
    this.#arrivals.onUntagged();
    return record;
  }

  onTimer(): void {
    const { now } = this.#env;
    this.#wakeAt = Infinity;
    if (now >= this.#saveAt) this.#save();
    else this.#wake(this.#saveAt - now);
    this.#evaluate();
    if (this.judge !== undefined) this.#judge(this.judge);
    else if (this.#parts.membership.durableFence?.alone === undefined) this.pass?.poll();
    const begun = this.#isKeeper ? horizonOf(this.#parts.membership.durableView)?.begun : 0;
    const isForAll = this.#isKeeper || this.isFenced || this.#arrivals?.alone !== undefined;
    this.standings.tell(`${this.#synced} ${begun} ${this.isFenced}`, isForAll);
  }

  onSync(from: NodeId, message: SyncRequest | SyncReply): void {
    const stamp = stampOf(message) ?? NO_STAMP;
    // A keeper had begun every generation that a member has reached. This one was restored, and its clock is behind, so
    // it may have marked and forgotten under numbers that this node believes to have passed.
    // Another keeper stays valid: no floor rises without it, and the restored one would otherwise become the truth.
    const isWitness = !this.#isKeeper && this.#arrivals?.witnesses.some(({ keeper }) => keeper === from) === true;
    if (isWitness && stamp.floor > 0 && message.begun > 0 && message.begun < this.#synced) this.#setSynced(0);
    if (message.kind === "sync-request") this.standings.onRequest(from, message, stamp);
    else {
      this.standings.onReply(from, message, stamp);
      this.judge?.onReply(from, message, stamp.synced);
    }
    if (!this.isOn) return;
    this.#evaluate();
    if (!this.isFenced) this.#endAlone();
    this.#node.advanced();
    this.#wake(0);
  }

  // The gate

  /** The message as it may be sent to the peer, or to this node's own callers; undefined if it must not be sent. */
  outgoing<M extends Message>(to: NodeId, message: M): M | undefined {
    const arrivals = this.#arrivals;
    if (this.isFenced && REPAIRS.has(message.kind)) return undefined;
    if (arrivals === undefined || !takesStamp(message.kind)) return message;
    const given = stampOf(message);
    const role = roleOf(message.kind);
    const isOwn = to === this.#env.self;
    const isToMember = !isOwn && !this.#node.isLight(to);
    // A fenced node still relays what valid members reply, and sends the versions that it sets aside.
    const isRelayed = role === "shows" && (message.kind === "coordinate-reply" || this.#node.isLight(to));
    if (this.isFenced && given !== undefined) return message;
    if (this.isFenced && role !== "states" && !isRelayed) return voided(message);
    // The disk must stop saying that versions have never left before one does.
    const isAlone = (arrivals.alone ?? this.#parts.membership.durableFence?.alone) !== undefined;
    if (isAlone && !isOwn && !this.isFenced && recordsOf(message).length > 0) {
      if (!isToMember) this.#endAlone();
      return voided(message);
    }
    if (!isToMember) return message;
    if (message.kind === "replica-put" && !this.#isKeeper && this.#isKeeperNode(to))
      arrivals.onSentToKeeper(message.request, message.key, message.set.clock);
    // A record that is passed on as it came keeps the age that it came with.
    const synced = Math.min(this.#synced, given?.synced ?? Infinity);
    return stamped(message, { synced, floor: this.#floor, position: this.#isKeeper ? arrivals.position : 0 });
  }

  /** The message as this node may process it; undefined if it has been refused or dropped. */
  incoming<M extends Message>(from: NodeId, message: M): M | undefined {
    const stamp = stampOf(message);
    this.#hasHeard ||= stamp !== undefined;
    if (stamp !== undefined && stamp.floor > this.#heardFloor) {
      this.#heardFloor = stamp.floor;
      this.#evaluate();
    }
    if (this.#arrivals === undefined) return message;
    if (message.kind === "gossip-news") this.#onRumours(message.members);
    const role = roleOf(message.kind);
    if (role === undefined || role === "states") return message;
    if (role === "reads") {
      const isRelayed = message.kind.startsWith("follow-") && this.#node.isLight(from);
      return this.isFenced && !isRelayed ? this.#refuse(from, message) : message;
    }
    if (this.isFenced && role === "stores") return this.#refuse(from, message);
    const { synced, position } = stamp ?? NO_STAMP;
    const isAhead = this.#isKeeper && this.#floor > 0 && synced > horizonOf(this.#env.ring?.view)!.begun;
    if (synced < this.#floor || isAhead) return this.#refuse(from, message);
    if (role === "stores") this.#accept(message, synced);
    if (position > 0 && !this.isFenced) this.#fromKeeper(from, message, stamp!);
    return message;
  }

  #refuse<M extends Message>(from: NodeId, message: M): M | undefined {
    const ring = this.#env.ring?.digest ?? 0;
    const asked: Message = message;
    const reply = (refusal: Message) => void this.#env.send(from, refusal, "foreground");
    if (asked.kind === "replica-get") {
      const moved = { outcome: "moved", owner: false, set: undefined, counted: [] } as const;
      return reply({ kind: "replica-get-reply", request: asked.request, ring, ...moved });
    }
    if (asked.kind === "tree-request") {
      const { request, level, nodes } = asked;
      const refused = [...new Set(nodes.map(({ index }) => Math.floor(index / FANOUT ** level)))];
      return reply({ kind: "tree-reply", request, level, refused, differing: [] });
    }
    const refusal = asked.kind === "follow-renew" ? staleLeases(asked) : refusalOf(asked, ring);
    if (refusal !== undefined) return reply(refusal.message);
    return asked.kind === "tree-reply" ? { ...message, refused: [0], differing: [] } : voided(message);
  }

  #accept(message: Message, synced: Generation): void {
    const isHint = message.kind === "replica-put" && (message.hintFor ?? this.#env.self) !== this.#env.self;
    // The reply to a get is merged with the coordinator's own record, as far as it has one; see `onReplyToGet`.
    for (const { key } of recordsOf(message)) if (key !== undefined) this.#taint(isHint ? undefined : key, synced);
  }

  /** A coordinator has accepted a record of this key in reply to a get, and may pass it on as a read repair. */
  onReplyToGet(key: Key, reply: Message): void {
    if (this.isOn) this.#taint(key, stampOf(reply)?.synced ?? this.#floor);
  }

  /** The lower value goes to the disk before the record, because stores keep their order. */
  #taint(key: Key | undefined, synced: Generation): void {
    const partition = key !== undefined && this.#env.mayStore(key) ? this.#env.ring!.partitionOf(key) : undefined;
    if (!this.pass!.absorbs(partition, synced) && synced < this.#synced) this.#setSynced(synced);
  }

  #fromKeeper(from: NodeId, message: Message, stamp: Stamp): void {
    const arrivals = this.#arrivals!;
    this.standings.onStamp(from, stamp);
    if (this.#isKeeper) return;
    if (message.kind === "replica-put-reply")
      arrivals.onKeeperReplied(from, stamp.position, message.request, message.outcome === "stored");
    else if (roleOf(message.kind) !== "stores") return;
    for (const { key, set } of recordsOf(message))
      if (key !== undefined && this.#env.listOf(key)!.counted.includes(from))
        arrivals.onKeeperHas(from, stamp.position, key, set.clock);
    if (message.kind === "replica-put-reply") this.#saveSoon();
  }

  /** If the cluster has met a later run of this node, the disk was restored, and that run may have sent anything. */
  #onRumours(members: readonly Member[]): void {
    const alone = this.#before?.alone;
    const rumour = members.find(({ node }) => node === this.#env.self);
    if (alone === undefined || rumour === undefined || !isDormant(rumour)) return;
    if (rumour.incarnation > alone.incarnation) this.#endAlone();
  }

  // States

  #begin(arrivals: Arrivals): void {
    this.#arrivals = arrivals;
    this.pass = new this.#mechanisms.Pass(this.#env, this.#parts, arrivals, this.#node, {
      synced: () => this.#synced,
      isPurging: () => this.#node.isPurging(),
      standingOf: (node) => this.standings.of(node),
      raise: (synced) => {
        if (synced > this.#synced) this.#setSynced(synced);
        this.#node.advanced();
      },
      confirmed: () => this.#saveSoon(),
      wake: (inMs) => this.#wake(inMs),
    });
    this.#save();
  }

  #evaluate(): void {
    const floor = this.#floor;
    if (this.#arrivals === undefined || (this.#synced >= floor && !this.isFenced)) return;
    if (this.#isLastResort(floor)) {
      if (this.isFenced) this.#unfence(floor, 0, 0);
      else this.#setSynced(floor);
    } else if (!this.isFenced) this.#fence(this.#arrivals);
  }

  /** If no keeper is valid, as when the only one was restored, the most recent one counts as the truth. */
  #isLastResort(floor: Generation): boolean {
    if (!this.#isKeeper || floorOf(this.#env.ring?.view) < floor) return false;
    return this.#otherKeepers().every(({ node }) => {
      const synced = this.standings.of(node)?.synced ?? Infinity;
      return synced < this.#synced || (synced === this.#synced && node > this.#env.self);
    });
  }

  #fence(arrivals: Arrivals): void {
    const fencedAt = (this.#putAt = this.#env.now);
    this.pass!.reset();
    this.#hasDrained = this.#node.watch();
    this.judge = new this.#mechanisms.Judge(this.#env, this.#parts.replica, arrivals, {
      floor: () => this.#floor,
      judgeOf: (key) => this.#judgeOf(key),
      isRemembered: () => arrivals.witnesses.every(({ keeper }) => this.standings.isRememberedBy(keeper) === true),
      hasHints: (key) => this.#node.isHinted(key),
      awaitsOutbox: () => this.#env.now < Math.min(this.#putAt + OUTBOX_MS.quiet, fencedAt + OUTBOX_MS.max),
      wake: (inMs) => this.#wake(inMs),
      ended: (synced, deleted, setAside) => this.#unfence(synced < Infinity ? synced : this.#floor, deleted, setAside),
    });
    this.#env.note({ what: "fenced" });
    this.#node.changed();
    this.#wake(0);
  }

  #judge(judge: Judge): void {
    // As a quorum member this node would make requests fail, and a valid keeper has all that they need. It holds the
    // partitions again like a node that joins, by comparing its trees.
    const { ring, self } = this.#env;
    const isSpare = (holders: readonly NodeId[]) =>
      holders.includes(self) && holders.some((node) => this.#isKeeperNode(node) && this.#isValid(node));
    const spare = [...ring!.view.claims.keys()].filter((p) => isSpare(ring!.preferenceList(p).counted));
    if (spare.length > 0 && floorOf(ring!.view) >= this.#floor) this.#parts.membership.leaveQuorum(spare);
    const { loads, stores } = this.#parts.replica.sizes;
    if (this.#hasDrained?.() === true && loads + stores === 0) this.#hasDrained = undefined;
    if (this.#hasDrained === undefined) judge.poll();
    else this.#wake(POLL_MS);
  }

  #unfence(synced: Generation, deleted: number, setAside: number): void {
    this.judge = this.#hasDrained = undefined;
    if (synced >= this.#floor) this.#arrivals!.endAlone();
    this.#env.note({ what: "unfenced", deleted, setAside });
    this.#setSynced(synced);
    this.#node.changed();
    this.#evaluate();
  }

  #judgeOf(key: Key): NodeId | undefined {
    const { ring, self } = this.#env;
    // Until gossip has brought the floor, the view is as old as the records.
    if (floorOf(ring!.view) < this.#floor) return undefined;
    const isAwaited = (node: NodeId) => this.#env.reachable(node) && this.standings.isRememberedBy(node) === undefined;
    if (this.#arrivals!.witnesses.some(({ keeper }) => this.#isKeeperNode(keeper) && isAwaited(keeper)))
      return undefined;
    const isValid = (node: NodeId) => this.#isValid(node);
    const holders = ring!.listOf(key).counted.filter((node) => node !== self);
    const keepers = holders.filter((node) => this.#isKeeperNode(node));
    if (keepers.length > 0) return keepers.find(isValid);
    if (this.#isKeeper) return self;
    // No keeper has the key any longer, so any valid holder is the best witness that is left.
    return holders.find(isValid) ?? (holders.some(isAwaited) ? undefined : self);
  }

  #isValid(peer: NodeId): boolean {
    return (this.standings.of(peer)?.synced ?? -1) >= this.#floor;
  }

  #endAlone(): void {
    if (this.#arrivals?.alone === undefined) return;
    this.#arrivals.endAlone();
    this.#save();
  }

  #setSynced(synced: Generation): void {
    this.#synced = synced;
    this.#save();
    this.#wake(0);
  }

  #save(): void {
    this.#saveAt = Infinity;
    this.#parts.membership.save();
  }

  #saveSoon(): void {
    if (this.#saveAt < Infinity) return;
    const afterMs = SAVE_AFTER_MS[this.#isKeeper ? "keeper" : "other"];
    this.#saveAt = this.#env.now + afterMs;
    this.#wake(afterMs);
  }

  #wake(inMs: Millis): void {
    const at = this.#env.now + inMs;
    if (at >= this.#wakeAt) return;
    this.#wakeAt = at;
    this.#env.timers.set("fence", at);
  }

  #otherKeepers(): Member[] {
    const { ring, self } = this.#env;
    return ring === undefined ? [] : remainingMembers(ring.view).filter((one) => isKeeper(one) && one.node !== self);
  }

  #isKeeperNode(node: NodeId): boolean {
    const member = this.#env.ring && memberOf(this.#env.ring.view, node);
    return member !== undefined && isKeeper(member);
  }
}
