/**
 * Follows windows of keys: collects what the members have of them, and then their news (`follow-server.ts`).
 *
 * A light client has links to a few members only, so it asks one of them to follow the whole cluster for it
 * (`follow-relay.ts`), and another one when that is gone or does not have everything.
 *
 * States of a member that is asked: asked (it sends page after page), following (it sends news), stale (it has a change
 * that has not arrived here), lost (its link is down, or it has refused). One message renews all leases at a member.
 * Values are fetched only for windows that turn out to be stale.
 *
 * Limits: `followedMax` callers, besides those of the relay; VERSIONS_MAX announced versions wait for their values.
 */

import { presentMembers } from "../membership/membership.ts";
import type { Environment } from "../protocol/environment.ts";
import type { Key, Millis, NodeId, Partition, RequestId } from "../protocol/identifiers.ts";
import type {
  FollowNews,
  FollowPage,
  FollowRenew,
  FollowRenewed,
  FollowRequest,
  FollowVersion,
} from "../protocol/message.ts";
import { recordDigest } from "../repair/merkle-forest.ts";
import type { LogPosition } from "../repair/write-log.ts";
import { EMPTY, descends } from "../replica/dvvset.ts";
import { lackingHolders, membersFor, partitionsOf, valueSenders } from "./follow-sources.ts";
import { type Followed, RENEWED_MAX, type WantedKeys, isBeyond } from "./followed.ts";
import { WindowIndex } from "./window-index.ts";
import { WindowRecords } from "./window-records.ts";

const TICK_MS: Millis = 500;
/** How often a member is asked for what was lost on the way. The lease lasts three times as long. */
const RENEW_MS: Millis = 10_000;
/** The wait for a page doubles each time that it runs out: a disk or a link may be that slow. */
const ANSWER_MS: Millis = 5_000;
const ANSWER_MS_MAX: Millis = 40_000;
/** A node that has just opened needs this long to link to the other members, and a newcomer to serve reads. */
const LINKS_MS: Millis = 2_000;
/** How long the value of an announced version may take before it is fetched from the member that announced it. */
const VALUE_MS: Millis = 200;
const VERSIONS_MAX = 16_384;
/** The most records that the caller gets at once. */
const RECORDS_TOGETHER = 1_024;

export interface FollowerActions {
  /** Answers the caller. */
  followed(request: RequestId, what: Followed): void;
  /** Asks this node's own server. Undefined at a light client, which has none. */
  readonly askSelf: ((request: FollowRequest | FollowRenew) => void) | undefined;
}

interface Source {
  /** The request or renewal that it has to answer; undefined if it follows or is lost. */
  asked: RequestId | undefined;
  askedAt: Millis;
  answerMs: Millis;
  /** When it was chosen, or last sent a page that brought a light client further. */
  usefulAt: Millis;
  /** Where the next page begins. */
  after: string;
  /** All that it had up to this position of its log has arrived. */
  log: { readonly log: string; readonly position: LogPosition } | undefined;
  /** The end of its log when the first page was asked for. */
  begunAt: { readonly log: string; readonly position: LogPosition } | undefined;
  /** The partitions for which it can answer. Undefined until all of its pages have arrived, and while it is lost. */
  serves: ReadonlySet<Partition> | undefined;
  /** A renewal is not enough: it has to send the records that have changed. */
  isStale: boolean;
  /** It has refused because it has as many leases as it can. */
  isFull: boolean;
  /** What the last renewal has told it: the partitions whose values it is to send, and the end of the window. */
  values: readonly Partition[] | undefined;
  until: Key | undefined;
}

type State = Omit<Followed, "records" | "until">;

class Following extends WindowRecords {
  /** The caller's number is negative for the relay. */
  request: RequestId = 0;
  /** Names its leases. */
  id = 0;
  /** When the ring last changed, before it began or while it was complete. */
  unsettledAt: Millis = 0;
  readonly sources = new Map<NodeId, Source>();
  /** The caller waits for an answer. */
  waits = true;
  /** Undefined after a change of the members or of what they answer for: it has to be worked out again. */
  state: State | undefined;
  told: Omit<Followed, "records"> | undefined;
  /** At a light client: the holders that its member could not reach, and whether a member has been full. */
  unreached: readonly NodeId[] = [];
  wasRefused = false;
}

const NO_PARTITIONS: readonly Partition[] = [];

export class Follower {
  readonly #env: Environment;
  readonly #node: FollowerActions;
  readonly #followings = new Map<RequestId, Following>();
  readonly #index = new WindowIndex<Following>();
  /** By the number of a `follow-request` that has not been answered. */
  readonly #asking = new Map<RequestId, Following>();
  /** Announced versions whose values had not arrived, the oldest first. */
  #versions: (FollowVersion & { readonly from: NodeId; readonly dueAt: Millis })[] = [];
  #senders = new Map<NodeId, readonly Partition[]>();
  #areSendersKnown = false;
  #callers = 0;
  #tickAt: Millis = 0;
  /** When the ring last changed. Members that have no link long after that are not waited for. */
  #ringAt: Millis | undefined;

  constructor(env: Environment, actions: FollowerActions) {
    this.#env = env;
    this.#node = actions;
  }

  get size(): number {
    return this.#followings.size;
  }

  get memory(): unknown {
    return this.#followings.size === 0 ? this.#followings : [this.#followings, this.#versions, this.#tickAt];
  }

  start(request: RequestId, wanted: WantedKeys): void {
    if (request >= 0 && this.#callers >= this.#env.config.followedMax) {
      const refused = { complete: false, waits: false, answered: false, older: false, limited: true };
      return this.#node.followed(request, { records: [], ...refused });
    }
    const following = new Following(wanted);
    following.request = request;
    following.id = this.#env.nextRequest();
    following.unsettledAt = this.#ringAt ?? this.#env.now;
    if (request >= 0) this.#callers++;
    if (this.#followings.size === 0) this.#tickAt = this.#env.now + TICK_MS;
    this.#followings.set(request, following);
    this.#index.add(following);
    this.#askAll(following);
    this.#arm();
  }

  /** The caller has taken the last answer and waits for the next. */
  more(request: RequestId): void {
    const following = this.#followings.get(request);
    if (following === undefined) return;
    following.waits = true;
    this.#tell(following);
  }

  onAbandoned(request: RequestId): void {
    const following = this.#followings.get(request);
    if (following === undefined) return;
    this.#followings.delete(request);
    this.#index.delete(following);
    if (request >= 0) this.#callers--;
    for (const source of following.sources.values()) this.#forgetRequest(source);
    if (this.#followings.size > 0) return;
    this.#versions = [];
    this.#env.timers.clear("follow");
  }

  onMessage(from: NodeId, message: FollowPage | FollowRenewed | FollowNews | FollowVersion): void {
    if (message.kind === "follow-page") this.#onPage(from, message);
    else if (message.kind === "follow-renewed") this.#onRenewed(from, message);
    else if (message.kind === "follow-version") this.#onVersion(from, message);
    else
      for (const following of this.#index.containing(message.key)) {
        following.merge(message.key, message.set);
        // Trimming sorts the window, which is too much for each single change.
        following.trim(2);
        this.#tell(following);
      }
  }

  onPeerUp(peer: NodeId): void {
    this.#areSendersKnown = false;
    const waiting = [...this.#followings.values()].filter(({ sources }) => sources.has(peer));
    for (const following of this.#followings.values()) {
      following.state = undefined;
      this.#askAll(following);
    }
    this.#refresh(peer, waiting);
  }

  onPeerDown(peer: NodeId): void {
    this.#areSendersKnown = false;
    for (const following of this.#followings.values()) {
      const source = following.sources.get(peer);
      if (source === undefined) continue;
      this.#forgetRequest(source);
      source.serves = undefined;
      following.state = undefined;
      if (following.isOneKey && !this.#isLight) this.#askAll(following);
      this.#tell(following);
    }
  }

  onRing(): void {
    this.#ringAt = this.#env.now;
    this.#areSendersKnown = false;
    for (const following of this.#followings.values()) {
      if (following.told?.complete === true) following.unsettledAt = this.#env.now;
      following.state = undefined;
      this.#askAll(following);
      this.#tell(following);
    }
  }

  onTimer(): void {
    const { now } = this.#env;
    const waiting = this.#versions.findIndex(({ dueAt }) => dueAt > now);
    for (const version of this.#versions.splice(0, waiting < 0 ? Infinity : waiting)) this.#fetch(version);
    if (now >= this.#tickAt) {
      this.#tickAt = now + TICK_MS;
      this.#tick();
    }
    this.#arm();
  }

  #tick(): void {
    const { now } = this.#env;
    const followingsAt = new Map<NodeId, Following[]>();
    const due = new Set<NodeId>();
    for (const following of this.#followings.values())
      for (const [node, source] of following.sources) {
        (followingsAt.get(node) ?? followingsAt.set(node, []).get(node)!).push(following);
        const isLate = source.asked !== undefined && now - source.askedAt >= source.answerMs;
        if (isLate) {
          this.#forgetRequest(source);
          source.answerMs = Math.min(2 * source.answerMs, ANSWER_MS_MAX);
          source.serves = undefined;
          following.state = undefined;
        }
        if (source.asked !== undefined) continue;
        const isRenewable = this.#isRenewable(node, source);
        const isOutdated =
          isRenewable &&
          !this.#isLight &&
          (source.values !== this.#valuesFrom(node) || source.until !== following.until);
        const waitMs = isOutdated || this.#isBehind(following, node, source) ? TICK_MS : RENEW_MS;
        if (now - source.askedAt < waitMs) continue;
        if (isRenewable) due.add(node);
        else this.#ask(following, node, source);
      }
    for (const node of due) this.#renew(node, followingsAt.get(node)!);
    for (const following of this.#followings.values()) {
      if (this.#isLight) this.#askAll(following);
      // How long it waits for links depends on the time.
      if (following.state?.complete === false) following.state = undefined;
      this.#tell(following);
    }
  }

  /** Whether the member is lost, or is needed for partitions that it did not serve when it last answered. */
  #isBehind(following: Following, node: NodeId, { serves, isFull }: Source): boolean {
    const { ring } = this.#env;
    if (serves === undefined || ring === undefined) return !isFull;
    if (following.told?.complete === true) return false;
    const counts = (partition: Partition) => this.#isLight || ring.preferenceList(partition).counted.includes(node);
    return partitionsOf(ring, following).some((partition) => !serves.has(partition) && counts(partition));
  }

  /** Asks members that are new, and forgets those that are no longer needed. */
  #askAll(following: Following): void {
    const { ring, self, now } = this.#env;
    if (ring === undefined) return;
    // This node is asked even if it holds nothing, because writes that were made offline may be on its disk alone.
    const members = new Set(
      this.#isLight
        ? this.#chosen(
            following,
            presentMembers(ring.view).map(({ node }) => node),
          )
        : [self, ...membersFor(ring, following, (node) => this.#canAsk(node))],
    );
    for (const [node, source] of following.sources) {
      if (members.has(node)) continue;
      this.#forgetRequest(source);
      following.sources.delete(node);
      following.state = undefined;
    }
    const added = [...members].filter((node) => !following.sources.has(node));
    // All are added first: this node may answer at once, and the others must count as awaited by then.
    for (const node of added)
      following.sources.set(node, {
        asked: undefined,
        askedAt: 0,
        answerMs: ANSWER_MS,
        usefulAt: now,
        after: "",
        log: undefined,
        begunAt: undefined,
        serves: undefined,
        isStale: false,
        isFull: false,
        values: undefined,
        until: undefined,
      });
    for (const node of added) this.#ask(following, node, following.sources.get(node)!);
  }

  get #isLight(): boolean {
    return this.#node.askSelf === undefined;
  }

  /** The member that a light client asks. Another one has to send everything again, so it changes them seldom. */
  #chosen({ sources }: Following, present: readonly NodeId[]): readonly NodeId[] {
    const able = present.filter((node) => this.#canAsk(node));
    const good = able.filter((node) => {
      const source = sources.get(node);
      return source === undefined || this.#env.now - source.usefulAt < RENEW_MS + 2 * source.answerMs;
    });
    const [before] = good.filter((node) => sources.has(node));
    return [before ?? this.#env.random.pick(good.length > 0 ? good : able)].flatMap((node) => node ?? []);
  }

  #canAsk(node: NodeId): boolean {
    return node === this.#env.self || (this.#env.reachable(node) && this.#env.reads(node, "follow-request"));
  }

  /** Members of protocol 3 know neither renewals nor the order of keys. */
  #isCurrentBuild(node: NodeId): boolean {
    return this.#env.reads(node, "follow-renew");
  }

  #isRenewable(node: NodeId, { log, isStale }: Source): boolean {
    return log !== undefined && !isStale && this.#isCurrentBuild(node);
  }

  /** It stays the same array while the partitions stay the same. A relay sends all values. */
  #valuesFrom(node: NodeId): readonly Partition[] {
    const { ring, self } = this.#env;
    if (!this.#areSendersKnown && ring !== undefined && !this.#isLight) {
      const before = this.#senders;
      this.#senders = valueSenders(ring, self, (holder) => this.#canAsk(holder));
      for (const [sender, values] of before)
        if (this.#senders.get(sender)?.join() === values.join()) this.#senders.set(sender, values);
      this.#areSendersKnown = true;
    }
    return this.#senders.get(node) ?? NO_PARTITIONS;
  }

  /** Asks a member that is back for what has changed. */
  #refresh(node: NodeId, followings: readonly Following[]): void {
    for (const following of followings) {
      const source = following.sources.get(node);
      if (source !== undefined && source.asked === undefined && !this.#isRenewable(node, source))
        this.#ask(following, node, source);
    }
    this.#renew(node, followings);
  }

  #ask(following: Following, node: NodeId, source: Source): void {
    source.askedAt = this.#env.now;
    if (!this.#canAsk(node)) return;
    const request = this.#env.nextRequest();
    source.asked = request;
    // Only a request for changes is sure to bring what was announced; a further page may be about other keys.
    if (source.log !== undefined) source.isStale = false;
    this.#asking.set(request, following);
    const asked = { request, ...windowIn(following), after: source.after, since: source.log };
    if (!this.#send(node, { kind: "follow-request", ...asked })) this.#forgetRequest(source);
  }

  /** Renews all leases at the member, also those that are not due, so that they stay in step. */
  #renew(node: NodeId, followings: readonly Following[]): void {
    if (!this.#canAsk(node)) return;
    const ready = followings.flatMap((following) => {
      const source = following.sources.get(node);
      const isReady = source !== undefined && source.asked === undefined && this.#isRenewable(node, source);
      return isReady ? [{ following, source }] : [];
    });
    while (ready.length > 0) {
      const batch = ready.splice(0, RENEWED_MAX);
      const request = this.#env.nextRequest();
      const values = this.#valuesFrom(node);
      for (const { following, source } of batch)
        Object.assign(source, { asked: request, askedAt: this.#env.now, values, until: following.until });
      const leases = batch.map(({ following, source }) => ({ ...windowIn(following), ...source.log! }));
      if (!this.#send(node, { kind: "follow-renew", request, leases, values }))
        for (const { source } of batch) source.asked = undefined;
    }
  }

  #send(node: NodeId, message: FollowRequest | FollowRenew): boolean {
    if (node !== this.#env.self) return this.#env.send(node, message, "foreground");
    this.#node.askSelf?.(message);
    return true;
  }

  #forgetRequest(source: Source): void {
    if (source.asked !== undefined) this.#asking.delete(source.asked);
    source.asked = undefined;
  }

  #onPage(from: NodeId, page: FollowPage): void {
    const following = this.#asking.get(page.request);
    const source = following?.sources.get(from);
    if (following === undefined || source?.asked !== page.request) return;
    this.#forgetRequest(source);
    this.#take(following, from, source, page);
    this.#tell(following);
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
        this.#askAll(following);
      }
      return;
    }
    // A member that has started again between two pages has also forgotten the lease.
    if (page.outcome === "restart" || page.log !== (source.begunAt?.log ?? page.log)) {
      source.serves = undefined;
      source.after = "";
      source.begunAt = undefined;
      source.log = undefined;
      source.values = undefined;
      this.#ask(following, from, source);
      return;
    }
    following.endAt(page.until);
    following.unreached = page.unreached;
    for (const { key, set } of page.records) following.merge(key, set);
    following.trim(1);
    if (page.next !== undefined || page.serves.length > 0) source.usefulAt = this.#env.now;
    const here = { log: page.log, position: page.upTo };
    const isInKeyOrder = source.log === undefined && !this.#isLight && this.#isCurrentBuild(from);
    if (source.log !== undefined) source.log = here;
    else source.begunAt ??= here;
    const { next } = page;
    if (
      next !== undefined &&
      !(isInKeyOrder && (next === following.until || isBeyond(following, next, following.until)))
    ) {
      source.after = source.log === undefined ? next : "";
      this.#ask(following, from, source);
      return;
    }
    // What changed while the pages were read is in the log after this position.
    source.log ??= source.begunAt;
    source.begunAt = undefined;
    source.after = "";
    source.serves = new Set(page.serves);
    source.answerMs = Math.max(ANSWER_MS, 2 * (this.#env.now - source.askedAt));
    if (source.isStale) this.#ask(following, from, source);
  }

  /** The answer to a renewal. A relay also sends one unasked, when a window's state has changed. */
  #onRenewed(from: NodeId, { request, changes, stale, serves, upTo }: FollowRenewed): void {
    const staleIds = new Set(stale);
    for (const { key, digest } of changes)
      for (const { id, known } of this.#index.containing(key))
        if (!known.has(key) || recordDigest(key, known.get(key)!) !== digest) staleIds.add(id);
    const served = new Set(serves);
    for (const following of this.#followings.values()) {
      const source = following.sources.get(from);
      if (source === undefined) continue;
      source.isStale ||= staleIds.has(following.id);
      if (source.asked === request) {
        source.asked = undefined;
        if (!source.isStale) {
          source.log = { log: source.log!.log, position: upTo };
          source.serves = served;
          source.usefulAt = this.#env.now;
          following.state = undefined;
        }
      } else if (!staleIds.has(following.id)) continue;
      if (source.isStale && source.asked === undefined) this.#ask(following, from, source);
      this.#tell(following);
    }
  }

  #onVersion(from: NodeId, version: FollowVersion): void {
    if (this.#lacking(version).length === 0) return;
    const announced = { ...version, from, dueAt: this.#env.now + VALUE_MS };
    if (this.#versions.length >= VERSIONS_MAX) return this.#fetch(announced);
    if (this.#versions.push(announced) === 1) this.#arm();
  }

  #lacking({ key, clock }: FollowVersion): Following[] {
    return this.#index.containing(key).filter(({ known }) => !descends((known.get(key) ?? EMPTY).clock, clock));
  }

  /** The holder that was to send the value is slow or has missed the write. */
  #fetch(version: FollowVersion & { readonly from: NodeId }): void {
    for (const following of this.#lacking(version)) {
      const source = following.sources.get(version.from);
      if (source === undefined) continue;
      source.isStale = true;
      if (source.asked === undefined) this.#ask(following, version.from, source);
    }
  }

  #tell(following: Following): void {
    if (!following.waits) return;
    const state = { ...(following.state ??= this.#stateOf(following)), until: following.until };
    const { told, news } = following;
    const isTold =
      (["complete", "waits", "answered", "older", "limited", "until"] as const).every(
        (name) => told?.[name] === state[name],
      ) && told?.unreached?.join() === state.unreached?.join();
    if (news.size === 0 && isTold) return;
    const records = following.takeNews(RECORDS_TOGETHER);
    following.waits = false;
    const hasMore = news.size > 0;
    following.told = hasMore ? undefined : state;
    const complete = state.complete && !hasMore;
    this.#node.followed(following.request, { ...state, records, complete, waits: state.waits || hasMore });
  }

  #stateOf(following: Following): State {
    const { sources, unsettledAt } = following;
    const { ring, self, now } = this.#env;
    if (ring === undefined) return { complete: false, waits: true, answered: false, older: false };
    const all = [...sources.values()];
    const isAsking = [...sources].some(([node, { serves, isFull }]) => !serves && !isFull && this.#canAsk(node));
    const isWaiting = isAsking || now - unsettledAt < LINKS_MS;
    const serves = (node: NodeId, partition: Partition) => sources.get(node)?.serves?.has(partition) === true;
    const isOlder = (node: NodeId): boolean => node !== self && !this.#env.reads(node, "follow-request");
    let complete: boolean;
    let older: boolean;
    let { unreached } = following;
    if (this.#isLight) {
      const partitions = partitionsOf(ring, following);
      complete = [...sources.keys()].some((node) => partitions.every((partition) => serves(node, partition)));
      older = !isWaiting && presentMembers(ring.view).some(({ node }) => isOlder(node));
    } else {
      const lacking = lackingHolders(ring, following, serves);
      const own = sources.get(self);
      const hasOwn = own?.asked === undefined || own.log !== undefined || now - unsettledAt >= ANSWER_MS;
      complete = lacking === undefined && hasOwn;
      unreached = lacking ?? [];
      older = !isAsking && unreached.some((node) => this.#env.reachable(node) && isOlder(node));
    }
    const answered = all.some(({ log }) => log !== undefined);
    if (complete) return { complete, waits: false, answered, older: false };
    if (isWaiting) return { complete, waits: true, answered, older };
    return { complete, waits: false, answered, older, unreached, limited: all.some(({ isFull }) => isFull) };
  }

  #arm(): void {
    if (this.#followings.size > 0)
      this.#env.timers.set("follow", Math.min(this.#tickAt, this.#versions[0]?.dueAt ?? Infinity));
  }
}

function windowIn({ id, prefix, isOneKey, after, reverse, limit, until }: Following) {
  return { prefix, isOneKey, window: { id, after, reverse, limit, until } };
}
