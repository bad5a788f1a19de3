/**
 * Follows windows of keys: collects the members' current records in each window, then their updates
 * (`follow-server.ts`).
 *
 * A light client is linked to only a few members, so it asks one of them to follow the whole cluster on its behalf
 * (`follow-relay.ts`). It switches to another member if that one goes away or cannot get a complete result.
 *
 * States of a source member: asked (sending pages), following (sending updates), stale (has a change that has not
 * arrived here), lost (link down, or request refused). One message renews all leases at a member. Values are fetched
 * only for windows that turn out to be stale.
 *
 * A listing leaves out the records that the follower already has (`known-ranges.ts`), so a member lists its own replica
 * before it asks the others. All windows are listed again when the floor rises (`dynamo/horizon/horizon.ts`): that
 * drops what the members have forgotten, including a value whose delete this follower has missed.
 *
 * Limits: `followedMax` callers, not counting the relay's; VERSIONS_MAX announced versions awaiting their values.
 */

import { LatestMap } from "../../../base/bounded-map.ts";
import { isGuestId } from "../../dynamo/protocol/person.ts";
import { type Generation, floorOf } from "../../dynamo/horizon/horizon.ts";
import { isInTransit } from "../../dynamo/load/silence.ts";
import { presentMembers } from "../../dynamo/membership/membership.ts";
import type { Environment } from "../../dynamo/protocol/environment.ts";
import type { Key, Millis, NodeId, Partition, RequestId } from "../../dynamo/protocol/identifiers.ts";
import type {
  ClientWrite,
  FollowEnd,
  FollowNews,
  FollowPage,
  FollowRenew,
  FollowRenewed,
  FollowRequest,
  FollowVersion,
} from "../../dynamo/protocol/message.ts";
import { type Digest, recordDigest } from "../../dynamo/repair/merkle-forest.ts";
import type { LogPosition } from "../../dynamo/repair/write-log.ts";
import { type DvvSet, EMPTY, descends } from "../../dynamo/replica/dvvset.ts";
import type { PreferenceList } from "../../dynamo/ring/ring.ts";
import { Coverage } from "./coverage.ts";
import { WrittenValues } from "./echoes.ts";
import { membersFor, partitionsOf, valueSenders } from "./follow-sources.ts";
import { type Followed, type KeyedRecord, RENEWED_MAX, type WantedKeys, isBeyond, tombstonesMax } from "./followed.ts";
import { Following, type Source } from "./following.ts";
import { KnownRecords, MEMBER_RANGES_MAX, RANGES_MAX } from "./known-ranges.ts";
import { LaterPages } from "./later-pages.ts";
import { Omissions } from "./omissions.ts";
import { WindowIndex } from "./window-index.ts";
import { REPLY_TIMEOUT_MS, canQuery, stateOf } from "./window-state.ts";

const TICK_MS: Millis = 500;
/** The interval between lease renewals, which also detect lost updates. A lease lasts three times as long. */
const RENEW_MS: Millis = 10_000;
/** The interval once a window has not changed for this long. It leaves time to repeat one lost renewal. */
const IDLE_RENEW_MS: Millis = 22_000;
const REPLY_TIMEOUT_MS_MAX: Millis = 40_000;
/** How long to wait for the value of an announced version before fetching it from the member that announced it. */
const VALUE_MS: Millis = 200;
/** How long the other members' listings wait for each page of this node's own replica. */
const OWN_PAGE_MS: Millis = 500;
/** How often a caller that is waiting for a complete result is told that pages are still arriving. */
const PROGRESS_MS: Millis = 2_000;
/** How many complete windows may be loaded at once, to compare them with a member that has joined or restarted. */
const RELOADED_MAX = 8;
const VERSIONS_MAX = 16_384;
/** After this many updates since a renewal, digests are compared before a missing version is fetched. */
const REFETCHED_MAX = 256;
/** The maximum number of records delivered to the caller at once. */
const BATCH_RECORDS_MAX = 1_024;

export interface OwnReplica {
  /** See `FollowServer.withheldAt`. Undefined unless this node serves every partition. */
  withheldAt(): LogPosition | undefined;
  /** The key's durable record, as far as it is known without a read. */
  stored(key: Key): { readonly digest: Digest | undefined; readonly set: DvvSet | undefined };
}

export interface FollowerActions {
  /** Delivers an update to the caller. */
  followed(request: RequestId, what: Followed): void;
  /** Sends a request to this node's own follow server. Undefined on a light client, which has none. */
  readonly askSelf: ((request: FollowRequest | FollowRenew | FollowEnd) => void) | undefined;
  readonly own?: OwnReplica;
}

/** The caller gets an update when one of these changes. */
const TOLD_FIELDS = [
  "complete",
  "waits",
  "answered",
  "lacksOtherDevice",
  "limited",
  "until",
  "listing",
  "progressAt",
  "isOmitting",
] as const;
const NO_PARTITIONS: readonly Partition[] = [];

export class Follower {
  readonly #env: Environment;
  readonly #node: FollowerActions;
  readonly #followings = new Map<RequestId, Following>();
  readonly #index = new WindowIndex<Following>();
  /** Keyed by the id of an outstanding `follow-request`. */
  readonly #pending = new Map<RequestId, Following>();
  /** The same for the requests of `omissions.ts`. One that is dropped from here is repeated after its timeout. */
  readonly #checks = new LatestMap<RequestId, Following>(VERSIONS_MAX);
  /** The windows of each outstanding renewal. */
  readonly #renewals = new Map<RequestId, Map<Source, Following>>();
  readonly #laterPages = new LaterPages();
  /** The unloaded windows that were loaded again, and those that wait for their turn. */
  readonly #reloaded = new Set<Following>();
  readonly #toReload = new Set<Following>();
  /** The windows that ticks visit. A lone server has none, except just after a change. */
  #unsettled = new Set<Following>();
  /** The windows that the current tick has yet to visit. It takes several steps if there are many. */
  #unvisited: Following[] = [];
  #withheldAt: LogPosition | undefined;
  readonly #coverage = new Coverage();
  /** Announced versions whose values have not arrived, oldest first. */
  #versions: (FollowVersion & { readonly from: NodeId; readonly dueAt: Millis })[] = [];
  readonly #written = new WrittenValues();
  #senders = new Map<NodeId, readonly Partition[]>();
  #areSendersKnown = false;
  #callers = 0;
  #tickAt: Millis = 0;
  /** When the ring last changed. Members that are still unlinked long after that are not waited for. */
  #ringAt: Millis | undefined;
  #floor: Generation | undefined;

  constructor(env: Environment, actions: FollowerActions) {
    this.#env = env;
    this.#node = actions;
  }

  get size(): number {
    return this.#followings.size;
  }

  get memory(): unknown {
    if (this.#followings.size === 0) return this.#followings;
    return [this.#followings, this.#versions, this.#tickAt, this.#written.values];
  }

  /** For `unloads`, see `Following.isUnloaded`. */
  start(request: RequestId, wanted: WantedKeys, cached?: readonly KeyedRecord[], unloads = false): void {
    if (request >= 0 && this.#callers >= this.#env.config.followedMax) {
      const refused = { complete: false, waits: false, answered: false, limited: true };
      return this.#node.followed(request, { records: [], ...refused });
    }
    const following = new Following(wanted, cached);
    following.changedAt = this.#env.now;
    following.request = request;
    if (unloads) following.isUnloaded = false;
    following.isOmitting = this.#isLight && following.omitsDeleted;
    this.#setFloor(following);
    following.id = this.#env.nextRequest();
    following.unsettledAt = this.#ringAt ?? this.#env.now;
    if (request >= 0) this.#callers++;
    if (this.#followings.size === 0) this.#tickAt = this.#env.now + TICK_MS;
    this.#followings.set(request, following);
    this.#index.add(following);
    this.#unsettled.add(following);
    this.#updateSources(following);
    this.#arm();
  }

  /** Called when the caller has consumed the last update and is waiting for the next. */
  more(request: RequestId): void {
    const following = this.#followings.get(request);
    if (following === undefined) return;
    following.waits = true;
    this.#notifyCaller(following);
  }

  /** `wasForGuest` is true if the relay followed this window on behalf of a guest. */
  onAbandoned(request: RequestId, wasForGuest = false): void {
    const following = this.#followings.get(request);
    if (following === undefined) return;
    this.#followings.delete(request);
    this.#index.delete(following);
    this.#unsettled.delete(following);
    this.#reloaded.delete(following);
    this.#toReload.delete(following);
    if (request >= 0) this.#callers--;
    for (const [node, source] of following.sources) this.#leave(following, node, source, wasForGuest);
    following.sources.clear();
    following.waits = false;
    if (this.#followings.size > 0) return;
    this.#unvisited = [];
    this.#versions = [];
    this.#written.values.clear();
    this.#env.timers.clear("follow");
  }

  onMessage(from: NodeId, message: FollowPage | FollowRenewed | FollowNews | FollowVersion): void {
    if (this.#isLight && this.#env.ring === undefined) this.#onPremature(from);
    else if (message.kind === "follow-page") this.#onPage(from, message);
    else if (message.kind === "follow-renewed") this.#onRenewed(from, message);
    else if (message.kind === "follow-version") this.#onVersion(from, message);
    else this.#onNews(from, message);
  }

  #onNews(from: NodeId, news: FollowNews): void {
    const { key } = news;
    const set = this.#written.restore(news);
    if (set === undefined) return this.#fetch({ kind: "follow-version", key, clock: news.set.clock, from });
    for (const following of this.#index.containing(key)) {
      // A former relay sends updates until its lease expires. If it has not heard of the floor, they can hold forgotten
      // values, and only a window's current relay can take those back, by having it listed again.
      if (this.#isLight && !following.sources.has(from)) continue;
      following.changedAt = this.#env.now;
      following.updates++;
      if (following.isUnloaded === true && from === this.#env.self) continue;
      this.#merge(following, from, key, set);
      // Trimming sorts the window, which is too expensive to do for every change, so allow twice the limit.
      following.trim(2);
      this.#notifyCaller(following);
    }
  }

  #merge(following: Following, from: NodeId, key: Key, set: DvvSet): void {
    if (following.merge(key, set)) following.omissions?.onValue(from, key, set, (node) => this.#mayOmit(node, key));
  }

  #mayOmit(node: NodeId, key: Key): boolean {
    return node === this.#env.self || this.#env.listOf(key)?.counted.includes(node) === true;
  }

  /** Light clients only: a put is about to be sent. See `echoes.ts`. */
  onPut(key: Key, write: ClientWrite): void {
    if (this.#followings.size === 0 || write.siblingsMax === 0) return;
    const relays = new Set(this.#index.containing(key).flatMap(({ sources }) => [...sources.keys()]));
    const version = relays.size === 0 ? undefined : this.#written.add(key, write);
    if (version === undefined) return;
    for (const node of relays) this.#env.send(node, version, "foreground");
  }

  onPeerUp(peer: NodeId): void {
    this.#areSendersKnown = false;
    const waiting = [...this.#followings.values()].filter(({ sources }) => sources.has(peer));
    for (const following of this.#followings.values()) {
      following.state = undefined;
      this.#updateSources(following, peer);
    }
    this.#refresh(peer, waiting);
  }

  onPeerDown(peer: NodeId): void {
    this.#coverage.forget(peer);
    // A light client is no window's source.
    if (!this.#isLight && this.#env.ring?.view.members.some(({ node }) => node === peer) !== true) return;
    this.#areSendersKnown = false;
    for (const following of this.#followings.values()) {
      const source = following.sources.get(peer);
      if (source === undefined) continue;
      this.#forgetRequest(source);
      source.serves = undefined;
      following.state = undefined;
      // The member cannot be asked about the tombstones that it has left out, so it must list the window again.
      if (following.omissions !== undefined) this.#reset(following, peer);
      if (following.isOneKey && !this.#isLight) this.#updateSources(following);
      this.#notifyCaller(following);
    }
  }

  onRing(): void {
    this.#ringAt = this.#env.now;
    this.#areSendersKnown = false;
    const [before, floor] = [this.#floor, floorOf(this.#env.ring?.view)];
    this.#floor = floor;
    this.#unsettled = new Set(this.#followings.values());
    for (const following of this.#followings.values()) {
      if (following.told?.complete === true) following.unsettledAt = this.#env.now;
      following.state = undefined;
      // A light client's request that preceded its first view is answered from the current floor.
      const hasRisen = floor > following.floor && (before !== undefined || !this.#isLight);
      // The relay reopens the windows that it serves from the disk, a few at a time.
      if (hasRisen && following.isUnloaded === undefined) this.#listAgain(following);
      following.floor = floor;
      this.#updateSources(following);
      this.#notifyCaller(following);
    }
  }

  /** A light client counts a listing when its first page arrives. */
  #setFloor(following: Following): void {
    following.floor = floorOf(this.#env.ring?.view);
    if (following.floor > 0 && !this.#isLight) following.listing = (following.listing ?? 0) + 1;
  }

  #listAgain(following: Following): void {
    this.#setFloor(following);
    if (!this.#isLight) following.forget();
    // Reset all sources before querying any, because this node may reply synchronously.
    for (const node of following.sources.keys()) this.#reset(following, node);
    for (const [node, source] of following.sources)
      if (source.asked === undefined && source.log === undefined) this.#requestPage(following, node, source);
  }

  #reset({ sources, omissions }: Following, node: NodeId): void {
    const source = sources.get(node)!;
    omissions?.forget(node);
    this.#forgetRequest(source);
    source.serves = undefined;
    source.after = "";
    source.begunAt = undefined;
    source.log = undefined;
    source.values = undefined;
  }

  onTimer(): void {
    const { now } = this.#env;
    const waiting = this.#versions.findIndex(({ dueAt }) => dueAt > now);
    for (const version of this.#versions.splice(0, waiting < 0 ? Infinity : waiting)) this.#fetch(version);
    if (now >= this.#tickAt && this.#unvisited.length === 0) {
      this.#tickAt = now + TICK_MS;
      const withheldAt = this.#node.own?.withheldAt();
      if (withheldAt !== this.#withheldAt) this.#unsettled = new Set(this.#followings.values());
      this.#withheldAt = withheldAt;
      for (const following of this.#unsettled) if (this.#isSettled(following)) this.#unsettled.delete(following);
      this.#unvisited = [...this.#unsettled];
    }
    this.#visit(this.#unvisited.splice(0, RENEWED_MAX));
    this.#arm();
  }

  /** Whether the window depends only on this node, and has everything from it. */
  #isSettled({ sources, state, told, isOneKey, omissions }: Following): boolean {
    const own = sources.size === 1 && omissions?.hasDoubts !== true ? sources.get(this.#env.self) : undefined;
    return own !== undefined && state?.complete === true && told !== undefined && this.#needsNoRenewal(own, isOneKey);
  }

  #needsNoRenewal({ withheldAt, asked, isStale, serves, log }: Source, isOneKey: boolean): boolean {
    const isCurrent = withheldAt !== undefined && withheldAt === this.#withheldAt && !isStale;
    if (!isCurrent || asked !== undefined || log === undefined) return false;
    return serves?.size === this.#env.ring?.view.claims.length || (isOneKey && serves?.size === 1);
  }

  #visit(some: readonly Following[]): void {
    const followings = some.filter((following) => this.#followings.get(following.request) === following);
    const { now } = this.#env;
    const followingsAt = new Map<NodeId, Following[]>();
    const due = new Set<NodeId>();
    for (const following of followings)
      for (const [node, source] of following.sources) {
        if (this.#needsNoRenewal(source, following.isOneKey)) continue;
        (followingsAt.get(node) ?? followingsAt.set(node, []).get(node)!).push(following);
        const isWaiting = source.asked !== undefined || source.isQueued;
        const movedAt = isWaiting ? this.#env.progressAt(node, "foreground", "bulk") : -Infinity;
        this.#onProgress(following, source, Math.max(movedAt, this.#laterPages.movedAt(node, source)));
        const isLate = source.asked !== undefined && now - Math.max(source.askedAt, movedAt) >= source.answerMs;
        if (isLate) {
          this.#forgetRequest(source);
          source.answerMs = Math.min(2 * source.answerMs, REPLY_TIMEOUT_MS_MAX);
          source.serves = undefined;
          following.state = undefined;
        }
        if (source.asked !== undefined) continue;
        const isRenewable = this.#isRenewable(source);
        const isOutdated =
          isRenewable &&
          !this.#isLight &&
          (source.values !== this.#valuesFrom(node) || source.until !== following.until);
        // On a quiet link, the node's beat sets the pace instead, so that the renewal shares its burst.
        const isIdle = source.askedAt - following.changedAt > RENEW_MS && this.#env.rests?.(node, now) !== true;
        const renewMs = isRenewable && isIdle ? IDLE_RENEW_MS : RENEW_MS;
        const waitMs = isOutdated || source.isQueued || this.#isBehind(following, node, source) ? TICK_MS : renewMs;
        // The longer pause of an idle window is no reason to choose another member.
        if (waitMs === IDLE_RENEW_MS) source.usefulAt = Math.max(source.usefulAt, now - RENEW_MS);
        if (now - source.askedAt < waitMs) continue;
        if (waitMs === RENEW_MS && isRenewable && this.#env.rests?.(node, source.askedAt) === true) {
          // The member is not asked, so this time says nothing about its usefulness.
          source.usefulAt = Math.min(now, source.usefulAt + TICK_MS);
          continue;
        }
        if (isRenewable) due.add(node);
        else this.#requestPage(following, node, source);
      }
    for (const node of due) this.#renew(node, followingsAt.get(node)!);
    for (const following of followings) {
      if (this.#isLight) this.#updateSources(following);
      // An incomplete state depends on how long links have been awaited, so recompute it.
      if (following.state?.complete === false) following.state = undefined;
      this.#notifyCaller(following);
    }
  }

  #onProgress(following: Following, source: Source, at: Millis): void {
    source.usefulAt = Math.max(source.usefulAt, at);
    const isNews = at - (following.progressAt ?? following.changedAt) >= PROGRESS_MS;
    if (isNews && following.told?.complete !== true) following.progressAt = at;
  }

  /** Whether the member is lost, or is needed for partitions that it did not serve as of its last reply. */
  #isBehind(following: Following, node: NodeId, { serves, isFull }: Source): boolean {
    const { ring } = this.#env;
    if (serves === undefined || ring === undefined) return !isFull;
    if (following.told?.complete === true) return false;
    if (serves.size === ring.view.claims.length) return false;
    const counts = (partition: Partition) => this.#isLight || ring.preferenceList(partition).counted.includes(node);
    return partitionsOf(ring, following).some((partition) => !serves.has(partition) && counts(partition));
  }

  /**
   * Queries newly needed members, and drops those that are no longer needed. Any member can serve a light client, so
   * one that has no view yet queries its `newPeer`, and gets the first page in the same round trip as the view.
   */
  #updateSources(following: Following, newPeer?: NodeId): void {
    const { ring, self, now } = this.#env;
    if (ring === undefined && (!this.#isLight || newPeer === undefined)) return;
    const known = () =>
      ring ? presentMembers(ring.view).map(({ node }) => node) : [...following.sources.keys(), newPeer!];
    // Query this node even if it holds nothing, because writes made offline may exist only on its disk.
    const members = new Set(
      this.#isLight
        ? this.#chosen(following, known())
        : [self, ...membersFor(ring!, following, (node) => this.#canQuery(node))],
    );
    for (const [node, source] of following.sources) {
      if (members.has(node)) continue;
      this.#leave(following, node, source);
      following.sources.delete(node);
      following.state = undefined;
    }
    const added = [...members].filter((node) => !following.sources.has(node));
    // Add all sources before querying any. This node may reply synchronously, and the others must already count as
    // pending.
    for (const node of added)
      following.sources.set(node, {
        asked: undefined,
        askedAt: 0,
        answerMs: REPLY_TIMEOUT_MS,
        usefulAt: now,
        after: "",
        known: undefined,
        isQueued: false,
        log: undefined,
        begunAt: undefined,
        serves: undefined,
        isStale: false,
        isFull: false,
        values: undefined,
        until: undefined,
      });
    for (const node of added) this.#requestPage(following, node, following.sources.get(node)!);
  }

  get #isLight(): boolean {
    return this.#node.askSelf === undefined;
  }

  /** Chooses a light client's member. A new member has to list the window again, so the current one is preferred. */
  #chosen({ sources }: Following, present: readonly NodeId[]): readonly NodeId[] {
    const able = present.filter((node) => this.#canQuery(node));
    const good = able.filter((node) => {
      const source = sources.get(node);
      return source === undefined || this.#env.now - source.usefulAt < RENEW_MS + 2 * source.answerMs;
    });
    const [before] = good.filter((node) => sources.has(node));
    return [before ?? this.#env.random.pick(good.length > 0 ? good : able)].flatMap((node) => node ?? []);
  }

  #canQuery(node: NodeId): boolean {
    return canQuery(this.#env, node);
  }

  #isRenewable({ log, isStale }: Source): boolean {
    return log !== undefined && !isStale;
  }

  /**
   * The partitions whose values `node` should send. Returns the same array until they change. A relay sends all values.
   */
  #valuesFrom(node: NodeId): readonly Partition[] {
    const { ring, self } = this.#env;
    if (!this.#areSendersKnown && ring !== undefined && !this.#isLight) {
      const before = this.#senders;
      this.#senders = valueSenders(ring, self, (holder) => this.#canQuery(holder));
      for (const [sender, values] of before)
        if (this.#senders.get(sender)?.join() === values.join()) this.#senders.set(sender, values);
      this.#areSendersKnown = true;
    }
    return this.#senders.get(node) ?? NO_PARTITIONS;
  }

  /** Asks a member that has reconnected for the changes that were missed. */
  #refresh(node: NodeId, followings: readonly Following[]): void {
    for (const following of followings) {
      const source = following.sources.get(node);
      if (source !== undefined && source.asked === undefined && !this.#isRenewable(source))
        this.#requestPage(following, node, source);
    }
    this.#renew(node, followings);
  }

  #requestPage(following: Following, node: NodeId, source: Source): void {
    this.#unsettled.add(following);
    source.askedAt = this.#env.now;
    source.isQueued = this.#canQuery(node) && this.#mustQueue(following, node, source);
    if (source.isQueued && source.after !== "") this.#laterPages.enqueue(node, source, following);
    else this.#laterPages.dequeue(node, source);
    if (source.isQueued && following.isUnloaded === true) return this.#reload(following);
    if (!this.#canQuery(node) || source.isQueued) return;
    const request = this.#env.nextRequest();
    source.asked = request;
    // Only a request for changes is certain to fetch an announced version; the next page may cover other keys.
    if (source.log !== undefined) source.isStale = false;
    this.#pending.set(request, following);
    if (source.after !== "") this.#laterPages.sending.set(source, node);
    else if (node === this.#env.self) source.withheldAt = this.#withheldAt;
    if (source.log === undefined && source.after === "") source.known = this.#knownAt(following, node);
    const known = source.known?.rangesAfter(source.after);
    const asked = { request, ...windowIn(following), after: source.after, since: source.log, ...(known && { known }) };
    source.mayOmit = following.isOmitting && source.log === undefined;
    const omission = following.isOmitting && { omitsDeleted: true };
    if (!this.#send(node, { kind: "follow-request", ...asked, ...omission })) this.#forgetRequest(source);
  }

  #mustQueue({ sources, isUnloaded }: Following, node: NodeId, { log, after }: Source): boolean {
    const { self, now } = this.#env;
    if (node === self || log !== undefined) return false;
    if (isUnloaded === true) return true;
    if (after !== "") return this.#laterPages.isFull(node);
    const own = sources.get(self);
    const isListing = own?.asked !== undefined && own.log === undefined && now - own.askedAt < OWN_PAGE_MS;
    return isListing && node !== self;
  }

  /** A page from `node` has arrived, which other requests may have been waiting for. */
  #requestQueued(following: Following, node: NodeId): void {
    const { self, now } = this.#env;
    if (node === self) {
      for (const [member, source] of following.sources) {
        if (!source.isQueued) continue;
        this.#onProgress(following, source, now);
        this.#requestPage(following, member, source);
      }
      return;
    }
    for (const [source, queued] of this.#laterPages.onPage(node, now)) {
      this.#onProgress(queued, source, now);
      this.#requestPage(queued, node, source);
      if (source.isQueued) return;
    }
  }

  /** The records that the source probably has too. A relay has the whole window, and a member its own partitions. */
  #knownAt(following: Following, node: NodeId): KnownRecords | undefined {
    if (node === this.#env.self) return undefined;
    // An owner that is still joining may have copied the record by the time the request arrives.
    const mayHold = (list: PreferenceList | undefined) => list?.counted.includes(node) || list?.owners.includes(node);
    // Hashing each key of a long list takes a while, and in a small ring every member holds all of them or none.
    const { ring } = this.#env;
    const held = this.#isLight
      ? [true]
      : ring && partitionsOf(ring, following).map((each) => mayHold(ring.preferenceList(each)));
    if (held?.includes(true) !== true) return undefined;
    const holdsAll = !held.includes(false);
    const records = following.expected().filter(({ key }) => holdsAll || mayHold(this.#env.listOf(key)));
    if (records.length === 0) return undefined;
    return new KnownRecords(following, records, this.#isLight ? RANGES_MAX : MEMBER_RANGES_MAX);
  }

  /** Renews all leases at the member, including those that are not due yet, so that they stay synchronized. */
  #renew(node: NodeId, followings: readonly Following[]): void {
    if (!this.#canQuery(node)) return;
    const ready = followings.flatMap((following) => {
      const source = following.sources.get(node);
      const isReady = source !== undefined && source.asked === undefined && this.#isRenewable(source);
      return isReady ? [{ following, source }] : [];
    });
    while (ready.length > 0) {
      const batch = ready.splice(0, RENEWED_MAX);
      const request = this.#env.nextRequest();
      const values = this.#valuesFrom(node);
      for (const { following, source } of batch)
        Object.assign(source, { asked: request, askedAt: this.#env.now, values, until: following.until });
      if (node === this.#env.self) for (const { source } of batch) source.withheldAt = this.#withheldAt;
      this.#renewals.set(request, new Map(batch.map(({ following, source }) => [source, following])));
      const leases = batch.map(({ following, source }) => ({ ...windowIn(following), ...source.log! }));
      if (!this.#send(node, { kind: "follow-renew", request, leases, values }))
        for (const { source } of batch) this.#forgetRequest(source);
    }
  }

  #send(node: NodeId, message: FollowRequest | FollowRenew | FollowEnd): boolean {
    if (node !== this.#env.self) return this.#env.send(node, message, "foreground");
    this.#node.askSelf?.(message);
    return true;
  }

  /**
   * Leases at other members normally expire. Those of guests are ended at once, because a role limits their number, and
   * because a guest that opens and closes windows quickly would otherwise use up the leases of the holders.
   */
  #leave({ id, omissions }: Following, node: NodeId, source: Source, wasForGuest = false): void {
    omissions?.forget(node);
    this.#forgetRequest(source);
    this.#laterPages.dequeue(node, source);
    const { self } = this.#env;
    if (node === self || wasForGuest || isGuestId(self)) this.#send(node, { kind: "follow-end", id });
  }

  #forgetRequest(source: Source): void {
    if (source.asked === undefined) return;
    this.#pending.delete(source.asked);
    this.#laterPages.sending.delete(source);
    const renewal = this.#renewals.get(source.asked);
    if (renewal?.delete(source) === true && renewal.size === 0) this.#renewals.delete(source.asked);
    source.asked = undefined;
  }

  /** A reply has overtaken the view, which may yet show that the peer is of another cluster. It is requested again. */
  #onPremature(from: NodeId): void {
    for (const following of this.#followings.values()) {
      const source = following.sources.get(from);
      if (source !== undefined) this.#leave(following, from, source);
      following.sources.delete(from);
    }
  }

  #onPage(from: NodeId, page: FollowPage): void {
    if (this.#checks.has(page.request)) return this.#onChecked(from, page);
    const following = this.#pending.get(page.request);
    const source = following?.sources.get(from);
    if (following === undefined || source?.asked !== page.request) return;
    this.#forgetRequest(source);
    this.#take(following, from, source, page);
    if (!following.isOneKey || from === this.#env.self) this.#requestQueued(following, from);
    this.#notifyCaller(following);
  }

  #onChecked(from: NodeId, page: FollowPage): void {
    const following = this.#checks.get(page.request)!;
    this.#checks.delete(page.request);
    if (following.omissions?.onChecked(from, page) !== true) return;
    for (const { key, set } of page.records) following.merge(key, set);
    this.#notifyCaller(following);
  }

  /** Asks about the keys in doubt, and keeps their values from the caller meanwhile. */
  #check(following: Following, omissions: Omissions): void {
    const { news, withheld, known } = following;
    for (const key of withheld) if (known.has(key)) news.add(key);
    withheld.clear();
    if (!omissions.hasDoubts) return;
    this.#unsettled.add(following);
    for (const key of news) if (omissions.isDoubted(key) && news.delete(key)) withheld.add(key);
    omissions.askAll(this.#env.now, REPLY_TIMEOUT_MS, (node, keys, begin) => {
      const request = this.#env.nextRequest();
      begin(request);
      this.#checks.set(request, following);
      const asked = { request, ...windowIn(following), after: "", since: undefined, keys };
      this.#send(node, { kind: "follow-request", ...asked });
    });
  }

  #take(following: Following, from: NodeId, source: Source, page: FollowPage): void {
    following.state = undefined;
    source.isFull = page.isFull;
    if (page.outcome === "refused") {
      source.serves = undefined;
      source.isStale = true;
      if (page.isFull && this.#isLight && !following.wasRefused) {
        following.wasRefused = true;
        source.usefulAt = -Infinity;
        this.#updateSources(following);
      }
      return;
    }
    // A member that restarted between two pages has also lost the lease, so start over.
    if (page.outcome === "restart" || page.log !== (source.begunAt?.log ?? page.log)) {
      this.#reset(following, from);
      this.#requestPage(following, from, source);
      return;
    }
    if (this.#isLight && source.log === undefined && source.begunAt === undefined) {
      following.forget();
      following.listing = (following.listing ?? 0) + 1;
    }
    following.endAt(page.until);
    following.unreached = page.unreached;
    const records = [...page.records, ...(source.known?.recordsIn(page.same ?? []) ?? [])];
    for (const { key, set } of records) this.#merge(following, from, key, set);
    if (source.mayOmit === true) following.omissions?.onPage(from, source.after, page, records);
    this.#beginOmitting(following);
    if (source.log !== undefined && page.records.length > 0) following.changedAt = this.#env.now;
    following.trim(1);
    if (page.next !== undefined) this.#onProgress(following, source, this.#env.now);
    else if (page.serves.length > 0) source.usefulAt = this.#env.now;
    const here = { log: page.log, position: page.upTo };
    const isInKeyOrder = source.log === undefined && !this.#isLight;
    if (source.log !== undefined) source.log = here;
    else source.begunAt ??= here;
    const { next } = page;
    if (
      next !== undefined &&
      !(isInKeyOrder && (next === following.until || isBeyond(following, next, following.until)))
    ) {
      source.after = source.log === undefined ? next : "";
      this.#requestPage(following, from, source);
      return;
    }
    // Changes made while the pages were being read are in the log after this position.
    source.log ??= source.begunAt;
    source.updates = following.updates;
    source.begunAt = source.known = undefined;
    following.omissions?.onListed(from, (cursor) =>
      following.valuesAfter(cursor).filter((key) => this.#mayOmit(from, key)),
    );
    source.after = "";
    source.serves = this.#coverage.setOf(from, page.serves);
    const silentSince = Math.max(source.askedAt, this.#env.progressAt(from, "foreground", "bulk"));
    source.answerMs = Math.max(REPLY_TIMEOUT_MS, 2 * (this.#env.now - silentSince));
    if (source.isStale) this.#requestPage(following, from, source);
  }

  /** A window that is served from the disk must find every record that the disk lacks, so it omits nothing. */
  #beginOmitting(following: Following): void {
    const { omitsDeleted, isOmitting, isUnloaded, known, present } = following;
    if (!omitsDeleted || isOmitting || isUnloaded !== undefined) return;
    if (known.size - present < tombstonesMax(following)) return;
    following.isOmitting = true;
    following.omissions = new Omissions();
  }

  /** Handles a renewal reply. A relay also sends one unsolicited when a window's state changes. */
  #onRenewed(from: NodeId, { request, changes, stale, serves, upTo }: FollowRenewed): void {
    const staleIds = new Set(stale);
    const concerned = new Set((this.#isLight ? this.#followings : this.#renewals.get(request))?.values());
    for (const { key, digest } of changes)
      for (const following of this.#index.containing(key)) {
        const { id, known, isUnloaded } = following;
        if (known.has(key) && recordDigest(key, known.get(key)!) === digest) continue;
        if (isUnloaded !== undefined && this.#node.own?.stored(key).digest === digest) continue;
        staleIds.add(id);
        concerned.add(following);
      }
    const served = this.#coverage.setOf(from, serves);
    const unfinished: Following[] = [];
    for (const following of concerned) {
      const source = following.sources.get(from);
      if (source === undefined) continue;
      if (source.asked === request && staleIds.has(following.id) && !stale.includes(following.id))
        if (source.serves !== undefined && !source.isStale && this.#isReceiving(following)) {
          // The missing value is probably on its way from another member. The next renewal lists it again.
          this.#forgetRequest(source);
          source.withheldAt = undefined;
          continue;
        }
      source.isStale ||= staleIds.has(following.id);
      if (source.asked === request) {
        this.#forgetRequest(source);
        if (!source.isStale && changes.length === RENEWED_MAX) {
          source.log = { log: source.log!.log, position: Math.max(upTo, source.log!.position) };
          unfinished.push(following);
        } else if (!source.isStale) {
          source.log = { log: source.log!.log, position: upTo };
          source.serves = served;
          source.updates = following.updates;
          source.usefulAt = this.#env.now;
          following.state = undefined;
        }
      } else if (!staleIds.has(following.id)) continue;
      if (source.isStale && source.asked === undefined) this.#requestPage(following, from, source);
      this.#notifyCaller(following);
    }
    if (unfinished.length > 0) this.#renew(from, unfinished);
  }

  #isReceiving({ sources }: Following): boolean {
    return !this.#isLight && [...sources.keys()].some((node) => isInTransit(this.#env, node, -Infinity));
  }

  #onVersion(from: NodeId, version: FollowVersion): void {
    if (this.#lacking(version).length === 0) return;
    const announced = { ...version, from, dueAt: this.#env.now + VALUE_MS };
    if (this.#versions.length >= VERSIONS_MAX) return this.#fetch(announced);
    if (this.#versions.push(announced) === 1) this.#arm();
  }

  #lacking({ key, clock }: FollowVersion): Following[] {
    return this.#index.containing(key).filter(({ known, isUnloaded }) => {
      const set = known.get(key) ?? (isUnloaded === undefined ? undefined : this.#node.own?.stored(key).set);
      return !descends((set ?? EMPTY).clock, clock);
    });
  }

  /** Fetches an announced version, because the holder that should have sent its value is slow or missed the write. */
  #fetch(version: FollowVersion & { readonly from: NodeId }): void {
    let isPostponed = false;
    for (const following of this.#lacking(version)) {
      const source = following.sources.get(version.from);
      if (source === undefined) continue;
      // A fetch would repeat all changes since the last renewal, whereas a renewal skips those that have arrived.
      const isLong = !this.#isLight && following.updates - (source.updates ?? 0) > REFETCHED_MAX;
      if (isLong && this.#isRenewable(source) && this.#versions.length < VERSIONS_MAX) {
        this.#renew(version.from, [following]);
        isPostponed = true;
        continue;
      }
      source.isStale = true;
      if (source.asked === undefined) this.#requestPage(following, version.from, source);
    }
    if (isPostponed) this.#versions.push({ ...version, dueAt: this.#env.now + VALUE_MS });
  }

  #notifyCaller(following: Following): void {
    const { omissions } = following;
    if (omissions !== undefined) this.#check(following, omissions);
    if (!following.waits) return;
    const isChecking = omissions?.hasDoubts === true && !following.wasComplete;
    const state = {
      ...(following.state ??= stateOf(this.#env, following, this.#isLight ? undefined : this.#coverage)),
      ...(isChecking && { complete: false, waits: true }),
      ...(omissions && { isOmitting: true }),
      until: following.until,
      listing: following.listing,
      progressAt: following.progressAt,
    };
    // A listing that is under way has its own copy.
    if (state.complete && (omissions === undefined || !this.#isListing(following))) following.unconfirmed.clear();
    following.wasComplete = state.complete;
    const { told, news } = following;
    const isUnchanged =
      TOLD_FIELDS.every((name) => told?.[name] === state[name]) && told?.unreached?.join() === state.unreached?.join();
    const unloads = following.isUnloaded === false && news.size <= BATCH_RECORDS_MAX && !this.#isListing(following);
    if (news.size === 0 && isUnchanged && !unloads) return;
    const records = following.takeNews(BATCH_RECORDS_MAX);
    if (unloads) following.isUnloaded = true;
    if (following.isUnloaded === true && news.size === 0) following.clear();
    following.waits = false;
    const hasMore = news.size > 0;
    following.told = hasMore ? undefined : state;
    const complete = state.complete && !hasMore;
    const update = { ...state, records, complete, waits: state.waits || hasMore };
    this.#node.followed(following.request, following.isUnloaded === true ? { ...update, isUnloaded: true } : update);
    const [next] = unloads && this.#reloaded.delete(following) ? this.#toReload : [];
    if (next !== undefined) this.#reload(next);
  }

  #isListing({ sources }: Following): boolean {
    return [...sources].some(([node, { log }]) => log === undefined && this.#canQuery(node));
  }

  /** Lists this node's replica again, which the other members' listings wait for. */
  #reload(following: Following): void {
    if (following.told?.complete === true && this.#reloaded.size >= RELOADED_MAX)
      return void this.#toReload.add(following);
    this.#toReload.delete(following);
    this.#reloaded.add(following);
    following.isUnloaded = false;
    const own = following.sources.get(this.#env.self)!;
    // The caller has lost nothing, so the window stays complete.
    const { serves } = own;
    this.#reset(following, this.#env.self);
    own.serves = serves;
    this.#requestPage(following, this.#env.self, own);
  }

  #arm(): void {
    const tickAt = this.#unvisited.length > 0 ? this.#env.now + 1 : this.#tickAt;
    if (this.#followings.size > 0)
      this.#env.timers.set("follow", Math.min(tickAt, this.#versions[0]?.dueAt ?? Infinity));
  }
}

function windowIn({ id, prefix, isOneKey, after, reverse, limit, until }: Following) {
  return { prefix, isOneKey, window: { id, after, reverse, limit, until } };
}
