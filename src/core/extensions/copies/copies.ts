/**
 * Makes whole members equal (`copy-budget.ts`), so that any two that meet end up with the same records, whichever
 * partitions they hold. Quorums, hints and anti-entropy do not know of copies, and go by the preference list alone.
 *
 * A write's coordinator sends the record to the whole members that get it in no other way, and awaits no reply. A busy
 * one sends batches (`copy-batch.ts`), because those messages would outnumber the quorum's. What a member has missed is
 * found by a **round**, in which it compares the roots of all its Merkle trees with a peer's, and fetches the
 * partitions that differ (`copy-pull.ts`). A round only fetches, so it makes the peer run one too. States of a peer:
 *
 *   idle       no round is due, or it is too early for the next
 *   comparing  the peer has been sent the sum of this node's roots, and replies with its roots unless the sums match
 *   differing  the roots have arrived, and wait for the pull from another peer to end
 *   pulling    records are being fetched
 *
 * A round is due when a link comes up, and once this node's records have changed, so an idle cluster sends nothing.
 * Limits: one entry for each reachable member.
 */

import { TokenBucket } from "../../../base/token-bucket.ts";
import { LARGE_BYTES, hasBacklog, isSlowLink, silentMs } from "../../dynamo/load/silence.ts";
import { holds, memberOf, membersDigest } from "../../dynamo/membership/membership.ts";
import type { Completion, Environment, Origin } from "../../dynamo/protocol/environment.ts";
import type { Key, Millis, NodeId, Partition, RequestId } from "../../dynamo/protocol/identifiers.ts";
import type { CopyCompare, CopyNews, CopyRoots } from "../../dynamo/protocol/message.ts";
import { type Digest, type MerkleForest, addDigests } from "../../dynamo/repair/merkle-forest.ts";
import type { DvvSet } from "../../dynamo/replica/dvvset.ts";
import { recordBytes } from "../../dynamo/replica/record-size.ts";
import type { Replica } from "../../dynamo/replica/replica.ts";
import type { KeyedRecord } from "../follow/followed.ts";
import { CopyBatch } from "./copy-batch.ts";
import type { CopyBudget } from "./copy-budget.ts";
import type { CopyPull, PullEnded } from "./copy-pull.ts";

const TICK_MS: Millis = 500;
/** Writes in flight make roots differ, so a round waits for a pause of this length, but for BUSY_MS_MAX at most. */
const QUIET_MS: Millis = 1_000;
const BUSY_MS_MAX: Millis = 30_000;
/** For this long after a link has come up, the partitions that both nodes hold are left to hints and anti-entropy. */
const REPAIR_FIRST_MS: Millis = 2_500;
const SLOW_REPAIR_FIRST_MS: Millis = 120_000;
/** The delay after a round that has failed doubles up to this. */
const AGAIN_MS_MAX: Millis = 30_000;
/**
 * A node in a ring of more than 2 N is busy while it stores more records than this. Requests in flight alone miss this,
 * because a load that is spread over the ring leaves each node few of those.
 */
const CALM_STORES = { perSecond: 20, burst: 64 };
/** With more requests in flight, a node holds its batch back, because even that would slow the requests down. */
const OVERLOAD_REQUESTS = 16;

interface Peer {
  state: "idle" | "comparing" | "differing" | "pulling";
  readonly linkedAt: Millis;
  /** What the peer has last said about its budget. Undefined until it has. */
  budget: CopyRoots["budget"] | undefined;
  /** The digest of the members that the peer knew in the last round. */
  members?: Digest;
  /** The sum of this node's roots when it last began a round. */
  offered: Digest | undefined;
  /** The sum of the peer's roots in the last complete round. */
  pulled: Digest | undefined;
  /** Whether the peer may have records that this node lacks, apart from those that a running round fetches. */
  isAhead: boolean;
  /** When the peer last reported a write without its record. Undefined if a round has begun since. */
  noticedAt?: Millis | undefined;
  /** Whether the peer has had such a notice from this node since its last round. */
  isNotified?: boolean;
  /** Whether this node has fetched records that the peer may lack. */
  isBehind: boolean;
  /** Whether a round has been completed over this link. */
  hasSynced: boolean;
  request: RequestId;
  roots: readonly Digest[];
  /** When the last round began, and the earliest time for the next. */
  askedAt: Millis;
  nextAt: Millis;
  againMs: Millis;
  /** Whether the running pull leaves out partitions that differ. */
  isPartial: boolean;
}

export interface CopiesActions {
  /** Whether the Merkle trees and the hints have been read from the disk. */
  isStarted(): boolean;
  /** Whether this node has all partitions that it owns. */
  isSettled(): boolean;
  /** The number of gets and puts in flight at this node. */
  requests(): number;
  /** This node has stopped keeping copies, so it must hand them to their owners and drop them. */
  released(): void;
  /** The same for one copy that has been stored since. */
  stray(partition: Partition): void;
  /** Answers `client-copy`. */
  kept(request: RequestId, isStored: boolean): void;
}

export class Copies {
  readonly budget: CopyBudget;
  readonly pull: CopyPull;
  readonly #env: Environment;
  readonly #forest: MerkleForest;
  readonly #replica: Pick<Replica, "merge">;
  readonly #node: CopiesActions;
  readonly #peers = new Map<NodeId, Peer>();
  /** How many records of each `client-copy` are not stored yet. The host sends one at a time. */
  readonly #given = new Map<RequestId, number>();
  #was = { isWhole: false, keepsCopies: false };
  #changedAt: Millis = -Infinity;
  /** When the last pause in the changes ended. */
  #changingSince: Millis = -Infinity;
  readonly #stores = new TokenBucket(CALM_STORES.perSecond, CALM_STORES.burst, 0);
  #busyUntil: Millis = -Infinity;
  readonly #batch = new CopyBatch();
  #wakeAt: Millis = Infinity;

  constructor(
    env: Environment,
    forest: MerkleForest,
    replica: Pick<Replica, "merge">,
    budget: CopyBudget,
    newPull: (ended: PullEnded) => CopyPull,
    actions: CopiesActions,
  ) {
    this.#env = env;
    this.#forest = forest;
    this.#replica = replica;
    this.budget = budget;
    this.#node = actions;
    this.pull = newPull((...end) => this.#onPulled(...end));
  }

  get size(): number {
    return this.#peers.size + this.#given.size + this.#batch.size;
  }

  get memory(): unknown {
    if (this.#env.config.copyBytesMax === 0) return undefined;
    const times = [this.#changedAt, this.#changingSince, this.#wakeAt, this.#busyUntil, this.#stores.memory];
    return [this.#peers, this.#given, this.#batch.memory, this.#was, times, this.budget.memory, this.pull.memory];
  }

  /** Like `CopyBudget.isWhole`, as of the last change of the ring or the budget. */
  get isWhole(): boolean {
    return this.#was.isWhole;
  }

  /** Whether this node has fetched everything from the peer at least once since their link came up. */
  hasSynced(node: NodeId): boolean {
    return this.#peers.get(node)?.hasSynced === true;
  }

  /** The sum of the peer's roots when this node last had all its records. */
  pulledFrom(node: NodeId): Digest | undefined {
    return this.#peers.get(node)?.pulled;
  }

  /** Whether this node has everything that the peer is known to have. */
  isCurrent(node: NodeId): boolean {
    const peer = this.#peers.get(node);
    if (!this.isWhole || peer?.hasSynced !== true || peer.budget !== "whole") return false;
    return !peer.isAhead && peer.noticedAt === undefined && peer.state !== "differing" && peer.state !== "pulling";
  }

  /** Whether this disk's records of the partition are copies, and the peer is whole too. */
  sharesCopies(partition: Partition, node: NodeId): boolean {
    if (this.#peers.get(node)?.budget !== "whole") return false;
    const { owners, counted } = this.#env.ring!.preferenceList(partition);
    return !counted.includes(this.#env.self) && !owners.includes(this.#env.self);
  }

  /** Asks for a review within `inMs`. */
  wake(inMs: Millis = 0): void {
    const { now, timers } = this.#env;
    if (now + inMs >= this.#wakeAt) return;
    this.#wakeAt = now + inMs;
    timers.set("copies", this.#wakeAt);
  }

  onTimer(): void {
    this.#wakeAt = Infinity;
    this.review();
  }

  /** Begins whatever is due. Called when the ring, a link or the budget may have changed. */
  review(): void {
    const { config, ring, self, now } = this.#env;
    if (config.copyBytesMax === 0 || ring === undefined || !this.#node.isStarted()) return;
    this.#reviewBudget();
    this.#reviewBatch();
    if (!this.isWhole) return this.pull.stop();
    this.pull.review();
    const total = this.#total;
    for (const { node, capacity } of ring.view.members) {
      if (node === self || capacity === 0 || !this.#env.reachable(node)) continue;
      const peer = this.#peerOf(node);
      if (peer.state === "comparing" && silentMs(this.#env, node, peer.askedAt) >= config.transferTimeoutMs)
        this.#fail(peer);
      const calmAt = peer.hasSynced ? Math.min(this.#busyUntil, this.#changingSince + BUSY_MS_MAX) : now;
      // Records are still arriving, so the roots are out of date, and most partitions would be fetched for nothing.
      if (peer.state === "differing" && now < calmAt) Object.assign(peer, { state: "idle", roots: [], isAhead: true });
      if (peer.state === "differing" && this.pull.peer === undefined) this.#pullFrom(node, peer);
      const dueAt = peer.state === "idle" ? Math.max(calmAt, this.#dueAt(node, peer, total)) : now + TICK_MS;
      if (dueAt <= now) this.#compare(node, peer, total);
      this.wake(dueAt <= now ? config.transferTimeoutMs : dueAt - now);
    }
  }

  onPeerDown(node: NodeId): void {
    this.#peers.delete(node);
    if (this.pull.peer === node) this.pull.stop();
    // The peer's last writes may have reached other members, but not this one.
    if (this.isWhole) for (const peer of this.#peers.values()) peer.offered = undefined;
    if (this.isWhole) this.wake(QUIET_MS);
  }

  /** This node was suspended, so it cannot know what its peers have stored meanwhile. */
  onClockJump(): void {
    for (const peer of this.#peers.values()) peer.isAhead = true;
    if (this.#peers.size > 0) this.wake();
  }

  /** The store of a record begins. */
  onChanged(key: Key, before: DvvSet | undefined, after: DvvSet | undefined): void {
    if (this.#env.config.copyBytesMax === 0) return;
    this.budget.onChanged(key, before, after);
    const { now } = this.#env;
    if (now - this.#changedAt > QUIET_MS) this.#changingSince = now;
    this.#changedAt = now;
    if (this.#isLarge && !this.#stores.tryTake(1, now)) this.#busyUntil = now + QUIET_MS;
    if (this.isWhole && this.#peers.size > 0) this.wake(QUIET_MS);
  }

  /** This node has coordinated a write, whose record is on its way to the owners. */
  onMinted(key: Key, set: DvvSet): void {
    if (!this.isWhole) return;
    if (!this.#env.mayStore(key)) this.#replica.merge(key, set, "copy", { kind: "nobody" });
    // A large value would delay the write on a slow line, so the peers fetch it later, from whoever has it by then.
    const isSmall = recordBytes(set) <= LARGE_BYTES;
    const isBusy = this.#env.now < this.#busyUntil || this.#isOverloaded;
    if (isSmall && !isBusy) return this.#sendNews(key, set);
    // The notice leaves at once, because a peer must not believe that it has all of this node's writes.
    for (const [node, peer] of this.#copyHolders(key))
      peer.isNotified ||= this.#env.send(node, { kind: "copy-news", key, set: undefined }, "foreground");
    if (!isSmall) return;
    this.#batch.add(key, set, this.#env.now);
    this.wake(this.#batch.dueAt - this.#env.now);
  }

  #sendNews(key: Key, set: DvvSet): void {
    for (const [node] of this.#copyHolders(key)) this.#env.send(node, { kind: "copy-news", key, set }, "foreground");
  }

  /** The whole members that get the key's writes in no other way. */
  #copyHolders(key: Key): [NodeId, Peer][] {
    const { counted, joining } = this.#env.listOf(key)!;
    return [...this.#peers].filter(
      ([node, { budget }]) => budget === "whole" && !counted.includes(node) && !joining.includes(node),
    );
  }

  #reviewBatch(): void {
    const [batch, { now }] = [this.#batch, this.#env];
    if (now >= batch.dueAt && this.#isOverloaded) batch.postpone(now);
    if (now >= batch.dueAt) {
      for (const [key, set] of batch.take(now)) this.#sendNews(key, set);
      // A round would fetch what the next batches are going to bring.
      if (batch.size > 0) this.#changedAt = now;
    }
    this.wake(batch.dueAt - now);
  }

  onNews(from: NodeId, { key, set }: CopyNews): void {
    const peer = this.#peers.get(from);
    if (!this.isWhole || peer === undefined) return;
    if (set !== undefined) return this.#replica.merge(key, set, "copy", { kind: "copy-news", from });
    peer.noticedAt = this.#env.now;
    this.wake(QUIET_MS);
  }

  /** Merges records that the host has found on this device or in the mailbox. */
  onGiven(request: RequestId, records: readonly KeyedRecord[]): void {
    const isAllowed = this.#node.isStarted() && this.budget.allowsCopies;
    if (!isAllowed || records.length === 0) return this.#node.kept(request, isAllowed);
    this.#given.set(request, records.length);
    for (const { key, set } of records) this.#replica.merge(key, set, "copy", { kind: "copy", request });
  }

  onCompletion(origin: Origin & { readonly kind: "copy" | "copy-news" }, completion: Completion): void {
    const isStored = completion.kind === "stored";
    if (!this.#was.keepsCopies) this.#node.stray(this.#env.ring!.partitionOf(completion.key));
    if (origin.kind === "copy") {
      this.pull.onCompletion(origin.request, completion);
      this.#onGivenStored(origin.request, isStored);
    } else if (!isStored && this.#peers.has(origin.from)) {
      this.#peers.get(origin.from)!.isAhead = true;
      this.wake(QUIET_MS);
    }
  }

  onCompare(from: NodeId, { request, total, isNews }: CopyCompare): void {
    const { ring } = this.#env;
    if (ring === undefined || memberOf(ring.view, from) === undefined) return;
    const isSame = total === this.#total;
    const roots = isSame ? undefined : this.#roots;
    const members = membersDigest(ring.view);
    this.#env.send(from, { kind: "copy-roots", request, roots, budget: this.#report, members }, "background");
    if (!this.isWhole) return;
    const peer = this.#peerOf(from);
    Object.assign(peer, { budget: "whole", isNotified: false });
    if (isNews && !isSame && total !== peer.pulled) peer.isAhead = true;
    this.review();
  }

  onRoots(from: NodeId, { request, roots, budget, members }: CopyRoots): void {
    const peer = this.#peers.get(from);
    if (peer?.state !== "comparing" || peer.request !== request) return;
    Object.assign(peer, { budget, members, isAhead: false });
    if (budget === "exceeded") this.budget.onExceeded();
    if (roots === undefined) this.#succeed(from, peer, peer.offered);
    else Object.assign(peer, { state: "differing", roots });
    this.review();
  }

  /** A member that closes without the latest writes is awaited, so a smaller ring always sends them at once. */
  get #isLarge(): boolean {
    return this.#peers.size >= 2 * (this.#env.ring?.view.parameters.n ?? Infinity);
  }

  get #isOverloaded(): boolean {
    return this.#isLarge && this.#node.requests() > OVERLOAD_REQUESTS;
  }

  get #hasBacklog(): boolean {
    return [...this.#peers.keys()].some((node) => hasBacklog(this.#env, node));
  }

  get #roots(): Digest[] {
    return this.#env.ring!.view.claims.map((_, partition) => this.#forest.root(partition));
  }

  get #total(): Digest {
    return this.#forest.total;
  }

  get #report(): CopyRoots["budget"] {
    return this.isWhole ? "whole" : this.budget.isExceeded ? "exceeded" : "share";
  }

  #peerOf(node: NodeId): Peer {
    const { now } = this.#env;
    const times = { linkedAt: now, askedAt: -Infinity, nextAt: now, againMs: TICK_MS };
    const known = { budget: undefined, offered: undefined, pulled: undefined, roots: [], request: 0, isPartial: false };
    if (!this.#peers.has(node))
      this.#peers.set(node, { state: "idle", isAhead: true, isBehind: true, hasSynced: false, ...times, ...known });
    return this.#peers.get(node)!;
  }

  #reviewBudget(): void {
    const { budget } = this;
    budget.review(this.#node.isSettled());
    const [was, { isWhole, keepsCopies }] = [this.#was, budget];
    this.#was = { isWhole, keepsCopies };
    if (was.keepsCopies && !keepsCopies) this.#node.released();
    if (was.isWhole === isWhole) return;
    this.#peers.clear();
    this.#env.note({ what: "copies", isWhole });
  }

  /** When the next round with the peer is due; Infinity if nothing calls for one. */
  #dueAt(node: NodeId, peer: Peer, total: Digest): Millis {
    if (peer.isAhead || peer.isBehind) return peer.nextAt;
    const latestAt = Math.max(peer.askedAt, this.#changingSince) + BUSY_MS_MAX;
    const afterPause = (changedAt: Millis) => Math.max(peer.nextAt, Math.min(changedAt + QUIET_MS, latestAt));
    if (peer.noticedAt !== undefined) return afterPause(Math.max(peer.noticedAt, this.#changedAt));
    // A member that is not whole neither sends its writes here, nor says when its records have changed.
    if (peer.budget !== "whole") return Math.max(peer.nextAt, peer.askedAt + this.#env.config.antiEntropyMs);
    // Members that hold everything get every write anyway, and anti-entropy compares them.
    if (peer.offered === total || this.#env.ring!.view.claims.every((_, p) => this.#bothHold(node, p))) return Infinity;
    return afterPause(this.#changedAt);
  }

  #bothHold(node: NodeId, partition: Partition): boolean {
    const { counted } = this.#env.ring!.preferenceList(partition);
    return counted.includes(node) && counted.includes(this.#env.self);
  }

  #compare(node: NodeId, peer: Peer, total: Digest): void {
    const [request, isNews] = [this.#env.nextRequest(), peer.isBehind || peer.offered !== total];
    Object.assign(peer, { state: "comparing", request, askedAt: this.#env.now, offered: total, isBehind: false });
    Object.assign(peer, { isAhead: peer.isAhead || peer.noticedAt !== undefined, noticedAt: undefined });
    const compare = { kind: "copy-compare", request, total, isNews } as const;
    if (!this.#env.send(node, compare, "background")) this.#fail(peer);
  }

  #pullFrom(node: NodeId, peer: Peer): void {
    const { ring, self, now } = this.#env;
    const own = memberOf(ring!.view, self)!;
    const differing = peer.roots.flatMap((root, partition) =>
      root === 0 || root === this.#forest.root(partition) || partition >= ring!.view.claims.length ? [] : partition,
    );
    // Fetching what a transfer, a hint or a write is about to bring would send it over the link twice.
    const isSlow = [...this.#peers.keys()].some((each) => isSlowLink(this.#env, each));
    const isRepaired = now - peer.linkedAt < (isSlow ? SLOW_REPAIR_FIRST_MS : REPAIR_FIRST_MS) || this.#hasBacklog;
    const isComing = (partition: Partition): boolean =>
      holds(own, partition)
        ? this.#bothHold(node, partition) && isRepaired
        : ring!.owns(self, partition) &&
          ring!.preferenceList(partition).counted.some((holder) => holder !== self && this.#env.reachable(holder));
    const wanted = differing.filter((partition) => !isComing(partition));
    Object.assign(peer, { state: "pulling", isPartial: wanted.length < differing.length });
    this.pull.start(node, wanted);
  }

  #onPulled(node: NodeId, isComplete: boolean, records: number): void {
    if (records > 0) this.#env.note({ what: "exchanged", peer: node, records });
    const peer = this.#peers.get(node);
    // A peer that cannot store anything keeps sending its older records, which must not start another round.
    if (records > 0 && peer?.offered !== this.#total) this.#onFetched();
    if (peer === undefined) return this.wake();
    if (!isComplete) this.#fail(peer);
    else if (!peer.isPartial) this.#succeed(node, peer, peer.roots.reduce(addDigests, 0));
    else {
      // The rest is on its way, and the longer that has taken, the less often it is worth looking.
      const { now } = this.#env;
      const waitMs = Math.min(Math.max(TICK_MS, (now - peer.linkedAt) / 8), AGAIN_MS_MAX);
      Object.assign(peer, { state: "idle", roots: [], isAhead: true, nextAt: now + waitMs });
    }
    this.wake();
  }

  /** This node has records that no write has sent to the others. */
  #onFetched(): void {
    for (const peer of this.#peers.values()) peer.isBehind = true;
    this.wake();
  }

  #onGivenStored(request: RequestId, isStored: boolean): void {
    const left = this.#given.get(request);
    if (left === undefined) return;
    if (isStored && left > 1) return void this.#given.set(request, left - 1);
    this.#given.delete(request);
    this.#onFetched();
    this.#node.kept(request, isStored);
  }

  #succeed(node: NodeId, peer: Peer, pulled: Digest | undefined): void {
    // The peer may know of a member that has more, and gossip can be slower than a round.
    if (!peer.hasSynced && peer.members !== membersDigest(this.#env.ring!.view)) return this.#fail(peer);
    if (!peer.hasSynced) this.#env.note({ what: "in-step", peer: node });
    const times = { nextAt: this.#env.now + TICK_MS, againMs: TICK_MS };
    Object.assign(peer, { state: "idle", roots: [], pulled, hasSynced: true, ...times });
  }

  #fail(peer: Peer): void {
    const times = { nextAt: this.#env.now + peer.againMs, againMs: Math.min(2 * peer.againMs, AGAIN_MS_MAX) };
    Object.assign(peer, { state: "idle", roots: [], isAhead: true, isBehind: true, ...times });
  }
}
