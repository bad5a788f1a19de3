/**
 * Keeps a light client's view of the members fresh (paper, section 6.4). The client polls a random member every 10
 * seconds, or once per beat while idle, and immediately when it learns that its view is stale. States, in order:
 *
 *   idle      until the next poll, or until a member's reply shows a different view
 *   asking    a member is asked whether its view differs. This takes a few bytes each way, and usually it does not
 *   fetching  the view differs, so the client sends its versions to the same member, which returns the newer entries
 *
 * If a member is unresponsive, busy or disconnected, the client tries another with exponential backoff. Updates are
 * merged, so a stale member cannot remove anything from the view; see `#isLost` for the exception. The view is neither
 * stored nor propagated. Limits: one request at a time; CONTAINED_MAX digests.
 */

import { unreachable } from "../../../base/assert.ts";
import { TokenBucket } from "../../../base/token-bucket.ts";
import { mergeBuckets } from "./buckets.ts";
import { parametersDifference } from "../protocol/config.ts";
import type { FailureDetector } from "./failure-detector.ts";
import { REST_STEP_MS } from "./idle-pace.ts";
import type { Millis, NodeId, RequestId, RingDigest } from "../protocol/identifiers.ts";
import { isKeeper, mergeView, newest } from "./membership.ts";
import type { ViewReply } from "../protocol/message.ts";
import { Ring } from "../ring/ring.ts";
import { versionsOf } from "./view-server.ts";
import type { Environment } from "../protocol/environment.ts";

/** The timeout of a view request. */
const ANSWER_MS: Millis = 2_000;
/** The backoff after the first failure. It doubles with each further failure, and the wait is 50 to 100% of it. */
const AGAIN_MS: Millis = 250;
/** A poll happens earlier or later by up to this fraction of the interval. */
const JITTER = 0.25;
/**
 * The rate limit for requests between regular polls. Together with the jitter and the random choice of members, it
 * prevents a thundering herd of light clients after a change (DynamoDB, ATC 2022, section 4.4).
 */
export const EXTRA_PER_SECOND = 1;
export const EXTRA_BURST = 4;
const CONTAINED_MAX = 64;
/** How many replies with the same older view, from how many members, make the client adopt that view (`#isLost`). */
const LOST_ANSWERS = 3;
const LOST_MEMBERS = 8;

export interface ViewRefreshActions {
  /** The members of the view that can be reached now or, if there are none, all linked peers. */
  candidates(): readonly NodeId[];
  /** The view has changed. */
  changed(): void;
}

interface Asking {
  readonly request: RequestId;
  readonly peer: NodeId;
  /** True if the complete view was requested. It replaces the local view if it is still the one in `#older`. */
  readonly whole: boolean;
}

export class ViewRefresh {
  readonly #env: Environment;
  readonly #detector: Pick<FailureDetector, "turnAway">;
  readonly #node: ViewRefreshActions;
  #ring: Ring | undefined;
  #extra: TokenBucket | undefined;
  #asking: Asking | undefined;
  /** The member whose reply showed a different view at a time when no view request could be sent. */
  #told: { readonly peer: NodeId; readonly digest: RingDigest } | undefined;
  /**
   * True if a member has a different view whose updates have not arrived yet. The next request then fetches the updates
   * directly, because a busy member's rate limit may allow one request but not two.
   */
  #behind = false;
  #failures = 0;
  #confirmedAt: Millis | undefined;
  /**
   * The digests of views that contained nothing new, oldest first. A member that replies with one of them is stale, so
   * no view request is sent. Views only grow, so these can never contain anything new later.
   */
  readonly #contained = new Set<RingDigest>();
  /** The older view that the latest consecutive replies showed, with the number of replies and their senders. */
  #older: { readonly digest: RingDigest; readonly answers: number; readonly by: ReadonlySet<NodeId> } | undefined;
  readonly #lostServers = new Set<NodeId>();
  #refreshes = 0;
  #changes = 0;
  #toldStale = 0;

  constructor(env: Environment, detector: Pick<FailureDetector, "turnAway">, actions: ViewRefreshActions) {
    this.#env = env;
    this.#detector = detector;
    this.#node = actions;
  }

  get ring(): Ring | undefined {
    return this.#ring;
  }

  get metrics(): { viewAgeMs: Millis | undefined; refreshes: number; changes: number; toldStale: number } {
    const confirmed = this.#confirmedAt;
    return {
      viewAgeMs: confirmed === undefined ? undefined : this.#env.now - confirmed,
      refreshes: this.#refreshes,
      changes: this.#changes,
      toldStale: this.#toldStale,
    };
  }

  get size(): number {
    return this.#contained.size;
  }

  get memory(): unknown {
    return {
      view: this.#ring?.view,
      extra: this.#extra?.memory,
      asking: this.#asking,
      told: this.#told,
      behind: this.#behind,
      failures: this.#failures,
      confirmedAt: this.#confirmedAt,
      contained: [...this.#contained],
      older: this.#older,
      lostServers: [...this.#lostServers],
      metrics: this.metrics,
    };
  }

  start(): void {
    this.#extra = new TokenBucket(EXTRA_PER_SECOND, EXTRA_BURST, this.#env.now);
    // A random offset keeps light clients that were opened at the same moment from polling at the same time.
    this.#env.timers.set("view-turn", this.#env.now + this.#env.random.below(this.#env.config.viewRefreshMs));
  }

  onPeerUp(peer: NodeId): void {
    // A server may have restarted from a backup, which the device should know before it gets that server's records.
    const isBack = this.#lostServers.delete(peer);
    this.#behind ||= isBack;
    if (isBack) this.#env.timers.clear("view-again");
    if (this.#ring === undefined || isBack) this.#requestSoon(peer);
  }

  onPeerDown(peer: NodeId): void {
    if (this.#ring?.view.members.some((member) => member.node === peer && isKeeper(member)))
      this.#lostServers.add(peer);
    if (this.#asking?.peer === peer) this.#onFailure();
  }

  /** A member has answered a client request, and its view has this digest. */
  onAnswered(peer: NodeId, digest: RingDigest): void {
    if (digest === this.#ring?.digest || this.#contained.has(digest)) return;
    this.#toldStale++;
    this.#env.note({ what: "view-stale", peer });
    this.#told = { peer, digest };
    this.#requestSoon(peer);
  }

  /** Asks for the view without waiting for the next turn, because a caller is waiting for it to change. */
  askNow(): void {
    this.#requestSoon(undefined);
  }

  onTurnTimer(): void {
    const { timers, now, config, random } = this.#env;
    const rests = (peer: NodeId): boolean => this.#env.rests?.(peer, this.#confirmedAt ?? -Infinity) === true;
    const candidates = this.#node.candidates();
    if (candidates.length > 0 && candidates.every(rests)) return timers.set("view-turn", now + REST_STEP_MS);
    timers.set("view-turn", now + config.viewRefreshMs * (1 - JITTER + (2 * JITTER * random.below(1_001)) / 1_000));
    if (this.#asking === undefined) this.#ask(undefined);
  }

  /** The rate limit allows another request, or the backoff after a failure has ended. */
  onAgainTimer(): void {
    if (this.#asking === undefined && (this.#told !== undefined || this.#failures > 0 || this.#ring === undefined))
      this.#requestSoon(this.#told?.peer);
  }

  onOverdueTimer(): void {
    if (this.#asking !== undefined) this.#onFailure();
  }

  onReply(from: NodeId, { request, digest, outcome, news }: ViewReply): void {
    if (this.#asking?.request !== request || this.#asking.peer !== from) return;
    switch (outcome) {
      case "same":
        this.#older = undefined;
        this.#onRefreshed(from, false);
        return;
      case "differs":
        this.#behind = true;
        this.#send(from, true);
        return;
      case "news":
        if (news !== undefined) this.#learn(from, digest, news);
        return;
      case "unknown":
        this.#detector.turnAway(from);
        this.#onFailure();
        return;
      case "busy":
        this.#onFailure();
        return;
      default:
        unreachable(outcome);
    }
  }

  /** Sends a view request now or when the rate limit allows, unless one is already in flight or scheduled. */
  #requestSoon(peer: NodeId | undefined): void {
    const { timers, now, random } = this.#env;
    if (this.#asking !== undefined || timers.has("view-again")) return;
    if (this.#extra?.tryTake(1, now) === true) this.#ask(peer);
    else timers.set("view-again", now + (500 + random.below(500)) / EXTRA_PER_SECOND);
  }

  #ask(preferred: NodeId | undefined): void {
    const candidates = this.#node.candidates();
    // Prefer members that have not replied with the older view yet. After a failure, pick any member, so that an
    // unresponsive one is not chosen repeatedly.
    const others = this.#failures > 0 ? [] : candidates.filter((node) => this.#older?.by.has(node) !== true);
    const peer =
      preferred !== undefined && candidates.includes(preferred)
        ? preferred
        : this.#env.random.pick(others.length > 0 ? others : candidates);
    // No member is reachable. The next one that comes up is asked.
    if (peer === undefined) return;
    this.#env.timers.clear("view-again");
    this.#send(peer, this.#behind || this.#ring === undefined);
  }

  /** `whole` requests the complete view, as if this client had none. */
  #send(peer: NodeId, withVersions: boolean, whole = false): void {
    const { timers, now } = this.#env;
    const view = whole ? undefined : this.#ring?.view;
    const request = this.#env.nextRequest();
    this.#asking = { request, peer, whole };
    timers.set("view-overdue", now + ANSWER_MS);
    const digest = this.#ring?.digest;
    const known = withVersions ? versionsOf(view) : undefined;
    const message = { kind: "view-request", request, digest, known } as const;
    if (!this.#env.send(peer, message, "foreground")) this.#onFailure();
  }

  #learn(from: NodeId, digest: RingDigest, news: NonNullable<ViewReply["news"]>): void {
    const { parameters, members, claims, buckets = [], state } = news;
    const before = this.#ring;
    const difference = parametersDifference(before?.view.parameters ?? this.#env.config.expects, parameters);
    const whole = claims?.length === parameters.partitions;
    if (difference !== undefined || (before === undefined && !whole)) {
      if (difference !== undefined) this.#env.note({ what: "parameters-differ", peer: from, difference });
      this.#detector.turnAway(from);
      this.#onFailure();
      return;
    }
    const takesOver = this.#asking?.whole === true && whole && digest === this.#older?.digest;
    const view =
      before === undefined || takesOver
        ? { parameters, members: newest(members), claims: claims ?? [], buckets: mergeBuckets([], buckets), state }
        : mergeView(before.view, members, claims, buckets, state);
    const isNew = view !== before?.view;
    if (isNew) {
      this.#ring = new Ring(view, takesOver ? undefined : before);
      this.#older = undefined;
      if (takesOver) this.#contained.clear();
      this.#changes++;
      this.#node.changed();
    }
    if (digest !== this.#ring?.digest) this.#noteContained(digest);
    if (!isNew && this.#isLost(from, digest)) this.#send(from, true, true);
    else this.#onRefreshed(from, isNew);
  }

  /**
   * True if this client has entries that no member knows any longer. That happens when all members that had them
   * stopped before storing them. It is assumed after LOST_ANSWERS consecutive replies with the same older view, from
   * LOST_MEMBERS members or from all reachable ones. The client then adopts that view.
   */
  #isLost(from: NodeId, digest: RingDigest): boolean {
    const isOlder = digest !== this.#ring?.digest && this.#asking?.whole !== true;
    const before = this.#older?.digest === digest ? this.#older : undefined;
    const by = new Set([...(before?.by ?? []), from].slice(-LOST_MEMBERS));
    const answers = Math.min(LOST_ANSWERS, (before?.answers ?? 0) + 1);
    this.#older = isOlder ? { digest, answers, by } : undefined;
    if (!isOlder || answers < LOST_ANSWERS) return false;
    return by.size >= LOST_MEMBERS || this.#node.candidates().every((node) => by.has(node));
  }

  #onRefreshed(peer: NodeId, news: boolean): void {
    this.#forget();
    this.#behind = false;
    this.#failures = 0;
    this.#refreshes++;
    this.#confirmedAt = this.#env.now;
    this.#env.note({ what: "view-refreshed", peer, news });
    const told = this.#told;
    this.#told = undefined;
    if (told === undefined || told.digest === this.#ring?.digest || this.#contained.has(told.digest)) return;
    if (told.peer === peer) return;
    this.#told = told;
    this.#requestSoon(told.peer);
  }

  #onFailure(): void {
    const { timers, now, random, config } = this.#env;
    this.#forget();
    const waitMs = Math.min(AGAIN_MS * 2 ** this.#failures, config.viewRefreshMs);
    this.#failures++;
    timers.set("view-again", now + waitMs / 2 + random.below(Math.ceil(waitMs / 2)));
  }

  #forget(): void {
    this.#asking = undefined;
    this.#env.timers.clear("view-overdue");
  }

  #noteContained(digest: RingDigest): void {
    this.#contained.add(digest);
    const [oldest] = this.#contained;
    if (this.#contained.size > CONTAINED_MAX && oldest !== undefined) this.#contained.delete(oldest);
  }
}
