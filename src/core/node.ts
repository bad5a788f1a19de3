/**
 * A Dynamo node. It dispatches events, timers and messages to its parts (`node-parts.ts`) and collects their effects.
 *
 * **Calling contract.** The host passes events to `step` or `stepAll`. The first event is `started`, and `at` never
 * decreases. The host performs the effects in order, answers each storage effect with one event, and sends a `wake`
 * event when `wakeAt` is due. The node never throws because of external input. It acknowledges a write only after the
 * write is durable.
 *
 * **Phases.**
 *
 *   starting  stores its new incarnation and reads its hints; answers no messages
 *   waiting   knows no cluster, and serves no requests: an empty node that acted as the whole ring would answer "not
 *             found"
 *   joining   is a member, but is still copying partitions that it owns
 *   member    serves all its partitions
 *   leaving   hands its data to other members
 *   gone      has left the cluster
 */

import { dispatch, type Handlers } from "../base/dispatch.ts";
import { Prng } from "../base/prng.ts";
import { isGuestId } from "./dynamo/protocol/person.ts";
import type { PartitionReader } from "./extensions/backup/partition-reader.ts";
import { type Generation, horizonOf } from "./dynamo/horizon/horizon.ts";
import { purgeChange } from "./dynamo/horizon/settings.ts";
import { dependsOnSender, refusalOf, refusedPage, staleLeases } from "./dynamo/load/refusals.ts";
import type { MemberAccess } from "./member-access.ts";
import { isSmall } from "./dynamo/membership/gossip.ts";
import { isGone, isKeeper, memberOf, type View } from "./dynamo/membership/membership.ts";
import { restartChange } from "./dynamo/membership/server-starts.ts";
import { viewReplyTo } from "./dynamo/membership/view-server.ts";
import { type NodeOptions, NodeParts } from "./node-parts.ts";
import { type NodeStatus, type NodeView, detailsOf, memoryOf, statusOf } from "./node-view.ts";
import { sendAbsentMembers } from "./extensions/overlay/absent-members.ts";
import { NO_ACCESS, NO_TABLES } from "./protocol/answer.ts";
import type { DiskOwner } from "./dynamo/protocol/disk-owner.ts";
import { type Config, durabilityOf } from "./dynamo/protocol/config.ts";
import type { NodePhase, Note } from "./dynamo/protocol/note.ts";
import type { Effect } from "./protocol/effect.ts";
import type { Completion, Origin } from "./dynamo/protocol/environment.ts";
import type { NodeEnvironment } from "./protocol/environment.ts";
import type { Happening, NodeEvent } from "./protocol/event.ts";
import type { Epoch, Key, Millis, NodeId, RequestId, Ticket } from "./dynamo/protocol/identifiers.ts";
import type { ArchivePage, Message, Ping, Pong } from "./dynamo/protocol/message.ts";
import { type NodeTimer, parseTimerName, type RequestTimer, TimerTable } from "./dynamo/protocol/timers.ts";
import type { DvvSet } from "./dynamo/replica/dvvset.ts";
import type { StatisticsSnapshot } from "./dynamo/statistics/statistics.ts";
import type { SavedTables, Tables } from "./tables/tables.ts";
import type { StatisticsCollector } from "./dynamo/statistics/cluster-statistics.ts";
import type { Reaping } from "./extensions/tombstones/reaping.ts";

export type { NodeOptions } from "./node-parts.ts";
export type { LightState, NodeStatus, NodeView } from "./node-view.ts";

const REQUESTS_FROM = 2 ** 32;
/** The periodic timers that may fire late while the node is idle; see `IdlePace.sleepsUntil`. */
const UPKEEP_TIMERS: ReadonlySet<NodeTimer> = new Set(["detector", "gossip", "anti-entropy", "follow"] as const);

/** A node without the parts that a page loads lazily. `dynamo-node.ts` lists them. */
export class MemberNode {
  readonly #id: NodeId;
  readonly #config: Config;
  readonly #random: Prng;
  readonly #timers = new TimerTable();
  readonly #isFirstStart: boolean;
  readonly #env: NodeEnvironment & { now: Millis; wall?: Millis | undefined; isQuiet: boolean };
  readonly #parts: NodeParts;

  readonly #incarnation: number;
  /** Undefined until the host calls `addTables`. */
  tables: Tables | undefined;
  readonly #hasTableRows: boolean;
  readonly #checks: NodeOptions["checks"];

  #now: Millis = 0;
  #hasAnnouncedRestart = false;
  #doubtMs: Millis = 0;
  /** The wall-clock time at which this node's own clock read 0. */
  #wallAtZero: Millis = 0;
  #phase: NodePhase = "starting";
  #isOutdated = false;
  #effects: Effect[] = [];
  #completions: Completion[] = [];
  /** Pages of records that this node requested from its own disk. */
  #ownPages: ArchivePage[] = [];
  #lastRequest = 0;
  #lastTicket = 0;
  /** The owner of each disk operation in flight. Each owner limits its own operations. */
  readonly #diskOwners = new Map<Ticket, DiskOwner>();
  #ringChanged = false;

  constructor(options: NodeOptions) {
    this.#id = options.id;
    this.#config = options.config;
    this.#random = new Prng(options.seed);
    this.#isFirstStart = options.meta === undefined;
    // Start request ids at a random offset, so that a late reply to a previous run does not match a new request.
    if (options.meta !== undefined) this.#lastRequest = this.#random.below(REQUESTS_FROM);

    this.#checks = options.checks;
    this.#hasTableRows = options.hasTables === true;
    this.#env = this.#environment();
    this.#parts = new NodeParts(this.#env, options, {
      phase: () => this.#phase,
      wall: () => this.#wallAtZero + this.#now,
      ringChanged: () => (this.#ringChanged = true),
      ownPage: (page) => this.#ownPages.push(page),
      isVoter: () => this.tables?.isNeeded() ?? this.#hasTableRows,
      eachGroup: (act) => this.tables?.eachGroup(act) ?? !this.#hasTableRows,
    });
    this.#incarnation = this.#parts.membership.incarnation;
  }

  /** The host calls this before the first `client-gather`. Further calls have no effect. */
  addReader(Reader: typeof PartitionReader): void {
    this.#parts.addReader(Reader);
  }

  /** The host calls this before the first `client-statistics`. Further calls have no effect. */
  addCollector(Collector: typeof StatisticsCollector): void {
    this.#parts.collector ??= new Collector(this.#env, this.#parts.recorder);
  }

  /** Until the host calls this, the node starts no reaping rounds. It still takes part in other members' rounds. */
  addReaper(Reaper: typeof Reaping): void {
    this.#parts.addReaper(Reaper);
  }

  /** `saved` holds all table rows on the node's disk. Until this call, the node drops all table messages. */
  addTables(TablesClass: typeof Tables, saved: SavedTables): void {
    const node = {
      isLight: false,
      checks: this.#checks,
      incarnation: this.#incarnation,
      wall: () => this.#env.wall ?? this.#wallAtZero + this.#now,
      isStarted: () => this.#phase !== "starting",
      isOutdated: () => this.#isOutdated,
    };
    this.tables ??= new TablesClass(this.#env, node, saved);
  }

  /** Takes the access list and the guests' usage from the node's disk. Until this call, the node serves no guests. */
  addAccess(Access: typeof MemberAccess, saved: string | undefined, usage: ReadonlyMap<number, string>): void {
    this.#parts.access ??= new Access(this.#env, this.#parts, saved, usage, {
      wall: () => this.#env.wall ?? this.#wallAtZero + this.#now,
      doubtMs: () => this.#doubtMs,
      checks: this.#checks,
      isReady: () => this.#phase !== "starting" && this.#phase !== "waiting",
      tables: () => this.tables,
      pass: (from, message) => this.#onAccepted(from, message),
    });
  }

  /** Undefined until the host calls `addAccess`. */
  get access(): MemberAccess | undefined {
    return this.#parts.access;
  }

  /** Handles one event, and returns the effects in the order in which the host performs them. */
  step(event: NodeEvent): Effect[] {
    return this.stepAll([event], event.at, false, undefined, event.wall, event.doubtMs);
  }

  /**
   * Handles events that arrived together, such as the messages of one frame, in a single step. `isQuiet` omits the
   * trace events that every write produces. `ends` receives the number of effects after each event, for the simulator's
   * checkers.
   */
  stepAll(
    events: readonly Happening[],
    at: Millis,
    isQuiet = false,
    ends?: number[],
    wall?: Millis,
    doubtMs = 0,
  ): Effect[] {
    this.#env.wall = wall;
    this.#doubtMs = doubtMs;
    this.#env.isQuiet = isQuiet;
    this.#beginStep(at);
    for (const event of events) {
      dispatch(this.#onEvent, event);
      this.tables?.onEvent(event);
      this.#settle();
      ends?.push(this.#effects.length);
    }
    for (let name = this.#timers.expire(this.#now); name !== undefined; name = this.#timers.expire(this.#now)) {
      const { kind, request } = parseTimerName(name);
      this.#onTimer[kind](request);
      this.#settle();
    }
    this.tables?.settle();
    if (this.#parts.hints.size > 0) this.#parts.handoff.arm();
    if (this.#parts.forest.doubts > 0) this.#parts.scrub.arm();
    this.#parts.membership.persist();
    this.#parts.historyPruner?.persist();
    const effects = this.#effects;
    this.#effects = [];
    return effects;
  }

  /** The time by which the host must call `step` again; undefined before `started`. */
  wakeAt(): Millis | undefined {
    const at = this.#timers.earliest();
    // The tick of a node with guests also ends their leases and grants.
    if (at === undefined || this.access !== undefined) return at;
    const until = this.#parts.detector.sleepsUntil();
    return until > at ? Math.min(until, this.#timers.earliestExcept(UPKEEP_TIMERS)) : at;
  }

  /** This node's view of the members; undefined until it has contacted the cluster. */
  get view(): View | undefined {
    return this.#parts.membership.ring?.view;
  }

  /** When a slow link last moved this node's requests or their replies; -Infinity if none has. */
  get requestsMovedAt(): Millis {
    return this.#parts.progress.requestsMovedAt;
  }

  /** See `Environment.isRouting`. */
  get isRouting(): boolean {
    return this.#parts.overlay.isRouting;
  }

  /** The statistics since this node started. Each call returns a new object. */
  get statistics(): StatisticsSnapshot {
    return this.#parts.recorder.snapshot();
  }

  /** The rate of background work that admission control currently allows. The disk also paces itself by it. */
  get slicesPerSecond(): number {
    return this.#parts.admission.status.perSecond;
  }

  get keepsCopies(): boolean {
    return this.#parts.copies.budget.keepsCopies;
  }

  get allowsCopies(): boolean {
    return this.#parts.copies.budget.allowsCopies;
  }

  /** See `MerkleForest.sums`. */
  sums(count: number): number[] {
    return this.#parts.forest.sums(count, this.view?.parameters.partitions ?? 1);
  }

  /** Records that were acknowledged from memory and are not on the disk yet, for the simulator's checkers. */
  buffered(): Iterable<readonly [Key, DvvSet]> {
    return this.#parts.replica.buffered();
  }

  /** Without `listsGuests`, `peers` omits the guests, of which a server has thousands. */
  status(listsGuests = false): NodeStatus {
    const tables = this.tables?.group?.view;
    return { ...statusOf(this.#id, this.#phase, this.#parts, listsGuests), ...(tables && { tables }) };
  }

  inspect(listsGuests = true): NodeView {
    const details = detailsOf(this.#phase, this.#parts);
    return { ...this.status(listsGuests), ...details, sizes: { ...details.sizes, timers: this.#timers.size } };
  }

  /** The node's complete state as plain data. Two results are equal if and only if the states are equal. */
  get memory(): unknown {
    return {
      now: this.#now,
      wallAtZero: this.#wallAtZero,
      phase: this.#phase,
      requests: this.#lastRequest,
      tickets: this.#lastTicket,
      random: this.#random.memory,
      timers: this.#timers.memory,
      ...memoryOf(this.#parts),
      tables: this.tables?.memory,
      access: this.access?.memory,
    };
  }

  #environment(): NodeEnvironment & { isQuiet: boolean } {
    const ring = () => this.#parts.membership.ring;
    const isRouting = () => this.#parts.overlay.isRouting;
    return {
      self: this.#id,
      config: this.#config,
      random: this.#random,
      timers: this.#timers,
      now: 0,
      wall: undefined,
      isQuiet: false,
      get ring() {
        return ring();
      },
      reachable: (peer) => this.#parts.detector.reachable(peer) || this.#parts.overlay.epochOf(peer) > 0,
      watches: (node) => this.#parts.overlay.watches(node),
      get isRouting() {
        return isRouting();
      },
      slow: (peer) => this.#parts.slowPeers.slow(peer),
      overdueMs: () => this.#parts.slowPeers.overdueMs,
      progressAt: (peer, ...lanes) => this.#parts.progress.at(peer, lanes),
      keepWaiting: (requester) => this.#parts.progress.keepWaiting(requester),
      rests: (peer, lastAt) => this.#parts.detector.pace.rests(peer, lastAt),
      mayWork: (work, slices) => this.#parts.admission.mayWork(work, slices),
      mayStore: (key) => this.#parts.eligibility.mayStore(key),
      mayAnswer: (key) => this.#parts.eligibility.mayAnswer(key),
      listOf: (key) => this.#parts.membership.ring?.listOf(key),
      nextRequest: () => ++this.#lastRequest,
      nextTicket: () => ++this.#lastTicket,
      epochOf: (peer) => this.#parts.sender.epochOf(peer),
      send: (to, message, lane, asked) => this.#parts.sender.send(to, message, lane, asked),
      emit: (effect) => this.#effects.push(effect),
      askDisk: (owner, operation) => {
        const { kind, ticket } = operation;
        if (kind === "load") this.#parts.admission.onDiskAsked(ticket);
        // These reads must see every earlier write, including those that are still in the write buffer.
        if (kind === "scan" || kind === "load-leaves" || kind === "list-keys") this.#parts.replica.flush();
        this.#diskOwners.set(ticket, owner);
        this.#effects.push(operation);
      },
      store: (owner, ticket, writes, asked) => {
        this.#parts.replica.flush();
        this.#parts.admission.onDiskAsked(ticket);
        this.access?.ledger.onWrites(writes);
        const durability = durabilityOf(this.#config) === "strict" ? "strict" : asked;
        this.#diskOwners.set(ticket, owner);
        this.#effects.push({ kind: "store", ticket, writes, durability });
      },
      complete: (completion) => this.#completions.push(completion),
      note: (note) => this.#note(note),
    };
  }

  // Steps

  #beginStep(at: Millis): void {
    const due = this.wakeAt();
    if (due !== undefined) this.#parts.detector.onWakeDue(due);
    this.#env.now = this.#now = Math.max(this.#now, at);
    const gapMs = due === undefined ? 0 : this.#now - due;
    // Browsers always delay the timers of a hidden tab, so there the delay says nothing about load.
    if (gapMs >= 0 && due !== undefined && !this.#parts.membership.hidden) this.#parts.admission.onTook("queue", gapMs);
    if (gapMs <= this.#config.clockJumpMs) return;
    this.#note({ what: "clock-jump", gapMs });
    this.#parts.detector.onClockJump();
    this.#parts.autoRemoval?.onClockJump();
    this.#parts.dormancy.onClockJump();
    this.#parts.copies.onClockJump();
    this.#parts.witness.onClockJump();
    this.#parts.serverPair?.onClockJump();
  }

  readonly #onEvent: Handlers<Happening> = {
    started: ({ wall = this.#now }) => {
      this.#wallAtZero = wall - this.#now;
      this.#parts.replica.ages.onStart(this.#now);
      this.#parts.recorder.start();
      this.#parts.autoRemoval?.start(wall);
      this.#parts.historyPruner?.start(wall, this.#parts.membership.incarnation, this.#isFirstStart);
      this.#start();
    },
    "found-cluster": ({ parameters }) => {
      if (this.view !== undefined || this.#isOutdated) return;
      this.#parts.membership.found(parameters);
      this.#parts.generations?.onFounded();
    },
    "client-purge": ({ since }) => this.#purge(since),
    "client-get": ({ request, key, r, pr, timeoutMs, limitMs }) =>
      this.#parts.requests.onClient(request, { kind: "get", key, r, pr }, undefined, timeoutMs, limitMs),
    "client-put": ({ request, key, write, prefer, timeoutMs, limitMs }) => {
      this.#parts.fence.onClientPut(write);
      this.#parts.requests.onClient(request, { kind: "put", key, write }, prefer, timeoutMs, limitMs);
    },
    "client-sizes": ({ request, partitions, timeoutMs }) => this.#parts.sizes.start(request, partitions, timeoutMs),
    "change-membership": ({ request, change, wallMs }) => this.#parts.membership.change(request, change, wallMs),
    "client-gather": ({ request, wanted }) => this.#parts.partitionReader!.start(request, wanted),
    "client-gather-more": ({ request }) => this.#parts.partitionReader?.more(request),
    "client-follow": (event) => this.#parts.follower.start(event.request, event, event.cached),
    "client-follow-more": ({ request }) => this.#parts.follower.more(request),
    "client-table": ({ request }) => {
      if (this.tables === undefined) this.#effects.push({ kind: "answer", request, what: NO_TABLES });
    },
    "channel-post": ({ post }) => this.#parts.channels.send(post),
    "set-bucket": ({ request, name, properties }) => {
      const what = { kind: "bucket-set", refusal: { code: "not-ready" } } as const;
      if (this.#phase === "starting") this.#effects.push({ kind: "answer", request, what });
      else this.#parts.membership.setBucket(request, name, properties);
    },
    "change-access": ({ request, change }) => {
      if (this.access === undefined) this.#effects.push({ kind: "answer", request, what: NO_ACCESS });
      else this.access.onChange(request, change);
    },
    "client-statistics": ({ request, timeoutMs = this.#config.requestTimeoutMs }) =>
      this.#parts.collector!.start(request, timeoutMs),
    closing: ({ farewell }) => {
      this.access?.ledger.save();
      this.#parts.announcements.flush();
      this.#parts.replica.flush();
      if (farewell !== undefined) this.#parts.witness.sendFarewell(farewell.at);
      this.#parts.fence.onClosing();
      this.#parts.replica.sharedFlush.begin();
    },
    "client-abandoned": ({ request }) => {
      this.#parts.requests.onAbandoned(request);
      this.#parts.collector?.onAbandoned(request);
      this.#parts.partitionReader?.onAbandoned(request);
      this.#parts.follower.onAbandoned(request);
    },
    "message-received": ({ from, epoch, message }) => this.#onMessage(from, epoch, message),
    "peer-connected": ({ peer, guest }) => {
      if (peer === this.#id) return;
      if (guest !== undefined || isGuestId(peer)) return this.access?.onConnected(peer, guest);
      this.#parts.detector.onConnected(peer);
      this.#parts.overlay.onConnected(peer);
    },
    "link-progress": ({ peer, progress }) => {
      if (this.#phase !== "starting") this.#parts.progress.onLinkProgress(peer, progress);
    },
    "peer-lost": ({ peer }) => {
      this.#parts.detector.onLost(peer);
      this.#parts.overlay.onLost(peer);
      this.access?.sessions.onLost(peer);
    },
    loaded: ({ ticket, records }) => {
      this.#parts.admission.onDiskAnswered(ticket, records.includes("failed"));
      this.#takeOwner(ticket)?.onLoaded?.(ticket, records);
      this.#maybeReady();
    },
    stored: ({ ticket }) => {
      this.#parts.admission.onDiskAnswered(ticket, false);
      this.#takeOwner(ticket)?.onStored?.(ticket);
      // Both wait for the membership's metadata to become durable.
      this.#parts.knownServer.onStoreEnded();
      this.#parts.fence.onStored();
      this.#maybeReady();
    },
    "storage-failed": ({ ticket, reason, noRoom }) => {
      this.#note({ what: "storage-failed", reason });
      this.#parts.admission.onDiskAnswered(ticket, true);
      const owner = this.#takeOwner(ticket);
      // The replica may have sent the record to peers already, and the fence must not count it as stored here.
      if (owner === this.#parts.replica) this.#parts.fence.onStoreFailed();
      owner?.onFailed(ticket, noRoom);
      this.#parts.knownServer.onStoreEnded();
    },
    scanned: ({ ticket, entries, done }) => {
      this.#takeOwner(ticket)?.onScanned?.(ticket, entries, done);
      if (this.#phase === "starting" && this.#parts.handoff.started) this.#parts.followServer.onHintsListed();
      this.#maybeReady();
    },
    "keys-listed": ({ ticket, keys, sets, omittedUntil }) =>
      this.#takeOwner(ticket)?.onListed?.(ticket, keys, sets, omittedUntil),
    "table-loaded": ({ ticket, texts }) => this.#takeOwner(ticket)?.onTableLoaded?.(ticket, texts),
    "leaves-loaded": ({ ticket, leaves }) => {
      this.#takeOwner(ticket)?.onLeavesLoaded?.(ticket, leaves);
      this.#maybeReady();
    },
    wake: () => undefined,
    "peers-merged": ({ peers }) => this.#parts.dormancy.onMerged(peers),
    "peer-cut": ({ peer, isCut }) => this.#parts.dormancy.onPeerCut(peer, isCut),
    outdated: () => {
      this.#isOutdated = true;
      this.#parts.dormancy.onOutdated();
      this.#parts.autoRemoval?.onOutdated();
    },
    "signaling-time": ({ time, heard, closed, isEstimate }) => {
      if (isEstimate !== true) this.#parts.witness.onSignalingTime(time, heard);
      this.#parts.dormancy.onSignalingTime(time, closed);
    },
    "client-copy": ({ request, records, view }) => {
      if (view !== undefined) this.#parts.membership.learn(view, view.members, view.claims, view.buckets, view.state);
      this.#parts.copies.onGiven(request, records);
    },
    "check-links": () => this.#parts.detector.pace.stir(),
    visibility: ({ hidden }) => {
      if (!hidden) this.#parts.detector.pace.stir();
      this.#parts.membership.setHidden(hidden);
      this.#parts.replica.sharedFlush.begin();
    },
  };

  readonly #onTimer: Readonly<Record<NodeTimer | RequestTimer, (request: RequestId) => void>> = {
    "put-timeout": (request) => this.#parts.puts.onTimeout(request),
    "put-slow": (request) => this.#parts.puts.onSlow(request),
    "get-timeout": (request) => this.#parts.gets.onTimeout(request),
    "get-slow": (request) => this.#parts.gets.onSlow(request),
    "forward-timeout": (request) => this.#parts.forwarding.onTimeout(request),
    "forward-slow": (request) => this.#parts.forwarding.onSlow(request),
    queue: () => this.#parts.requests.onQueueTimer(),
    "update-timeout": (request) => this.#parts.updates.onTimeout(request),
    "queue-timeout": (request) => this.#parts.requests.onQueueTimeout(request),
    "sizes-timeout": (request) => this.#parts.sizes.onTimeout(request),
    "survey-timeout": (request) => this.#parts.collector?.onTimeout(request),
    history: () => this.#parts.historyPruner?.onTimer(),
    gather: () => this.#parts.partitionReader?.onTimer(),
    follow: () => {
      this.#parts.follower.onTimer();
      this.#parts.followRelay.onTimer();
    },
    versions: () => this.#parts.announcements.flush(),
    relay: () => this.#parts.followRelay.onTimer(),
    copies: () => {
      this.#parts.copies.onTimer();
      this.#parts.witness.review();
    },
    "hint-scan": () => this.#parts.handoff.onScanTimer(),
    "slow-peers": () => this.#parts.slowPeers.onTimer(),
    admission: () => this.#parts.admission.onTimer(),
    gossip: () => {
      this.#parts.membership.onGossipRound(this.tables ? this.tables.isKnown : this.#hasTableRows ? undefined : false);
      this.#parts.gossip.onTimer();
      this.#parts.load.onRound();
    },
    "gossip-next": () => this.#parts.gossip.onNextTimer(),
    "gossip-soon": () => this.#parts.gossip.onSoonTimer(),
    detector: () => {
      this.#parts.overlay.onTick();
      this.#parts.detector.onTimer();
      this.access?.onTick();
      this.#parts.serverPair?.review();
    },
    liveness: () => this.#parts.overlay.onFloodTimer(),
    transfer: () => this.#parts.transfer.onTimer(),
    opening: () => this.#parts.activation.onTimer(),
    merge: () => this.#parts.merge.onTimer(),
    announce: () => this.#parts.transfer.onAnnounceTimer(),
    "hand-over": () => this.#parts.release.onTimer(),
    departure: () => this.#parts.departure.onTimer(),
    grace: () => this.#parts.autoRemoval?.onTimer(),
    dormancy: () => this.#parts.dormancy.onTimer(),
    exchange: () => this.#parts.exchange.onTimer(),
    "anti-entropy": () => this.#parts.antiEntropy.onTimer(),
    "catch-up": () => this.#parts.recentWrites.onTimer(),
    scrub: () => this.#parts.scrub.onTimer(),
    generations: () => this.#parts.generations?.onTimer(),
    fence: () => this.#parts.fence.onTimer(),
    reap: () => this.#parts.reaping?.onTimer(),
    "scrub-doubt": () => this.#parts.scrub.onDoubtTimer(),
    rebalance: () => this.#parts.membership.onRebalanceTimer(),
    start: () => this.#start(),
    persist: () => this.#parts.membership.onPersistTimer(),
    buffer: () => this.#parts.replica.flush(),
    flush: () => this.#parts.replica.sharedFlush.begin(),
    "buffer-ended": () => this.#parts.membership.endBuffering(),
    // This timer only causes a step. The tables check their deadlines at the end of every step.
    tables: () => undefined,
    // Only light clients set these timers.
    "view-turn": () => undefined,
    "view-again": () => undefined,
    "view-overdue": () => undefined,
  };

  /** Dispatches queued completions, locally read pages, ring changes and replies for guests until none are left. */
  #settle(): void {
    for (;;) {
      const completion = this.#completions.shift();
      const page = completion === undefined ? this.#ownPages.shift() : undefined;
      if (completion !== undefined) this.#onCompletion(completion);
      else if (page !== undefined) this.#parts.partitionReader?.onPage(this.#id, page);
      else if (this.#ringChanged) this.#onRingChanged();
      else if (this.access?.settle() !== true) return;
    }
  }

  /** The disk answers each operation once, so its owner is forgotten here. */
  #takeOwner(ticket: Ticket): DiskOwner | undefined {
    const owner = this.#diskOwners.get(ticket);
    this.#diskOwners.delete(ticket);
    return owner;
  }

  #onCompletion(completion: Completion): void {
    if (completion.kind === "stored" && completion.durability === "buffered") this.#parts.recorder.count("buffered");
    dispatch(this.#onCompleted, completion.origin, completion);
    if (completion.kind === "minted") this.#parts.copies.onMinted(completion.key, completion.set);
  }

  readonly #onCompleted: Handlers<Origin, [Completion]> = {
    put: (_, completion) => this.#parts.puts.onCompletion(completion),
    get: (_, completion) => this.#parts.gets.onCompletion(completion),
    update: (_, completion) => this.#parts.updates.onCompletion(completion),
    peer: (origin, completion) => this.#parts.replicaServer.onCompletion(origin, completion),
    handoff: (_, completion) => this.#parts.handoff.onCompletion(completion),
    transfer: (_, completion) => this.#parts.transfer.onCompletion(completion),
    exchange: (_, completion) => this.#parts.exchange.onCompletion(completion),
    fetch: (_, completion) => this.#parts.treeServer.onCompletion(completion),
    buffer: (_, { kind, key }) => {
      this.#parts.replica.onRetried(key);
      if (kind === "refused") this.#note({ what: "buffer-lost", key });
    },
    recent: (_, completion) => this.#parts.recentWrites.onCompletion(completion),
    "reap-watch": (_, completion) => this.#parts.reapWatch.onCompletion(completion),
    follow: (_, completion) => {
      this.#parts.followServer.reader.onCompletion(completion);
      this.#parts.diskLists?.onCompletion(completion);
    },
    sync: (origin, completion) => this.#parts.fence.standings.onCompletion(origin, completion),
    judge: (_, completion) => this.#parts.fence.judge?.onCompletion(completion),
    purge: ({ asked }, completion) => this.#parts.generations?.onMarked(asked, completion),
    copy: (origin, completion) => this.#parts.copies.onCompletion(origin, completion),
    "copy-news": (origin, completion) => this.#parts.copies.onCompletion(origin, completion),
    nobody: () => undefined,
  };

  // Starting, bootstrapping, joining

  #start(): void {
    if (this.#phase !== "starting") return;
    this.#parts.membership.start();
    this.#parts.handoff.start();
    this.#parts.scrub.start();
  }

  #purge(since: Generation): void {
    this.#parts.membership.setState(purgeChange(this.view, since));
  }

  /** Ends the phase "starting" once the disk has answered everything that `#start` asked. */
  #maybeReady(): void {
    if (this.#phase !== "starting") return;
    const { membership, handoff, scrub, historyPruner } = this.#parts;
    if (!membership.started || !handoff.started || !scrub.started || historyPruner?.started === false) return;
    this.#setPhase("waiting");
    if (this.#parts.forest.size + this.#parts.hints.size > 0) this.#parts.fence.onRecordsFound();
    this.#parts.antiEntropy.start();
    this.#timers.set("scrub", this.#now + this.#random.below(this.#config.scrubMs));
    this.#timers.set("gossip", this.#now + this.#random.below(this.#config.gossipMs));
    this.#timers.set("detector", this.#now);
    const view = this.#parts.membership.ring?.view;
    if (view !== undefined) {
      if (view.state?.merge !== undefined) this.#parts.merge.restart();
      if (horizonOf(view) !== undefined) this.#parts.scrub.jump();
      this.#parts.release.onStarted();
      this.#ringChanged = true;
    }
  }

  // The ring

  #onRingChanged(): void {
    this.#ringChanged = false;
    const ring = this.#parts.membership.ring;
    if (ring === undefined || this.#phase === "starting") return;
    this.#note({ what: "view", members: ring.view.members.length });
    this.#parts.fence.onRing();
    this.#parts.overlay.onRing();
    // While a large ring forms, the first views would have each node dial members that it will not stay linked to.
    if (this.#config.isEager && isSmall(ring.view)) this.#parts.detector.dialWanted();
    this.#parts.puts.onRing(ring, (key) => ring.partitionOf(key));
    // While two clusters merge, gets that are already in flight finish with the old ring.
    if (this.#parts.merge.size === 0) this.#parts.gets.onRing(ring, (key) => ring.partitionOf(key));
    this.#parts.transfer.onRing();
    this.#parts.activation.onRing();
    this.#parts.copies.review();
    this.#parts.witness.review();
    this.#parts.release.onRing();
    this.#parts.departure.onRing();
    this.#parts.dormancy.onRing();
    this.#announceRestart(ring.view);
    this.#parts.generations?.onRing();
    this.#parts.recentWrites.onRing();
    this.#parts.interimCopies.onRing();
    this.#parts.partitionReader?.onRing();
    this.#parts.followRelay.onRing();
    this.#parts.follower.onRing();
    this.#parts.gossip.onChange();
    this.#timers.set("rebalance", this.#now + this.#parts.membership.rebalanceAfterMs);
    this.#setPhase(this.#phaseOf(ring.view));
    this.#parts.serverPair?.review();
  }

  #announceRestart(view: View): void {
    if (this.#isFirstStart || this.#hasAnnouncedRestart || !isKeeper(this.#config)) return;
    this.#hasAnnouncedRestart = true;
    this.#parts.membership.setState(restartChange(view, this.#config, this.#id, this.#wallAtZero + this.#now));
  }

  #phaseOf(view: View): NodePhase {
    const own = memberOf(view, this.#id);
    if (own === undefined) return "waiting";
    if (own.departure !== undefined) return isGone(own) ? "gone" : "leaving";
    const answersForAll =
      this.#parts.transfer.owed().length === 0 &&
      this.#parts.membership.unopened.size === 0 &&
      !this.#parts.fence.isFenced &&
      !this.#parts.merge.isBehind;
    return answersForAll ? "member" : "joining";
  }

  #setPhase(phase: NodePhase): void {
    if (phase === this.#phase) return;
    this.#phase = phase;
    this.#note({ what: "phase", phase });
  }

  // Peers

  #onMessage(from: NodeId, epoch: Epoch, message: Message): void {
    if (isGuestId(from)) return this.access?.gate.onMessage(from, epoch, message);
    if (this.#phase === "starting" || !this.#parts.detector.passes(from, epoch, message)) return;
    this.#onAccepted(from, message);
  }

  #onAccepted(from: NodeId, message: Exclude<Message, Ping | Pong>): void {
    this.#parts.slowPeers.onReceived(from, message);
    // If the sender has a different ring, start a gossip round. Until the views converge, each node serves requests by
    // its own ring, and writes are passed on to the owners.
    const ringsDiffer =
      "ring" in message &&
      message.kind !== "gossip-digest" &&
      message.ring !== this.#parts.membership.ring?.digest &&
      !this.#parts.detector.isLight(from);
    if (ringsDiffer) this.#parts.gossip.onDiffering(from, message.ring);
    const isAdmitted = this.#parts.limits.admits(from, message);
    const isPremature = isAdmitted && dependsOnSender(message) && this.#parts.isUnidentified(from);
    if (isAdmitted && !isPremature) {
      const passed = this.#parts.fence.incoming(from, message);
      if (passed !== undefined) dispatch(this.#onPassed, passed, from);
      return;
    }
    if (message.kind === "coordinate-put" && !this.#parts.requests.mayRefuse(from, message)) return;
    // The sender's `light-hello` may have been lost. A light client answers gossip with another hello, so its retry
    // succeeds.
    if (isPremature) this.#parts.gossip.onDiffering(from, undefined);
    const refusal =
      isPremature && message.kind === "follow-renew"
        ? staleLeases(message)
        : refusalOf(message, this.#parts.membership.ring?.digest ?? 0);
    if (refusal !== undefined) this.#parts.sender.send(from, refusal.message, refusal.lane);
  }

  readonly #onPassed: Handlers<Exclude<Message, Ping | Pong>, [from: NodeId]> = {
    purge: ({ since }) => this.#purge(since),
    probe: (message, from) => this.#parts.detector.onProbe(from, message),
    "probe-reply": (message, from) => {
      this.#parts.detector.onProbeReply(message);
      this.#parts.autoRemoval?.onReply(from, message);
      this.#parts.dormancy.onReply(from, message);
    },
    "gossip-digest": (message, from) => this.#parts.gossip.onDigest(from, message),
    "gossip-versions": (message, from) => this.#parts.gossip.onVersions(from, message),
    "gossip-news": (message, from) => this.#parts.gossip.onNews(from, message),
    "gossip-entry": (message, from) => this.#parts.gossip.onEntry(from, message),
    "load-news": (message) => this.#parts.load.onNews(message),
    liveness: (message, from) => this.#parts.overlay.onLiveness(from, message),
    routed: (routed, from) => {
      if (this.#parts.overlay.onRouted(from, routed)) this.#onAccepted(routed.sender.node, routed.message);
    },
    unlink: (_, from) => this.#parts.overlay.onUnlink(from),
    "light-hello": (_, from) => {
      this.#parts.detector.onLightHello(from);
      this.#parts.gossip.onLightHello(from);
    },
    "view-request": (message, from) => {
      this.#parts.sender.send(from, viewReplyTo(this.#parts.membership.ring, message), "foreground");
      sendAbsentMembers(this.#env, from);
    },
    // For light clients only.
    "view-reply": () => undefined,
    "replica-put": (message, from) => {
      if (message.purpose === "write") {
        this.#parts.onServed(message.key);
        this.#parts.admission.onForeground();
      }
      if (message.purpose === "hint") this.#parts.exchange.onHint(from);
      this.#parts.replicaServer.onPut(from, message);
    },
    "hint-offer": (message, from) => this.#parts.replicaServer.onOffer(from, message),
    "replica-put-reply": (message, from) => {
      const { request, outcome } = message;
      const merged = outcome === "stored" || outcome === "early" ? "stored" : "refused";
      this.#parts.puts.onReply(from, message);
      this.#parts.handoff.onReply(from, request, merged);
      this.#parts.exchange.onReply(from, request, merged);
      this.#parts.fence.judge?.onPutReply(from, message);
    },
    "replica-get": (message, from) => {
      this.#parts.onServed(message.key);
      this.#parts.admission.onForeground();
      this.#parts.replicaServer.onGet(from, message);
    },
    "replica-get-reply": (message, from) => {
      const key = message.set && this.#parts.gets.keyOf(message.request);
      if (key !== undefined) this.#parts.fence.onReplyToGet(key, message);
      this.#parts.gets.onReply(from, message);
    },
    "coordinate-get": (message, from) => this.#parts.requests.onCoordinate(from, message),
    "coordinate-put": (message, from) => this.#parts.requests.onCoordinate(from, message),
    "coordinate-reply": ({ request, result }, from) => this.#parts.forwarding.onReply(from, request, result),
    "still-working": (_, from) => this.#parts.progress.onStillWorking(from),
    "transfer-request": (message, from) => {
      if (this.#parts.replicaServer.isStranger(from)) this.#parts.sender.send(from, refusedPage(message), "background");
      else this.#parts.transferServer.onRequest(from, message);
    },
    "transfer-page": (message, from) => this.#parts.transfer.onPage(from, message),
    "archive-request": (message, from) => this.#parts.pageServer.onRequest(from, message),
    "archive-page": (message, from) => {
      this.#parts.partitionReader?.onPage(from, message);
      this.#parts.copies.pull.onPage(from, message);
    },
    "copy-compare": (message, from) => this.#parts.copies.onCompare(from, message),
    "copy-roots": (message, from) => {
      this.#parts.copies.onRoots(from, message);
      this.#parts.witness.review();
    },
    "copy-news": (message, from) => this.#parts.copies.onNews(from, message),
    farewell: (message, from) => this.#parts.witness.onFarewell(from, message),
    "follow-request": (message, from) => this.#parts.followServerFor(from).onMessage(from, message),
    "follow-renew": (message, from) => this.#parts.followServerFor(from).onMessage(from, message),
    "follow-page": (message, from) => this.#parts.follower.onMessage(from, message),
    "follow-renewed": (message, from) => this.#parts.follower.onMessage(from, message),
    "follow-news": (message, from) => this.#parts.follower.onMessage(from, message),
    "follow-version": (message, from) =>
      this.#parts.detector.isLight(from)
        ? this.#parts.followRelay.onWriting(from, message)
        : this.#parts.follower.onMessage(from, message),
    "follow-end": ({ id }, from) => this.#parts.followServer.onEnd(from, id),
    "access-message": (message, from) => this.access?.onMessage(from, message),
    "channel-message": (message) => this.#parts.channels.onMessage(message),
    "table-message": (message, from) => this.tables?.onMessage(from, message),
    "release-request": (message, from) => this.#parts.release.onRequest(from, message),
    "release-reply": (message, from) => this.#parts.release.onReleaseReply(from, message),
    "known-request": (message, from) => this.#parts.knownServer.onRequest(from, message),
    "known-reply": (message, from) => {
      this.#parts.activation.onReply(from, message);
      this.#parts.merge.onReply(from, message);
      this.#parts.departure.onReply(from, message);
    },
    "tree-request": (message, from) => this.#parts.treeServer.onTreeRequest(from, message),
    "tree-reply": (message, from) => {
      this.#parts.exchange.onTreeReply(from, message);
      this.#parts.transfer.onTreeReply(from, message);
    },
    "leaf-request": (message, from) => this.#parts.treeServer.onLeafRequest(from, message),
    "leaf-reply": (message, from) => this.#parts.exchange.onLeafReply(from, message),
    "fetch-request": (message, from) => this.#parts.treeServer.onFetchRequest(from, message),
    "fetch-reply": (message, from) => this.#parts.exchange.onFetchReply(from, message),
    "sizes-request": (message, from) => this.#parts.sizes.onRequest(from, message),
    "sizes-reply": (message, from) => this.#parts.sizes.onReply(from, message),
    "recent-request": (message, from) => this.#parts.recentWrites.onRequest(from, message),
    "recent-reply": (message, from) => this.#parts.recentWrites.onReply(from, message),
    "reap-watch-request": (message, from) => this.#parts.reapWatch.onWatchRequest(from, message),
    "reap-watch-reply": (message, from) => this.#parts.reaping?.onWatchReply(from, message),
    "reap-proof-request": (message, from) => this.#parts.reapWatch.onProofRequest(from, message),
    "reap-proof-reply": (message, from) => this.#parts.reaping?.onProofReply(from, message),
    "reap-drop": (message) => {
      this.#parts.reaping?.onDrop(message);
      this.#parts.reapWatch.onDrop(message);
    },
    "sync-request": (message, from) => this.#parts.fence.onSync(from, message),
    "sync-reply": (message, from) => this.#parts.fence.onSync(from, message),
    "statistics-request": ({ request }, from) => {
      const statistics = this.#parts.recorder.snapshot();
      this.#parts.sender.send(from, { kind: "statistics-reply", request, statistics }, "background");
    },
    "statistics-reply": (message, from) => this.#parts.collector?.onReply(from, message),
  };

  #note(note: Note): void {
    this.#parts.recorder.onNote(note);
    this.tables?.onNote(note);
    this.#effects.push({ kind: "note", note });
  }
}
