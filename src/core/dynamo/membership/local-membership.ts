/**
 * This node's view of the cluster and its own entry in that view, in memory and on disk (paper, sections 4.8.1 and
 * 4.9). States, in order:
 *
 *   starting  the new incarnation is being stored, and the node sends nothing until it is durable
 *   unknown   the node has no view, because it has neither joined nor created a cluster
 *   member    the node has an entry and, if it has capacity, tokens: claimed in placement 3, random in 1 and 2. If
 *             others declare it dormant, it refutes that entry and never adopts it (`dormancy.ts`)
 *   leaving   other members own its tokens, but it stays a quorum member until they have its data (`departure.ts`)
 *   gone      it has permanently left or been removed. It serves nothing, and hands any remaining data to the owners
 *
 * Limits: one metadata write per step; BUCKETS_MAX pending bucket changes; one pending departure per member.
 */

import { assert, unreachable } from "../../../base/assert.ts";
import { electorsIn, nextAcquaintance } from "./acquaintance.ts";
import {
  BUCKETS_MAX,
  BUCKET_VERSION_MAX,
  type BucketEntry,
  type BucketProperties,
  validateBucket,
  bucketNamed,
  bucketSpelled,
  isReservedName,
  sameProperties,
} from "./buckets.ts";
import { type ClusterState, STATE_PARTS, nextMerge } from "./cluster-state.ts";
import { type Verdict, dormantEntries, mayBeForgotten, versionAfter } from "./dormant-entries.ts";
import { type ClusterParameters, parametersFault, profileOf } from "../protocol/config.ts";
import type { BucketRefusal } from "../protocol/answer.ts";
import type { DiskOwner } from "../protocol/disk-owner.ts";
import type { NodeMeta } from "../protocol/effect.ts";
import type { Millis, NodeId, Partition, RequestId, Ticket } from "../protocol/identifiers.ts";
import {
  type Acquaintance,
  type Claim,
  type Member,
  type View,
  hasDeparted,
  isDormant,
  isGone,
  memberOf,
  mergeView,
  newer,
  stays,
  unclaimed,
} from "./membership.ts";
import { allHolders, goneEntry, noHolders, withHolder } from "./member-entries.ts";
import { generateTokens } from "../ring/random-tokens.ts";
import { Ring, tokenCounts } from "../ring/ring.ts";
import { claimsAfterSwaps } from "../load/load-plan.ts";
import type { Environment } from "../protocol/environment.ts";
import { type MembershipChange, type ChangeRefusal, changeRefusal } from "./membership-change.ts";
import {
  claimsAfterDepartures,
  claimsAfterDisplacement,
  claimsAfterGiving,
  claimsAfterJoin,
  displacedMembers,
} from "../ring/token-claims.ts";

/**
 * The first version of an incarnation is a random number below this. If the disk is ever rolled back, the node then
 * does not reuse a version for different content.
 */
const FIRST_VERSIONS = 2 ** 20;
/** How long to wait before a failed write is tried again. */
const WRITE_AGAIN_MS = 1_000;
/** Long enough to hear of the other concurrent joins, and too short to copy much that the node will not own. */
const DISPLACED_MS = 30;
/** After this many consecutive failed writes, new changes also wait for the retry timer. */
const FAILURES_MAX = 8;

export interface LocalMembershipActions {
  /** The view has changed. This may be called in the middle of other work, so read the view later. */
  changed(): void;
  /** This node has just discovered these members of a separately created cluster; see `cluster-merge.ts`. */
  merged(strangers: ReadonlySet<NodeId>): void;
  /** This node was dormant: the others have writes that it lacks, and it may have writes that they lack. */
  returned(): void;
  /** The disk now records that this node no longer holds these partitions. */
  leftQuorum(partitions: readonly Partition[]): void;
  /** How far this node has read its peers' write logs, to be stored in the metadata; see `recent-writes.ts`. */
  caughtUp(): NodeMeta["caughtUp"];
  /** The size of the records, to be stored in the metadata; see `copy-budget.ts`. */
  copies?(): NodeMeta["copies"];
  /** The ages of generations, to be stored in the metadata; see `generations.ts`. */
  ages?(): NonNullable<NodeMeta["ages"]>;
  /** How far this node has synchronized, to be stored in the metadata; see `fence.ts`. */
  fence?(): NodeMeta["fence"];
  /** Answers the caller that set a bucket: the change is durable here, or refused. */
  bucketSet(request: RequestId, refusal: BucketRefusal | undefined): void;
  /** Answers an operator: the change is durable here, or refused. */
  changeMade(request: RequestId, refusal: ChangeRefusal | undefined): void;
}

/**
 * An action that waits until the next metadata write is durable. "held": announce that this node holds the partitions.
 * "left-quorum": allow them to be dropped. "bucket-set" and "change-made": answer the caller. "buffering": allow writes
 * to be acknowledged from memory.
 */
type Announcement =
  | { readonly what: "held" | "left-quorum"; readonly partitions: readonly Partition[] }
  | { readonly what: "bucket-set"; readonly request: RequestId }
  | { readonly what: "change-made"; readonly request: RequestId }
  | { readonly what: "buffering" };

/** A metadata write in flight. */
interface Writing {
  readonly announcements: Announcement[];
  readonly view: View | undefined;
  readonly fence?: NonNullable<NodeMeta["fence"]>;
}

export class LocalMembership implements DiskOwner {
  readonly #env: Environment;
  readonly #node: LocalMembershipActions;
  #incarnation: number;
  #ring: Ring | undefined;
  #hidden = false;
  #changed = false;
  #failures = 0;
  #founded = false;
  /** The first metadata write of this run, until it is durable. */
  #startStore: { readonly ticket: Ticket; readonly view: View | undefined } | undefined;
  /** Announcements that wait for the next metadata write. Those that wait for a write in flight are in `#stores`. */
  readonly #onceDurable: Announcement[] = [];
  readonly #stores = new Map<Ticket, Writing>();
  /** The view as it is on disk. */
  #durableView: View | undefined;
  #durableFence: NodeMeta["fence"];
  /**
   * The partitions that this node holds but is not serving reads for yet. Each maps to the version of this node's entry
   * that first announced it, or to Infinity until it is announced.
   */
  readonly #unopened = new Map<Partition, number>();
  /** Partitions whose copy is complete, but not yet durably recorded as held. */
  readonly #holding = new Set<Partition>();
  /** The number of callers that are waiting for a bucket change to become durable. */
  #settingBuckets = 0;
  /** Whether the disk records that writes may be acknowledged from memory. */
  #buffering: "no" | "soon" | "yes" = "no";
  /** True if the previous run ended with buffering on, so that it may have lost acknowledged writes. */
  #mayHaveLost: boolean;
  /** The version of the latest dormant entry about this node that it has handled. */
  #knownVerdict = 0;
  /** The members that have confirmed this node while it is a newcomer; see `acquaintance.ts`. */
  readonly #confirmedBy = new Set<NodeId>();

  constructor(env: Environment, meta: NodeMeta | undefined, actions: LocalMembershipActions) {
    this.#env = env;
    this.#node = actions;
    this.#durableFence = meta?.fence;
    const view = meta?.view;
    const before = view === undefined ? undefined : memberOf(view, env.self);
    this.#mayHaveLost = meta?.buffering === true;
    const known = before === undefined || isGone(before) ? 0 : before.incarnation;
    this.#incarnation = Math.max(meta?.incarnation ?? 0, known) + 1;
    if (view === undefined) return;
    this.#durableView = view;
    if (before !== undefined && isGone(before)) {
      this.#ring = new Ring(view);
      return;
    }
    const departure = before?.departure;
    const kept = { holders: before?.holders ?? noHolders(view.parameters.partitions), ...(departure && { departure }) };
    const entry = before === undefined ? [] : [{ ...this.#newEntry(view, before.acquaintance), ...kept }];
    this.#ring = new Ring(mergeView(view, entry, undefined));
    for (const partition of meta?.unopened ?? []) this.#unopened.set(partition, this.self?.version ?? Infinity);
  }

  get incarnation(): number {
    return this.#incarnation;
  }

  /** Undefined until the node has joined or created a cluster. */
  get ring(): Ring | undefined {
    return this.#ring;
  }

  /** This node's entry; undefined before it is a member and after it has departed. */
  get self(): Member | undefined {
    const own = this.#ring === undefined ? undefined : memberOf(this.#ring.view, this.#env.self);
    return own === undefined || isGone(own) ? undefined : own;
  }

  /** True when the current view, including this node's entry, is on disk. */
  get durable(): boolean {
    return !this.#changed && this.#stores.size === 0 && this.#durableView === this.#ring?.view;
  }

  /** The partitions that this node holds but is not serving reads for yet; see `#unopened`. */
  get unopened(): ReadonlyMap<Partition, number> {
    return this.#unopened;
  }

  /**
   * True if this node has created the cluster but has not stored that yet. No node may join during this time. After a
   * crash, this node would join the newcomers as an empty node, and all of them would wait for a holder.
   */
  get isFounding(): boolean {
    return this.#founded && this.#durableView === undefined;
  }

  /** True when this node will still know `node` after a crash. */
  remembers(node: NodeId): boolean {
    return this.#durableView !== undefined && memberOf(this.#durableView, node) !== undefined;
  }

  /** True when the entry that `node` wrote with this version, or a newer one, is on this node's disk. */
  knows(node: NodeId, incarnation: number, version: number): boolean {
    const known = this.#durableView === undefined ? undefined : memberOf(this.#durableView, node);
    return known !== undefined && !newer({ incarnation, version }, known);
  }

  /** The number of metadata writes in flight. */
  get size(): number {
    return this.#stores.size;
  }

  /** True once the incarnation of this run is durable. */
  get started(): boolean {
    return this.#startStore === undefined;
  }

  get memory(): unknown {
    return {
      incarnation: this.#incarnation,
      view: this.#ring?.view,
      hidden: this.#hidden,
      changed: this.#changed,
      failures: this.#failures,
      isFounding: this.isFounding,
      startStore: this.#startStore,
      onceDurable: this.#onceDurable,
      stores: this.#stores,
      holding: this.#holding,
      durableView: this.#durableView,
      ...(this.#durableFence && { durableFence: this.#durableFence }),
      unopened: this.#unopened,
      settingBuckets: this.#settingBuckets,
      buffering: this.#buffering,
      knownVerdict: this.#knownVerdict,
      ...(this.#isNewcomer && { confirmedBy: this.#confirmedBy }),
    };
  }

  /** Whether writes may be acknowledged from memory. This is recorded on disk first, so that a loss is detected. */
  beginBuffering(): boolean {
    if (this.#buffering === "no" && this.started) {
      this.#buffering = "soon";
      this.#changed = true;
      this.#onceDurable.push({ what: "buffering" });
    }
    return this.#buffering === "yes";
  }

  /** The buffer has been empty for a while. */
  endBuffering(): void {
    if (this.#buffering !== "yes") return;
    this.#buffering = "no";
    this.#changed = true;
  }

  /** Stores the incarnation of this run. */
  start(): void {
    if (this.#mayHaveLost) this.#env.note({ what: "buffer-lost", key: undefined });
    this.#mayHaveLost = false;
    this.#startStore = { ticket: this.#env.nextTicket(), view: this.#ring?.view };
    this.#env.store(this, this.#startStore.ticket, [{ store: "meta", meta: this.#meta() }], "strict");
  }

  found(parameters: ClusterParameters): void {
    if (this.#ring !== undefined || parametersFault(parameters) !== undefined) return;
    const { partitions, placement } = parameters;
    const claims =
      placement === 3
        ? Array.from({ length: partitions }, () => ({ owner: this.#env.self, version: 1 }))
        : unclaimed(partitions);
    this.#founded = true;
    const founded = { parameters, members: [], claims, buckets: [] };
    this.#setView({
      ...founded,
      members: [{ ...this.#newEntry(founded, "acquainted"), holders: allHolders(partitions) }],
    });
  }

  /**
   * Sets a bucket's entry, which is part of the view and is stored with it; see `set-bucket`. Setting unchanged
   * properties creates no new version, but the caller is still answered only once the entry is durable.
   */
  setBucket(request: RequestId, name: string, properties: BucketProperties): void {
    const view = this.#ring?.view;
    const refuse = (refusal: BucketRefusal) => this.#node.bucketSet(request, refusal);
    if (view === undefined || this.self === undefined || !this.started) return refuse({ code: "not-ready" });
    if (this.#settingBuckets >= BUCKETS_MAX) return refuse({ code: "overloaded" });
    const fault =
      validateBucket(name, properties, view.parameters.n) ??
      (isReservedName(name) ? "its name is reserved for the cluster" : undefined) ??
      validateRoom(view.buckets, name);
    if (fault !== undefined) return refuse({ code: "invalid", fault });
    const known = bucketSpelled(view.buckets, name);
    if (
      known !== undefined &&
      sameProperties(known.properties, properties) &&
      this.#durableView?.buckets.includes(known)
    )
      return this.#node.bucketSet(request, undefined);
    const { r, w, pr, pw, dw, buffered = false, policy } = properties;
    const entry: BucketEntry = {
      name: known?.name ?? name,
      version: (known?.version ?? 0) + 1,
      setBy: this.#env.self,
      properties: { r, w, pr, pw, dw, buffered, policy },
    };
    if (known === undefined || !sameProperties(known.properties, properties))
      this.#setView(mergeView(view, [], undefined, [entry]));
    this.#changed = true;
    this.#settingBuckets++;
    this.#onceDurable.push({ what: "bucket-set", request });
  }

  /** Merges a change of the cluster's own state, such as its horizon. */
  setState(change: ClusterState | undefined): void {
    const view = this.#ring?.view;
    if (view !== undefined) this.#setView(mergeView(view, [], undefined, [], change));
  }

  /** The view as it is on disk. */
  get durableView(): View | undefined {
    return this.#durableView;
  }

  /** The state of the fence as it is on disk. */
  get durableFence(): NodeMeta["fence"] {
    return this.#durableFence;
  }

  /** Stores the metadata now, so that it reaches the disk before any record of the same step. */
  save(): void {
    this.#changed = true;
    this.persist();
  }

  /** Merges updates from gossip. `whole` is the complete view if the message had one; a new node joins with it. */
  learn(
    whole: View | undefined,
    members: readonly Member[],
    claims: readonly Claim[] | undefined,
    buckets: readonly BucketEntry[],
    state?: ClusterState,
  ): void {
    const view = this.#ring?.view;
    if (view === undefined) {
      if (whole !== undefined && this.started) this.#join(whole);
      return;
    }
    const own = this.self;
    const rumour = members.find((member) => member.node === this.#env.self);
    const others = members.filter((member) => member !== rumour || hasDeparted(member));
    this.#setView(mergeView(view, others, claims, buckets, state));
    if (rumour !== undefined && hasDeparted(rumour)) {
      this.#unopened.clear();
      return;
    }
    this.#onMerge(view, others, state?.merge);
    if (own === undefined) return;
    if (rumour !== undefined && newer(rumour, own)) this.#refute(rumour, own);
    if (rumour !== undefined && isDormant(rumour) ? this.#isNews(rumour) : mayBeForgotten(view, others)) this.#return();
  }

  #refute(rumour: Member, own: Member): void {
    // Keep the incarnation, because the tables interpret a higher one as the sign of a restored disk.
    if (isDormant(rumour) && rumour.incarnation === own.incarnation)
      return this.#updateSelf({ version: versionAfter(rumour) });
    // A peer has a newer entry for this node than this node has. Only a previous run can have written it, so refute it
    // with a higher incarnation.
    this.#incarnation = rumour.incarnation + 1;
    this.#updateSelf({ incarnation: this.#incarnation, version: 0 });
    const version = this.self?.version ?? Infinity;
    for (const [partition, told] of this.#unopened) if (told < Infinity) this.#unopened.set(partition, version);
  }

  /** True the first time that this node sees this verdict. Several peers may report the same one. */
  #isNews(dormant: Member): boolean {
    if (dormant.version <= this.#knownVerdict) return false;
    this.#knownVerdict = dormant.version;
    return true;
  }

  /**
   * Returns from dormancy. The node keeps its partitions, so that its writes are readable immediately, and claims
   * tokens if it has none left.
   */
  #return(): void {
    const { self } = this.#env;
    this.#env.note({ what: "returned" });
    this.#updateSelf({});
    const view = this.#ring!.view;
    if (view.parameters.placement === 3 && stays(this.self!) && tokenCounts(view).get(self) === 0)
      this.#setView({ ...view, claims: claimsAfterJoin(view, self) });
    this.#node.returned();
  }

  /** Declares absent members dormant. `wall` is wall-clock time. */
  declareDormant(verdicts: readonly Verdict[], wall: Millis): void {
    const view = this.#ring?.view;
    if (view === undefined) return;
    const { self: node, config } = this.#env;
    const entries = dormantEntries(view, verdicts, { node, wall, dormantMax: config.dormantMax });
    this.#setView(mergeView(view, entries, undefined));
    this.#reassignTokens();
  }

  /** Merges an entry that no peer needs to be durable. It is stored with the next change, or after a second. */
  learnInMemory(member: Member): void {
    const { timers, now } = this.#env;
    const changed = this.#changed;
    this.learn(undefined, [member], undefined, []);
    if (this.#changed && !changed && !timers.has("persist")) timers.set("persist", now + WRITE_AGAIN_MS);
    this.#changed = changed;
  }

  /** A peer is waiting for the view to be stored, so a deferred write happens now. */
  storeNow(): void {
    if (this.#failures === 0 && this.#env.timers.has("persist")) this.#env.timers.set("persist", this.#env.now);
  }

  /** Detects a merge: unknown members that arrive with a new merge mark come from a separately created cluster. */
  #onMerge(before: View, members: readonly Member[], mark: ClusterState["merge"]): void {
    const old = before.state?.merge;
    if (mark === undefined || (mark.version === old?.version && mark.setBy === old.setBy)) return;
    const strangers = members.filter(({ node }) => memberOf(before, node) === undefined).map(({ node }) => node);
    const view = this.#ring?.view;
    if (view === undefined || strangers.length === 0) return;
    // Members that already knew this node must see a changed mark, too.
    if (view.state?.merge === old) this.setState(nextMerge(view.state, this.#env.self));
    this.#updateSelf({});
    this.#node.merged(new Set(strangers));
  }

  /** Applies an operator's change, and answers once a crash can no longer undo it. `at` is wall-clock time. */
  change(request: RequestId, change: MembershipChange, at: Millis): void {
    const refusal = this.refusal(change);
    if (refusal !== undefined) return this.#node.changeMade(request, refusal);
    this.#apply(change, at);
    this.#changed = true;
    this.#onceDurable.push({ what: "change-made", request });
  }

  /** Removes a node that was silent for `removeAfterMs`. The caller has checked `refusal`. `at` is wall-clock time. */
  removeSilent(node: NodeId, at: Millis): void {
    this.#apply({ kind: "remove", node, force: false, planned: undefined }, at);
  }

  /** Why the change is refused; undefined when it is allowed. */
  refusal(change: MembershipChange): ChangeRefusal | undefined {
    if (this.#ring === undefined || this.self === undefined) return { code: "not-ready" };
    return changeRefusal(this.#ring, this.#env.self, change, (node) => this.#env.reachable(node));
  }

  #apply(change: MembershipChange, at: Millis): void {
    const ring = this.#ring;
    if (ring === undefined) return;
    const { self } = this.#env;
    if (change.kind !== "move") {
      const node = change.kind === "leave" ? self : change.node;
      this.#env.note({ what: "membership-changed", change: change.kind, node });
    }
    switch (change.kind) {
      case "leave":
        this.#updateSelf({ departure: { standing: "leaving", by: self, at } });
        break;
      case "remove": {
        const member = memberOf(ring.view, change.node);
        if (member !== undefined)
          this.#setView(mergeView(ring.view, [goneEntry(member, "removed", self, at)], undefined));
        break;
      }
      case "move":
        this.#env.note({ what: "tokens-swapped", tokens: new Set(change.swaps.flat()).size });
        if (change.swaps.length > 0)
          this.#setView({ ...ring.view, claims: claimsAfterSwaps(ring.view.claims, change.swaps) });
        break;
      default:
        unreachable(change);
    }
    this.#reassignTokens();
  }

  /** Marks this node as having left, once other members have all its data. `at` is wall-clock time. */
  left(at: Millis): void {
    const own = this.self;
    const { ring } = this;
    if (ring === undefined || own?.departure === undefined) return;
    this.#setView(
      mergeView(ring.view, [goneEntry(own, "left", this.#env.self, Math.max(at, own.departure.at))], undefined),
    );
  }

  /** This node's tab is in the background. */
  get hidden(): boolean {
    return this.#hidden;
  }

  setHidden(hidden: boolean): void {
    this.#hidden = hidden;
    this.#updateSelf({ hidden });
  }

  /** These partitions are fully copied. This is stored before it is announced, as others then drop their copies. */
  hold(partitions: readonly Partition[]): void {
    for (const partition of partitions) {
      this.#holding.add(partition);
      this.#unopened.set(partition, Infinity);
    }
    this.#changed = true;
    this.#onceDurable.push({ what: "held", partitions });
  }

  /** This node serves reads of these partitions from now on. */
  opened(partitions: readonly Partition[]): void {
    for (const partition of partitions) {
      this.#unopened.delete(partition);
      this.#env.note({ what: "partition-opened", partition });
    }
    this.#changed = true;
    this.#node.changed();
  }

  /**
   * The owners have all data of these partitions, so this node stops being a quorum member for them. The change is
   * announced immediately, but the local records may be dropped only once it is durable.
   */
  leaveQuorum(partitions: readonly Partition[]): void {
    for (const partition of partitions) this.#unopened.delete(partition);
    this.#setHolders(partitions, false);
    this.#onceDurable.push({ what: "left-quorum", partitions });
  }

  /** How long the view must be unchanged before `onRebalanceTimer` runs. */
  get rebalanceAfterMs(): Millis {
    return this.#claimsForDisplaced ? DISPLACED_MS : this.#env.config.rebalanceAfterMs;
  }

  /**
   * Whether this node claims tokens again for all members that have lost theirs to a concurrent join. One node does so
   * for all, since their claims would otherwise collide again.
   */
  get #claimsForDisplaced(): boolean {
    const { config, self } = this.#env;
    if (!config.isEager || this.#ring === undefined) return false;
    return displacedMembers(this.#ring.view).find((node) => node === self || this.#env.reachable(node)) === self;
  }

  /** The view has not changed for `rebalanceAfterMs`: gives away surplus tokens, or claims missing ones. */
  onRebalanceTimer(): void {
    this.#reassignTokens();
    const view = this.#ring?.view;
    if (view === undefined || this.self === undefined || view.parameters.placement !== 3) return;
    let claims = this.#claimsForDisplaced ? claimsAfterDisplacement(view) : view.claims;
    if (claims === view.claims) claims = claimsAfterGiving(view, this.#env.self);
    if (claims !== view.claims) this.#setView({ ...view, claims });
  }

  /** Publishes any change in this node's state in `acquaintance.ts`. `knowsTables` is undefined while unknown. */
  onGossipRound(knowsTables: boolean | undefined): void {
    const own = this.self;
    if (own === undefined) return;
    if (this.#nextAcquaintance(own, knowsTables) !== own.acquaintance) this.#updateSelf({}, knowsTables);
  }

  /** The electors that have not confirmed this node. Empty once it is acquainted. */
  get awaitedElectors(): NodeId[] {
    return this.#isNewcomer ? electorsIn(this.#ring!.view).filter((node) => !this.#confirmedBy.has(node)) : [];
  }

  /** The member lists this node, and this node has the member's current entry. */
  onConfirmed(member: NodeId): void {
    if (this.#isNewcomer) this.#confirmedBy.add(member);
  }

  get #isNewcomer(): boolean {
    return this.self?.acquaintance === "newcomer";
  }

  onPersistTimer(): void {
    this.#changed = true;
  }

  /** This node has advanced in its peers' write logs. */
  onCaughtUp(): void {
    this.#changed = true;
  }

  /** The generations have aged. */
  onAged(): void {
    this.#changed = true;
  }

  /** Stores what has changed. Called at the end of each step. */
  persist(): void {
    if (!this.#changed) return;
    if (this.#failures >= FAILURES_MAX && this.#env.timers.has("persist")) return;
    this.#changed = false;
    const ticket = this.#env.nextTicket();
    const fence = this.#node.fence?.();
    const writing = { announcements: this.#onceDurable.splice(0), view: this.#ring?.view };
    this.#stores.set(ticket, { ...writing, ...(fence && { fence }) });
    // The write is strict, because peers rely on what is announced next. It also flushes all earlier stores, in
    // particular the records of copied partitions.
    this.#env.store(this, ticket, [{ store: "meta", meta: this.#meta() }], "strict");
  }

  onStored(ticket: Ticket): void {
    if (ticket === this.#startStore?.ticket) {
      this.#durableView = this.#startStore.view;
      this.#startStore = undefined;
    }
    const writing = this.#stores.get(ticket);
    if (writing === undefined) return;
    this.#stores.delete(ticket);
    this.#failures = 0;
    this.#durableView = writing.view;
    this.#durableFence = writing.fence;
    for (const announcement of writing.announcements) this.#announce(announcement);
  }

  /** A write of the metadata has failed. Its announcements wait for the next attempt. */
  onFailed(ticket: Ticket): void {
    if (ticket === this.#startStore?.ticket) {
      this.#env.timers.set("start", this.#env.now + WRITE_AGAIN_MS);
      return;
    }
    const writing = this.#stores.get(ticket);
    if (writing === undefined) return;
    this.#stores.delete(ticket);
    this.#failures++;
    this.#onceDurable.unshift(...writing.announcements);
    this.#env.timers.set("persist", this.#env.now + WRITE_AGAIN_MS);
  }

  #announce(announcement: Announcement): void {
    if (announcement.what === "bucket-set") {
      this.#settingBuckets--;
      this.#node.bucketSet(announcement.request, undefined);
      return;
    }
    if (announcement.what === "change-made") {
      this.#node.changeMade(announcement.request, undefined);
      return;
    }
    if (announcement.what === "buffering") {
      this.#buffering = "yes";
      return;
    }
    const { partitions } = announcement;
    if (announcement.what === "left-quorum") {
      this.#node.leftQuorum(partitions);
      return;
    }
    for (const partition of partitions) {
      this.#holding.delete(partition);
      this.#env.note({ what: "partition-held", partition });
    }
    this.#setHolders(partitions, true);
    const version = this.self?.version ?? Infinity;
    for (const partition of partitions) if (this.#unopened.has(partition)) this.#unopened.set(partition, version);
  }

  /** The entry for this run, without any held partitions. A node generates its tokens once and keeps them. */
  #newEntry(view: View, acquaintance: Acquaintance): Member {
    const { capacity, zone, isServer } = this.#env.config;
    const { parameters } = view;
    const before = memberOf(view, this.#env.self)?.tokens ?? [];
    const others = view.members.filter((member) => member.node !== this.#env.self);
    return {
      node: this.#env.self,
      incarnation: this.#incarnation,
      version: 1 + this.#env.random.below(FIRST_VERSIONS),
      capacity,
      zone,
      isServer,
      acquaintance,
      holders: noHolders(parameters.partitions),
      tokens: before.length > 0 ? before : generateTokens(parameters, capacity, others, this.#env.random),
      hidden: this.#hidden,
      ...profileOf(this.#env.config),
    };
  }

  #join(view: View): void {
    const before = memberOf(view, this.#env.self);
    if (before !== undefined && hasDeparted(before)) {
      this.#setView(view);
      return;
    }
    if (before !== undefined && before.incarnation >= this.#incarnation) this.#incarnation = before.incarnation + 1;
    const joined = mergeView(view, [this.#newEntry(view, "newcomer")], undefined);
    this.#setView(
      view.parameters.placement === 3 ? { ...joined, claims: claimsAfterJoin(joined, this.#env.self) } : joined,
    );
  }

  /**
   * Reassigns the tokens of leaving and departed members. The node that made the change does this, and so does any node
   * that finds such a token later. All of them choose the same new owners.
   */
  #reassignTokens(): void {
    const view = this.#ring?.view;
    if (view === undefined || this.self === undefined || view.parameters.placement !== 3) return;
    const claims = claimsAfterDepartures(view);
    if (claims !== view.claims) this.#setView({ ...view, claims });
  }

  #updateSelf(change: Partial<Member>, knowsTables?: boolean): void {
    const view = this.#ring?.view;
    const own = this.self;
    if (view === undefined || own === undefined) return;
    const entry = { ...own, ...change };
    const next = { ...entry, version: entry.version + 1, acquaintance: this.#nextAcquaintance(own, knowsTables) };
    this.#setView(mergeView(view, [next], undefined));
  }

  #nextAcquaintance(own: Member, knowsTables: boolean | undefined): Acquaintance {
    return nextAcquaintance(own.acquaintance, knowsTables, this.#ring!.view, this.#confirmedBy);
  }

  #setHolders(partitions: readonly Partition[], held: boolean): void {
    const own = this.self;
    if (own !== undefined) this.#updateSelf({ holders: holdersWith(own.holders, partitions, held) });
  }

  #setView(view: View): void {
    const before = this.#ring?.view;
    if (view === before) return;
    assert(before === undefined || view.parameters === before.parameters, "the cluster parameters changed");
    if (view.buckets !== before?.buckets)
      for (const entry of view.buckets)
        if (before === undefined || bucketNamed(before.buckets, entry.name) !== entry)
          this.#env.note({ what: "bucket", bucket: entry.name, version: entry.version, setBy: entry.setBy });
    if (view.state !== before?.state)
      for (const part of STATE_PARTS)
        if (view.state?.[part] !== before?.state?.[part]) this.#env.note({ what: "cluster-state", part });
    this.#ring = new Ring(view, this.#ring);
    this.#changed = true;
    this.#node.changed();
  }

  /** The metadata that the next run needs. */
  #meta(): NodeMeta {
    const caughtUp = this.#node.caughtUp();
    const copies = this.#node.copies?.();
    const meta = { ...this.#membership(), ...(copies && { copies }) };
    const ages = this.#node.ages?.() ?? [];
    const fence = this.#node.fence?.();
    return { ...meta, ...(caughtUp && { caughtUp }), ...(fence && { fence }), ...(ages.length > 0 && { ages }) };
  }

  /** The state as announced, plus the partitions that are about to be announced as held. */
  #membership(): NodeMeta {
    const view = this.#ring?.view;
    const own = this.self;
    const incarnation = this.#incarnation;
    const unopened = [...this.#unopened.keys()].sort((a, b) => a - b);
    const buffering = this.#buffering === "no" ? undefined : true;
    if (view === undefined || own === undefined || this.#holding.size === 0)
      return { incarnation, view, unopened, buffering };
    const entry = { ...own, holders: holdersWith(own.holders, [...this.#holding], true) };
    const members = view.members.map((member) => (member === own ? entry : member));
    return { incarnation, view: { ...view, members }, unopened, buffering };
  }
}

/** Returns an error message if the bucket cannot be set because of a limit; otherwise undefined. */
function validateRoom(buckets: readonly BucketEntry[], name: string): string | undefined {
  const known = bucketSpelled(buckets, name);
  if (known === undefined && buckets.length >= BUCKETS_MAX)
    return `the cluster already has ${BUCKETS_MAX} buckets, the maximum`;
  if (known !== undefined && known.version >= BUCKET_VERSION_MAX)
    return `it was already set ${BUCKET_VERSION_MAX} times, the maximum`;
  return undefined;
}

function holdersWith(holders: Uint8Array, partitions: readonly Partition[], held: boolean): Uint8Array {
  return partitions.reduce((bits, partition) => withHolder(bits, partition, held), holders);
}
