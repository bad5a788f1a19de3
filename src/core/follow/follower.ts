/**
 * Follows all keys with a prefix: collects what the members have of them, and then their news (`follow-server.ts`).
 *
 * A light client has links to a few members only, so it asks one of them to follow the whole cluster for it
 * (`follow-relay.ts`), and another one when that is gone or does not have everything.
 *
 * States of a member that is asked: asked (it sends page after page), following (it sends news), lost (its link is
 * down, or it has refused). When it is back, it is asked only for what has changed since.
 *
 * Limits: PREFIXES_MAX callers. Everything under the prefix is kept in memory.
 */

import type { Environment } from "../protocol/environment.ts";
import type { Key, Millis, NodeId, Partition, RequestId } from "../protocol/identifiers.ts";
import type { FollowNews, FollowPage, FollowRequest } from "../protocol/message.ts";
import { presentMembers } from "../membership/membership.ts";
import type { LogPosition } from "../repair/write-log.ts";
import { type DvvSet, equal, sync } from "../replica/dvvset.ts";
import { quorumOf } from "../requests/quorum.ts";
import type { Followed, WantedKeys } from "./followed.ts";

const PREFIXES_MAX = 4_096;
const TICK_MS: Millis = 500;
/** How often a member is asked for what was lost on the way. The lease lasts three times as long. */
const RENEW_MS: Millis = 10_000;
/** The wait for a page doubles each time that it runs out: a disk or a link may be that slow. */
const ANSWER_MS: Millis = 5_000;
const ANSWER_MS_MAX: Millis = 40_000;
/** A node that has just opened needs this long to link to the other members, and a newcomer to serve reads. */
const LINKS_MS: Millis = 2_000;
/** The most records that the caller gets at once. */
const RECORDS_TOGETHER = 1_024;

export interface FollowerActions {
  /** Answers the caller. */
  followed(request: RequestId, what: Followed): void;
  /** Asks this node's own server. Undefined at a light client, which has none. */
  readonly askSelf: ((request: FollowRequest) => void) | undefined;
}

interface Source {
  /** The request that it has to answer; undefined if it follows or is lost. */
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
}

interface Following extends WantedKeys {
  readonly request: RequestId;
  /** When the ring last changed, before it began or while it was complete. */
  unsettledAt: Millis;
  readonly sources: Map<NodeId, Source>;
  readonly known: Map<Key, DvvSet>;
  readonly news: Set<Key>;
  /** The caller waits for an answer. */
  waits: boolean;
  /** Undefined after a change of the members or of what they answer for: it has to be worked out again. */
  state: State | undefined;
  told: State | undefined;
}

type State = Omit<Followed, "records">;

export class Follower {
  readonly #env: Environment;
  readonly #node: FollowerActions;
  readonly #followings = new Map<RequestId, Following>();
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
    return this.#followings;
  }

  start(request: RequestId, wanted: WantedKeys): void {
    if (this.#followings.size >= PREFIXES_MAX) {
      this.#node.followed(request, { records: [], complete: false, waits: false, answered: false, older: false });
      return;
    }
    const following: Following = {
      request,
      ...wanted,
      unsettledAt: this.#ringAt ?? this.#env.now,
      sources: new Map(),
      known: new Map(),
      news: new Set(),
      waits: true,
      state: undefined,
      told: undefined,
    };
    this.#followings.set(request, following);
    this.#askAll(following);
  }

  /** The caller has taken the last answer and waits for the next. */
  more(request: RequestId): void {
    const following = this.#followings.get(request);
    if (following === undefined) return;
    following.waits = true;
    this.#tell(following);
  }

  onAbandoned(request: RequestId): void {
    this.#followings.delete(request);
    if (this.#followings.size === 0) this.#env.timers.clear("follow");
  }

  onPage(from: NodeId, page: FollowPage): void {
    for (const following of this.#followings.values()) {
      const source = following.sources.get(from);
      if (source === undefined || source.asked !== page.request) continue;
      source.asked = undefined;
      this.#take(following, from, source, page);
      this.#tell(following);
      return;
    }
  }

  onNews({ prefix, key, set }: FollowNews): void {
    for (const following of this.#followings.values()) {
      if (following.prefix !== prefix) continue;
      this.#merge(following, key, set);
      this.#tell(following);
    }
  }

  onPeerUp(peer: NodeId): void {
    for (const following of this.#followings.values()) {
      following.state = undefined;
      const source = following.sources.get(peer);
      if (source === undefined) this.#askAll(following);
      else if (source.asked === undefined) this.#ask(following, peer, source);
    }
  }

  onPeerDown(peer: NodeId): void {
    for (const following of this.#followings.values()) {
      const source = following.sources.get(peer);
      if (source === undefined) continue;
      source.asked = undefined;
      source.serves = undefined;
      following.state = undefined;
      this.#tell(following);
    }
  }

  onRing(): void {
    this.#ringAt = this.#env.now;
    for (const following of this.#followings.values()) {
      if (following.told?.complete === true) following.unsettledAt = this.#env.now;
      following.state = undefined;
      this.#askAll(following);
      this.#tell(following);
    }
  }

  onTimer(): void {
    const { now } = this.#env;
    for (const following of this.#followings.values()) {
      for (const [node, source] of following.sources) {
        const isLate = source.asked !== undefined && now - source.askedAt >= source.answerMs;
        if (isLate) {
          source.answerMs = Math.min(2 * source.answerMs, ANSWER_MS_MAX);
          source.serves = undefined;
          following.state = undefined;
        }
        const waitMs = this.#isBehind(following, node, source) ? TICK_MS : RENEW_MS;
        if (isLate || (source.asked === undefined && now - source.askedAt >= waitMs))
          this.#ask(following, node, source);
      }
      if (this.#isLight) this.#askAll(following);
      // How long it waits for links depends on the time.
      if (following.state?.complete === false) following.state = undefined;
      this.#tell(following);
    }
    this.#arm();
  }

  /** Whether the member is lost, or is needed for partitions that it did not serve when it last answered. */
  #isBehind({ told }: Following, node: NodeId, { serves }: Source): boolean {
    const { ring } = this.#env;
    if (serves === undefined || ring === undefined) return true;
    if (told?.complete === true) return false;
    const counts = (partition: Partition) => this.#isLight || ring.preferenceList(partition).counted.includes(node);
    return ring.view.claims.some((_, partition) => !serves.has(partition) && counts(partition));
  }

  /** Asks members that are new, and forgets those that have gone. */
  #askAll(following: Following): void {
    const { ring } = this.#env;
    const present = ring === undefined ? [] : presentMembers(ring.view).map(({ node }) => node);
    const members = new Set(this.#isLight ? this.#chosen(following, present) : present);
    for (const node of following.sources.keys()) if (!members.has(node)) following.sources.delete(node);
    for (const node of members) {
      if (following.sources.has(node)) continue;
      const source: Source = {
        asked: undefined,
        askedAt: 0,
        answerMs: ANSWER_MS,
        usefulAt: this.#env.now,
        after: "",
        log: undefined,
        begunAt: undefined,
        serves: undefined,
      };
      following.sources.set(node, source);
      this.#ask(following, node, source);
    }
    this.#arm();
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

  #ask(following: Following, node: NodeId, source: Source): void {
    const { self } = this.#env;
    source.askedAt = this.#env.now;
    if (node !== self && !this.#canAsk(node)) return;
    const request = this.#env.nextRequest();
    source.asked = request;
    const { prefix, isOneKey } = following;
    const asked: FollowRequest = {
      kind: "follow-request",
      request,
      prefix,
      isOneKey,
      after: source.after,
      since: source.log,
    };
    if (node === self) this.#node.askSelf?.(asked);
    else if (!this.#env.send(node, asked, "foreground")) source.asked = undefined;
  }

  #canAsk(node: NodeId): boolean {
    return this.#env.reachable(node) && this.#env.reads(node, "follow-request");
  }

  #take(following: Following, from: NodeId, source: Source, page: FollowPage): void {
    following.state = undefined;
    if (page.outcome === "refused") {
      source.serves = undefined;
      return;
    }
    // A member that has started again between two pages has also forgotten the lease.
    if (page.outcome === "restart" || page.log !== (source.begunAt?.log ?? page.log)) {
      source.serves = undefined;
      source.after = "";
      source.begunAt = undefined;
      source.log = undefined;
      this.#ask(following, from, source);
      return;
    }
    for (const { key, set } of page.records) this.#merge(following, key, set);
    if (page.next !== undefined || page.serves.length > 0) source.usefulAt = this.#env.now;
    const here = { log: page.log, position: page.upTo };
    if (source.log !== undefined) source.log = here;
    else source.begunAt ??= here;
    if (page.next !== undefined) {
      source.after = source.log === undefined ? page.next : "";
      this.#ask(following, from, source);
      return;
    }
    // What changed while the pages were read is in the log after this position.
    source.log ??= source.begunAt;
    source.begunAt = undefined;
    source.after = "";
    source.serves = new Set(page.serves);
    source.answerMs = Math.max(ANSWER_MS, 2 * (this.#env.now - source.askedAt));
  }

  #merge(following: Following, key: Key, set: DvvSet): void {
    const before = following.known.get(key);
    const merged = before === undefined ? set : sync(before, set);
    if (before !== undefined && equal(before, merged)) return;
    following.known.set(key, merged);
    following.news.add(key);
  }

  #tell(following: Following): void {
    if (!following.waits) return;
    const state = (following.state ??= this.#stateOf(following));
    const { told, news } = following;
    const isTold = (["complete", "waits", "answered", "older"] as const).every((name) => told?.[name] === state[name]);
    if (news.size === 0 && isTold) return;
    const some: Key[] = [];
    for (const key of news) if (some.push(key) === RECORDS_TOGETHER) break;
    for (const key of some) news.delete(key);
    following.waits = false;
    const hasMore = news.size > 0;
    following.told = hasMore ? undefined : state;
    const records = some.map((key) => ({ key, set: following.known.get(key)! }));
    const complete = state.complete && !hasMore;
    this.#node.followed(following.request, { ...state, records, complete, waits: state.waits || hasMore });
  }

  /** Complete: of each partition so many holders answer that one of them has any write that W nodes acknowledged. */
  #stateOf({ sources, unsettledAt }: Following): State {
    const { ring, self, now } = this.#env;
    if (ring === undefined) return { complete: false, waits: true, answered: false, older: false };
    const isAwaited = ([node, { serves }]: readonly [NodeId, Source]): boolean =>
      serves === undefined && (node === self || this.#canAsk(node));
    const isAsking = [...sources].some(isAwaited);
    const isWaiting = isAsking || now - unsettledAt < LINKS_MS;
    const answered = [...sources.values()].some(({ log }) => log !== undefined);
    if (this.#isLight) {
      const complete = [...sources.values()].some(({ serves }) => serves?.size === ring.view.claims.length);
      const older =
        !complete &&
        !isWaiting &&
        [...presentMembers(ring.view)].some(({ node }) => !this.#env.reads(node, "follow-request"));
      return { complete, waits: !complete && isWaiting, answered, older };
    }
    const { n, w } = ring.view.parameters;
    const isOlder = (node: NodeId): boolean =>
      node !== self && this.#env.reachable(node) && !this.#env.reads(node, "follow-request");
    // Writes that were made offline may be on this node's disk alone.
    const own = sources.get(self);
    let complete = own?.asked === undefined || own.log !== undefined || now - unsettledAt >= ANSWER_MS;
    let older = false;
    for (let partition = 0; partition < ring.view.claims.length; partition++) {
      const { counted } = ring.preferenceList(partition);
      const needed = quorumOf(n - w + 1, n, counted.length);
      const answer = counted.filter((node) => sources.get(node)?.serves?.has(partition) === true).length;
      if (answer >= needed) continue;
      complete = false;
      if (!isAsking && counted.some(isOlder)) older = true;
    }
    return { complete, waits: !complete && isWaiting, answered, older };
  }

  #arm(): void {
    if (this.#followings.size > 0 && !this.#env.timers.has("follow"))
      this.#env.timers.set("follow", this.#env.now + TICK_MS);
  }
}
