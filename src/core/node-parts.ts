/**
 * Creates the parts of a member and connects them. Each part receives the parts that it calls, and uses callbacks to
 * reach parts that are created after it. `node.ts` dispatches events, timers and messages to them.
 */

import { assert, unreachable } from "../base/assert.ts";
import type { Seed } from "../base/prng.ts";
import { isGuestId } from "./dynamo/protocol/person.ts";
import type { HistoryLedger } from "./dynamo/replica/history-ledger.ts";
import type { HistoryPruner } from "./extensions/backup/history-pruner.ts";
import { InterimCopies } from "./extensions/backup/interim-copies.ts";
import { PartitionReadServer } from "./extensions/backup/partition-read-server.ts";
import type { PartitionReader } from "./extensions/backup/partition-reader.ts";
import { ChannelRouter } from "./extensions/channels/channel-router.ts";
import { Copies } from "./extensions/copies/copies.ts";
import { CopyBudget } from "./extensions/copies/copy-budget.ts";
import { CopyPull, type PullEnded } from "./extensions/copies/copy-pull.ts";
import { Witness } from "./extensions/copies/witness.ts";
import { Announcements } from "./extensions/follow/announcements.ts";
import { FollowRelay } from "./extensions/follow/follow-relay.ts";
import { type FollowReplies, FollowServer } from "./extensions/follow/follow-server.ts";
import { Follower } from "./extensions/follow/follower.ts";
import { type NewPageReader, PageReader } from "./extensions/follow/page-reader.ts";
import type { EachGroup } from "./extensions/forgetting/disk-wipe.ts";
import { Fence } from "./extensions/forgetting/fence.ts";
import type { Generations } from "./extensions/forgetting/generations.ts";
import { floorOf } from "./dynamo/horizon/horizon.ts";
import { Judge } from "./extensions/forgetting/judge.ts";
import { Pass } from "./extensions/forgetting/pass.ts";
import { Standings } from "./extensions/forgetting/standings.ts";
import { Sweep } from "./extensions/forgetting/sweep.ts";
import { HintIndex } from "./dynamo/handoff/hint-index.ts";
import { HintedHandoff } from "./dynamo/handoff/hinted-handoff.ts";
import type * as KeeperParts from "./keeper-parts.ts";
import { Admission } from "./dynamo/load/admission.ts";
import { LoadGossip } from "./dynamo/load/load-gossip.ts";
import { PeerLimits } from "./dynamo/load/peer-limits.ts";
import { PeerProgress } from "./dynamo/load/peer-progress.ts";
import { SlowPeers } from "./dynamo/load/slow-peers.ts";
import type { ValueChecks } from "./extensions/access/value-checks.ts";
import type { MemberAccess } from "./member-access.ts";
import type { AutoRemoval } from "./dynamo/membership/auto-removal.ts";
import { ClusterMerge } from "./dynamo/membership/cluster-merge.ts";
import { Departure } from "./dynamo/membership/departure.ts";
import { Dormancy, dormantToSeek } from "./dynamo/membership/dormancy.ts";
import { FailureDetector } from "./dynamo/membership/failure-detector.ts";
import { Gossip } from "./dynamo/membership/gossip.ts";
import { LocalMembership } from "./dynamo/membership/local-membership.ts";
import { isKeeper } from "./dynamo/membership/membership.ts";
import { PeerSender } from "./dynamo/membership/peer-sender.ts";
import { Liveness } from "./extensions/overlay/liveness.ts";
import type * as OptInParts from "./opt-in-parts.ts";
import { Overlay } from "./extensions/overlay/overlay.ts";
import { Router } from "./extensions/overlay/router.ts";
import { SpareLinks } from "./extensions/overlay/spare-links.ts";
import type { Config } from "./dynamo/protocol/config.ts";
import type { NodeMeta, ScannedRecord } from "./dynamo/protocol/effect.ts";
import type { NodePhase } from "./dynamo/protocol/note.ts";
import type { BackgroundWork } from "./dynamo/protocol/environment.ts";
import type { NodeEnvironment } from "./protocol/environment.ts";
import type { Key, Millis, NodeId, Partition, RequestId } from "./dynamo/protocol/identifiers.ts";
import type { ArchivePage, Message } from "./dynamo/protocol/message.ts";
import { AntiEntropy } from "./dynamo/repair/anti-entropy.ts";
import type { LeafCorrected } from "./dynamo/repair/leaf-check.ts";
import { type Digest, type Leaf, MerkleForest, partitionOfLeaf } from "./dynamo/repair/merkle-forest.ts";
import { RecentWrites } from "./dynamo/repair/recent-writes.ts";
import { Scrub } from "./dynamo/repair/scrub.ts";
import { TreeExchangeServer } from "./dynamo/repair/tree-exchange-server.ts";
import { type ExchangeEnd, TreeExchange } from "./dynamo/repair/tree-exchange.ts";
import { ValueAudit } from "./dynamo/repair/value-audit.ts";
import { WriteLog } from "./dynamo/repair/write-log.ts";
import { ReplicaServer } from "./dynamo/replica/replica-server.ts";
import { Replica } from "./dynamo/replica/replica.ts";
import { ClientRequests } from "./dynamo/requests/client-requests.ts";
import { Eligibility } from "./dynamo/requests/eligibility.ts";
import type { ForwardedRequest } from "./dynamo/requests/forwarded-request.ts";
import { Forwarding, type ForwardingClients } from "./dynamo/requests/forwarding.ts";
import { GetCoordinator } from "./dynamo/requests/get-coordinator.ts";
import { Hedging } from "./dynamo/requests/hedging.ts";
import { PutCoordinator } from "./dynamo/requests/put-coordinator.ts";
import { ReadTargets } from "./dynamo/requests/read-targets.ts";
import { UpdateQueue } from "./dynamo/requests/update-queue.ts";
import { soleServerFor } from "./dynamo/requests/update-route.ts";
import { getQuorum, putQuorum, underPolicy } from "./dynamo/requests/request-quorum.ts";
import { failureBeforeMinting } from "./dynamo/requests/sole-attempts.ts";
import type { StatisticsCollector } from "./dynamo/statistics/cluster-statistics.ts";
import { StatisticsRecorder } from "./dynamo/statistics/statistics-recorder.ts";
import type { SavedTables } from "./tables/tables.ts";
import { ReapWatch } from "./extensions/tombstones/reap-watch.ts";
import type { Reaping } from "./extensions/tombstones/reaping.ts";
import { EmptyPartitions } from "./dynamo/transfer/empty-partitions.ts";
import { KnownServer } from "./dynamo/transfer/known-server.ts";
import { PartitionRelease } from "./dynamo/transfer/partition-release.ts";
import { PartitionSizes } from "./dynamo/transfer/partition-sizes.ts";
import { ReadActivation } from "./dynamo/transfer/read-activation.ts";
import { TransferServer } from "./dynamo/transfer/transfer-server.ts";
import { Transfer } from "./dynamo/transfer/transfer.ts";
import { fitted } from "./dynamo/replica/oversized.ts";

/** After this long without buffered writes, the node records on disk that its write buffer is empty. */
const BUFFER_ENDED_AFTER_MS = 10_000;
const FENCE_MECHANISMS = { Judge, Pass, Standings };

export interface NodeOptions {
  readonly id: NodeId;
  readonly config: Config;
  /** The metadata that the previous run stored; undefined at the first start. */
  readonly meta: NodeMeta | undefined;
  /** Seeds the random number generator. Each start needs a different seed. */
  readonly seed: Seed;
  /** Seed nodes from the configuration, as opposed to those learned by gossip. */
  readonly seeds: readonly NodeId[];
  /** True if the disk contains table rows. The node then does not depart before `addTables` has been called. */
  readonly hasTables?: boolean | undefined;
  /** Required if the configuration has `history` or `removeAfterMs`. A `DynamoNode` provides them itself. */
  readonly optIn?: typeof OptInParts | undefined;
  /** Required for a keeping server. A `DynamoNode` provides them itself. */
  readonly keeper?: typeof KeeperParts | undefined;
  /** The application's checks of what guests write. */
  readonly checks?: ValueChecks | undefined;
  /** The stored table rows. Only for a `DynamoNode`, which calls `addTables` itself. */
  readonly savedTables?: SavedTables | undefined;
  /** The stored access list. Only for a `DynamoNode`, which calls `addAccess` itself. */
  readonly savedAccess?: string | undefined;
  /** The stored usage of guests, by partition. Only for a `DynamoNode`. */
  readonly savedUsage?: ReadonlyMap<Partition, string> | undefined;
}

export function needsOptInParts({ history, removeAfterMs }: Config): boolean {
  return Object.keys(history).length > 0 || removeAfterMs < Infinity;
}

export interface NodeHost {
  phase(): NodePhase;
  /** The current wall-clock time. */
  wall(): Millis;
  ringChanged(): void;
  /** Delivers a page of records that this node requested from its own disk. */
  ownPage(page: ArchivePage): void;
  /** Whether the tables' Raft group still needs this node's disk. */
  isVoter(): boolean;
  readonly eachGroup: EachGroup;
}

export class NodeParts {
  readonly #env: NodeEnvironment;
  readonly #host: NodeHost;
  readonly #seeds: readonly NodeId[];
  readonly hints = new HintIndex();
  readonly forest = new MerkleForest();
  readonly history: HistoryLedger | undefined;
  readonly historyPruner: HistoryPruner | undefined;
  readonly hedging: Hedging;
  readonly readTargets: ReadTargets;
  readonly membership: LocalMembership;
  readonly replica: Replica;
  readonly replicaServer: ReplicaServer;
  readonly puts: PutCoordinator;
  readonly gets: GetCoordinator;
  readonly forwarding: Forwarding;
  readonly updates: UpdateQueue;
  readonly handoff: HintedHandoff;
  readonly gossip: Gossip;
  readonly detector: FailureDetector;
  readonly overlay: Overlay;
  readonly transfer: Transfer;
  readonly transferServer: TransferServer;
  readonly activation: ReadActivation;
  readonly knownServer: KnownServer;
  readonly merge: ClusterMerge;
  readonly release: PartitionRelease;
  readonly departure: Departure;
  readonly autoRemoval: AutoRemoval | undefined;
  readonly dormancy: Dormancy;
  readonly sizes: PartitionSizes;
  readonly load: LoadGossip;
  readonly exchange: TreeExchange;
  readonly treeServer: TreeExchangeServer;
  readonly antiEntropy: AntiEntropy;
  readonly writeLog: WriteLog;
  readonly recentWrites: RecentWrites;
  readonly scrub: Scrub;
  readonly audit: ValueAudit;
  readonly generations: Generations | undefined;
  readonly serverPair: KeeperParts.ServerPair | undefined;
  readonly sweep: Sweep;
  readonly fence: Fence;
  reaping: Reaping | undefined;
  readonly reapWatch: ReapWatch;
  readonly recorder: StatisticsRecorder;
  /** Undefined until the host calls `addCollector`. */
  collector: StatisticsCollector | undefined;
  partitionReader: PartitionReader | undefined;
  readonly interimCopies: InterimCopies;
  readonly copies: Copies;
  readonly witness: Witness;
  readonly pageServer: PartitionReadServer;
  readonly announcements: Announcements;
  readonly followServer: FollowServer;
  readonly follower: Follower;
  readonly followRelay: FollowRelay;
  readonly diskLists: KeeperParts.DiskLists | undefined;
  readonly channels: ChannelRouter;
  readonly limits: PeerLimits;
  readonly admission: Admission;
  readonly slowPeers: SlowPeers;
  readonly progress: PeerProgress;
  readonly requests: ClientRequests;
  readonly sender: PeerSender;
  readonly eligibility: Eligibility;
  access: MemberAccess | undefined;

  constructor(env: NodeEnvironment, options: NodeOptions, host: NodeHost) {
    this.#env = env;
    this.#host = host;
    this.#seeds = options.seeds;
    this.hedging = new Hedging(options.config.hedges);
    this.readTargets = new ReadTargets(env);
    this.recorder = new StatisticsRecorder(env);
    this.limits = new PeerLimits(env);
    this.admission = new Admission(env, { resume: (work) => this.#resume(work) });
    const { optIn } = options;
    assert(optIn !== undefined || !needsOptInParts(options.config), "the host must load the opt-in parts");
    this.history = optIn && new optIn.HistoryLedger(options.config);
    this.historyPruner = optIn && new optIn.HistoryPruner(env, this.history!);
    this.interimCopies = new InterimCopies(env, this.forest);
    this.pageServer = new PartitionReadServer(env, this.history, {
      answersFor: (partition) => this.eligibility.answersFor(partition),
      hasRecordsOutsideQuorum: (partition) => this.interimCopies.isOutsideQuorum(partition),
      mayHaveHints: () => host.phase() === "starting" || this.hints.size > 0,
      isLight: (peer) => this.detector.isLight(peer),
      reply: (to, page, epoch) => {
        if (to === env.self) host.ownPage(this.fence.outgoing(to, page)!);
        else this.sender.send(to, page, "background", epoch);
      },
    });
    const ages = options.meta?.ages ?? [];
    this.membership = new LocalMembership(env, options.meta, {
      changed: () => host.ringChanged(),
      merged: (strangers) => {
        this.merge.begin(strangers);
        this.fence.onMerged(strangers);
      },
      returned: () => this.merge.onReturned(),
      leftQuorum: (partitions) => this.release.onLeftQuorum(partitions),
      caughtUp: () => this.recentWrites.caughtUp,
      fence: () => this.fence.saved,
      copies: () => this.copies.budget.saved,
      ages: () => this.generations?.ages ?? ages,
      bucketSet: (request, refusal) => env.emit({ kind: "answer", request, what: { kind: "bucket-set", refusal } }),
      changeMade: (request, refusal) => env.emit({ kind: "answer", request, what: { kind: "report-change", refusal } }),
    });
    const { recentWritesMax, recentWriteBytesMax } = env.config;
    this.writeLog = new WriteLog(env.random.hex(8), recentWritesMax, recentWriteBytesMax);
    const touched = (key: Key) => this.reapWatch.touched(key);
    this.replica = new Replica(env, this.hints, this.forest, this.writeLog, touched, this.history, {
      begin: () => {
        env.timers.clear("buffer-ended");
        return this.membership.beginBuffering();
      },
      ended: () => env.timers.set("buffer-ended", env.now + BUFFER_ENDED_AFTER_MS),
      stored: (key, set, isHint, digest) => {
        this.diskLists?.onStored(key, set, isHint);
        this.followServer.onStored(key, set, !isHint, digest);
        this.updates.onStored(key, set);
      },
      failed: (key) => {
        this.diskLists?.onStoreFailed(key);
        this.followServer.onStoreFailed(key);
        this.witness.onStoreFailed();
      },
      floor: () => floorOf(this.membership.durableView),
      changed: (key, before, after, delta) => {
        this.access?.ledger.onRecord(key, before, after, delta);
        this.diskLists?.onStoring(before, after);
        this.copies.onChanged(key, before, after);
        this.witness.onChanged();
      },
      allowsCopies: () => this.copies.budget.allowsCopies,
      isHidden: () => this.membership.hidden,
      tagged: (key, place, record, stored) => this.fence.tagged(key, place, record, stored),
    });
    const followers: FollowReplies = {
      reply: (to, reply, epoch) => {
        if (to === env.self) this.follower.onMessage(to, this.fence.outgoing(to, reply)!);
        else this.sender.answer(to, reply, epoch);
      },
      tell: (to, news) => {
        if (to !== env.self) this.sender.send(to, news, "foreground");
        else if (!this.fence.isFenced) this.follower.onMessage(to, news);
      },
    };
    const answersFor = (partition: Partition) => this.eligibility.answersFor(partition);
    const newReader: NewPageReader = (ended) => new PageReader(env, this.replica, this.hints, ended);
    this.announcements = new Announcements(env, (to, version) => followers.tell(to, version));
    this.followServer = new FollowServer(env, this.writeLog, newReader, this.hints, {
      announce: (to, version, leases) => this.announcements.add(to, version, leases),
      answersFor,
      sharesCopies: (partition, follower) => this.copies.sharesCopies(partition, follower),
      isSending: (key, to, begunBy) => this.puts.isSending(key, to, begunBy),
      ...followers,
    });
    const holdsAll = () => env.ring?.view.claims.every((_, partition) => answersFor(partition)) === true;
    this.follower = new Follower(env, {
      followed: (request, what) => {
        if (!this.followRelay.onFollowed(request, what) && this.access?.users.onFollowed(request, what) !== true)
          env.emit({ kind: "answer", request, what: { kind: "followed", what } });
      },
      askSelf: (request) => this.followServer.onOwn(request),
      own: {
        withheldAt: () => (holdsAll() ? this.followServer.withheldAt : undefined),
        stored: (key) => {
          const digest = this.writeLog.digestOf(this.#partitionOf(key), key);
          const cached = this.replica.peek(key);
          return { digest, set: cached?.digest === digest ? cached?.set : undefined };
        },
      },
    });
    const keeper = isKeeper(options.config) ? options.keeper : undefined;
    const servesAll = () => host.phase() !== "starting" && holdsAll();
    this.diskLists = keeper && new keeper.DiskLists(env, this.replica, newReader, servesAll);
    this.followRelay = new FollowRelay(env, this.follower, followers, this.diskLists);
    this.replicaServer = new ReplicaServer(env, this.replica, this.membership, {
      answer: (to, message, asked) => this.sender.answer(to, message, asked),
    });
    this.requests = new ClientRequests(env, this.recorder, {
      isReady: (key) =>
        env.listOf(key) !== undefined && this.membership.self !== undefined && host.phase() !== "starting",
      mayCoordinate: (what) => this.eligibility.mayCoordinate(what),
      readsDirectly: ({ key, r, pr }) =>
        host.phase() === "member" &&
        this.readTargets.readsDirectly(env.listOf(key)!, getQuorum(env.ring!.view, key, r, pr)),
      preferred: (what) =>
        what.kind === "put" ? (this.fence.coordinatorFor(what.key) ?? soleServerFor(env, what.write)) : undefined,
      coordinate: (request, what, timeoutMs) => {
        if (!this.merge.delays(request, what, undefined, timeoutMs)) this.#coordinate(request, what, timeoutMs);
      },
      forward: (request, what, plan, timeoutMs) => {
        // A put that was first forwarded before the reaper began to watch its key may be forwarded again during the
        // watch.
        if (what.kind === "put") touched(what.key);
        if (!this.merge.delays(request, what, plan, timeoutMs)) this.forwarding.start(request, what, plan, timeoutMs);
      },
      drop: () => undefined,
      answerPeer: (to, message, asked) =>
        isGuestId(to) ? this.access?.requests.onReply(message) : this.sender.answer(to, message, asked),
      keepWaiting: (peer) => {
        if (isGuestId(peer)) this.access?.requests.onProgress(peer);
        env.keepWaiting(peer);
      },
      taken: () => this.admission.onForeground(),
      served: (tookMs) => this.admission.onTook("requests", tookMs),
    });
    const served = (key: Key) => this.onServed(key);
    this.puts = new PutCoordinator(env, this.hedging, this.replica, this.requests, served);
    this.gets = new GetCoordinator(
      env,
      this.hedging,
      this.readTargets,
      this.replica,
      this.replicaServer,
      this.requests,
      served,
    );
    this.updates = new UpdateQueue(env, this.replica, this.requests, {
      coordinate: (request, what, timeoutMs) => this.#startCoordinator(request, what, timeoutMs),
      forward: (request, what, plan, timeoutMs) => {
        touched(what.key);
        this.forwarding.start(request, what, plan, timeoutMs);
      },
    });
    const forwardingClients: ForwardingClients = {
      onAnswer: (request, result) => {
        this.updates.onAnswer(request, result);
        this.requests.onAnswer(request, result);
      },
      onDoubt: (request) => this.requests.onDoubt(request),
      onProgress: (request) => {
        const deadline = this.requests.onProgress(request);
        if (deadline !== undefined) this.updates.onProgress(request, deadline);
        return deadline;
      },
    };
    this.forwarding = new Forwarding(env, this.hedging, forwardingClients, {
      exhausted: (request, what, timeoutMs) => this.#coordinate(request, what, timeoutMs),
    });
    this.handoff = new HintedHandoff(env, this.hints, this.replica);
    const { incarnation } = this.membership;
    this.detector = new FailureDetector(env, incarnation, {
      up: (peer) => this.#peerUp(peer),
      down: (peer) => this.overlay.onLinkDown(peer, () => this.#peerDown(peer)),
      closed: (peer) => this.access?.sessions.onClosed(peer),
      renewed: () => this.reapWatch.onRenewed(),
      isStarting: () => host.phase() === "starting",
      wanted: () => [
        ...this.overlay.wanted(),
        ...(env.ring === undefined ? [] : dormantToSeek(env.ring.view, (node) => env.reachable(node))),
      ],
    });
    this.overlay = new Overlay(env, this.detector, new SpareLinks(env, this.detector), {
      routed: (peer) => this.#peerReached(peer, this.overlay.isCoOwner(peer)),
      down: (peer) => this.#peerDown(peer),
      makeRoutes: (actions) => {
        const liveness = new Liveness(env, incarnation, actions);
        return { liveness, router: new Router(env, liveness, actions) };
      },
    });
    this.channels = new ChannelRouter(
      env,
      this.detector,
      "member",
      (channel) => this.access?.sessions.audience.of(channel) ?? [],
    );
    this.sender = new PeerSender(
      env,
      this.detector,
      {
        mayReceive: (peer, message) => {
          if (isGuestId(peer)) return this.access?.gate.mayReceive(peer, message) === true;
          return message.kind === "gossip-news"
            ? !this.membership.isFounding
            : !bringsRecords(message) || this.detector.isLight(peer) || !this.replicaServer.isStranger(peer);
        },
        outgoing: (peer, message) => {
          const allowed = this.fence.outgoing(peer, message);
          return allowed && fitted(env, allowed);
        },
        sent: (peer, message) => {
          this.slowPeers.onSent(peer, message);
          this.overlay.onSent(peer, message);
        },
      },
      this.overlay,
    );
    this.gossip = new Gossip(env, this.membership, this.detector, { seeds: () => this.#reachableSeeds() });
    this.slowPeers = new SlowPeers(env, this.detector);
    this.progress = new PeerProgress(env, this.detector, (isOwnLink) => this.#onRequestsMoved(isOwnLink));
    this.load = new LoadGossip(env, this.detector, this.membership);
    this.sizes = new PartitionSizes(env, this.load);
    this.autoRemoval =
      optIn &&
      new optIn.AutoRemoval(env, this.membership, {
        isFullMember: () => host.phase() === "member",
        isSeed: (node) => options.seeds.includes(node),
      });
    this.dormancy = new Dormancy(env, {
      wall: () => host.wall(),
      isWhole: () => this.copies.isWhole,
      keepPeers: (isKept) => this.detector.keepOnly(isKept),
      blockers: () => new Set([...this.transfer.waitsFor.values(), ...this.activation.waitsFor.values()].flat()),
      declare: (verdicts) => this.membership.declareDormant(verdicts, Math.round(host.wall())),
    });
    const corrected: LeafCorrected = (leaf, digest) => this.#correct(leaf, digest);
    const isSending = (key: Key, peer: NodeId): boolean => this.puts.isSending(key, peer, Infinity);
    const scanned = (entries: readonly ScannedRecord[]) => void this.sweep.onScanned(entries);
    this.exchange = new TreeExchange(env, this.forest, this.replica, {
      scanned,
      corrected,
      isSending,
      ended: (end) => this.#onExchanged(end),
    });
    this.treeServer = new TreeExchangeServer(env, this.forest, this.replica, { corrected, isSending, scanned });
    const caughtUp = options.meta?.caughtUp ?? [];
    this.recentWrites = new RecentWrites(env, this.forest, this.writeLog, this.replica, this.exchange, caughtUp, {
      advanced: () => this.membership.onCaughtUp(),
      served: (peer) => this.antiEntropy.onServed(peer),
      ended: (peer, outcome) => this.antiEntropy.onCaughtUp(peer, outcome === "covered"),
    });
    this.antiEntropy = new AntiEntropy(env, this.recentWrites, this.exchange);
    this.audit = new ValueAudit(env, this.exchange);
    this.scrub = new Scrub(env, this.forest, this.replica, corrected, {
      onLeaves: (leaves) => this.audit.onScanned(leaves),
      onPage: (entries, inRound) => {
        this.reaping?.onSeen(entries);
        this.sweep.onScrubbed(entries, inRound);
      },
    });
    assert(keeper !== undefined || !isKeeper(options.config), "the host must load the parts of a keeping server");
    const marking =
      keeper &&
      new keeper.Marking(env, this.replica, {
        wall: () => host.wall(),
        generation: () => this.generations!.marking,
        marks: () => this.generations!.onMarking(),
      });
    this.sweep = new Sweep(env, this.replica, this.scrub, {
      mark: (records) => marking?.onScrubbed(records) ?? 0,
      swept: () => this.generations?.onSwept(),
    });
    this.generations =
      keeper &&
      new keeper.Generations(env, this.membership, ages, {
        wall: () => host.wall(),
        syncedOf: (node) => this.fence.syncedOf(node),
        sweepAll: () => this.sweep.all(),
        newWipe: () => new keeper.DiskWipe(env, host.eachGroup),
      });
    this.serverPair = keeper && new keeper.ServerPair(env, options.meta?.view, this.membership, this.hints);
    this.reapWatch = new ReapWatch(env, this.replica, this.detector, {
      isIdle: (key) => this.#isIdle(key),
      answer: (to, message, asked) => {
        if (to !== env.self) this.sender.answer(to, message, asked, "background");
        else if (message.kind === "reap-watch-reply") this.reaping?.onWatchReply(to, message);
        else this.reaping?.onProofReply(to, message);
      },
    });
    this.transferServer = new TransferServer(env);
    this.transfer = new Transfer(
      env,
      this.forest,
      this.replica,
      this.exchange,
      this.membership,
      new EmptyPartitions(env),
    );
    this.activation = new ReadActivation(env, this.forest, this.exchange, this.membership);
    this.merge = new ClusterMerge(env, this.forest, this.exchange, {
      resume: (request, what, plan, timeoutMs) => {
        if (plan === undefined) this.#coordinate(request, what, timeoutMs);
        else this.forwarding.start(request, what, plan, timeoutMs);
      },
      expired: (request) =>
        this.requests.onAnswer(request, { outcome: "failed", failure: { code: "not-ready" }, report: undefined }),
      changed: () => host.ringChanged(),
    });
    this.knownServer = new KnownServer(env, this.membership, this.merge, this.gossip);
    const budget = new CopyBudget(env, this.forest, options.meta?.copies, incarnation, {
      save: () => this.membership.save(),
      wake: () => this.copies.wake(),
    });
    const newPull = (ended: PullEnded) => new CopyPull(env, this.forest, this.replica, ended);
    this.copies = new Copies(env, this.forest, this.replica, budget, newPull, {
      isStarted: () => host.phase() !== "starting",
      isSettled: () => host.phase() === "member",
      requests: () => this.requests.size,
      released: () => this.release.onStarted(),
      stray: (partition) => this.release.onStray(partition),
      kept: (request, isStored) => env.emit({ kind: "answer", request, what: { kind: "copied", isStored } }),
    });
    this.witness = new Witness(env, this);
    this.release = new PartitionRelease(env, this.replica, this.exchange, this.membership, this.merge, {
      keepsCopies: () => budget.keepsCopies,
      handedOver: (partition) => this.interimCopies.onHandedOver(partition),
    });
    this.departure = new Departure(env, this.membership, this.release, this.hints, {
      isVoter: () => host.isVoter(),
      left: () => this.membership.left(Math.max(1, Math.round(host.wall()))),
      departed: (standing, by) => env.emit({ kind: "departed", standing, by }),
    });
    this.fence = new Fence(env, options.meta, this, FENCE_MECHANISMS, {
      wall: () => host.wall(),
      isLight: (peer) => isGuestId(peer) || this.detector.isLight(peer),
      hasLinks: () => this.detector.hasLinks,
      changed: () => {
        // The node has missed writes, and may have some that the others lack.
        if (!this.fence.isFenced) this.merge.onReturned();
        host.ringChanged();
      },
      advanced: () => this.generations?.onRing(),
      isPurging: () => this.generations?.isPurging === true,
      watch: () => this.#watchWork(),
      hintedKeys: () => this.hints.keys(),
      isHinted: (key) => this.hints.targetsOf(key).size > 0 || this.handoff.concerns(key),
    });
    this.eligibility = new Eligibility(env, this.membership, this.release, this.merge, this.fence);
  }

  addReader(Reader: typeof PartitionReader): void {
    this.partitionReader ??= new Reader(this.#env, this.pageServer, {
      gathered: (request, what) => this.#env.emit({ kind: "answer", request, what: { kind: "gathered", what } }),
    });
  }

  addReaper(Reaper: typeof Reaping): void {
    const env = this.#env;
    this.reaping ??= new Reaper(env, {
      ask: (to, message) => {
        if (to !== env.self) this.sender.send(to, message, "background");
        else if (message.kind === "reap-watch-request") this.reapWatch.onWatchRequest(to, message);
        else if (message.kind === "reap-proof-request") this.reapWatch.onProofRequest(to, message);
        else this.reapWatch.onDrop(message);
      },
    });
  }

  /** Coordinates a get or a put at this node, as an owner or as a fallback. */
  #coordinate(request: RequestId, what: ForwardedRequest, timeoutMs: Millis): void {
    if (what.kind === "get" || !this.updates.takes(request, what, timeoutMs))
      this.#startCoordinator(request, what, timeoutMs);
  }

  #startCoordinator(request: RequestId, what: ForwardedRequest, timeoutMs: Millis): void {
    const list = this.#env.listOf(what.key);
    const view = this.membership.ring?.view;
    if (list === undefined || view === undefined || this.#host.phase() === "gone" || this.fence.isFenced) {
      const failure = failureBeforeMinting("not-ready", what.kind === "put" ? what.write : undefined);
      this.requests.onAnswer(request, { outcome: "failed", failure, report: undefined });
      return;
    }
    if (what.kind === "get") this.reapWatch.touched(what.key);
    this.recorder.count("coordinated");
    const { key } = what;
    let standsIn = !list.counted.includes(this.#env.self) && !list.owners.includes(this.#env.self);
    if (what.kind === "get") {
      const read = this.gets.start(request, key, getQuorum(view, key, what.r, what.pr), list, timeoutMs);
      standsIn &&= read === "full";
    } else {
      const write = underPolicy(view, key, what.write);
      this.fence.onCoordinatedPut(key, write);
      this.puts.start(request, key, write, list, putQuorum(view, key, write), timeoutMs);
    }
    if (standsIn) this.recorder.count("stood-in");
  }

  /** Resumes background work that admission control had paused. */
  #resume(work: BackgroundWork): void {
    const parts: Readonly<Record<BackgroundWork, { onSlice(): void }>> = {
      hints: this.handoff,
      transfer: this.transfer,
      exchange: this.exchange,
      "hand-over": this.release,
      scrub: this.scrub,
      pages: this.transferServer,
      listings: this.treeServer,
      copies: this.copies.pull,
    };
    parts[work].onSlice();
  }

  /** True if the key has no hint here, and no request or background work here can still deliver a record of it. */
  #isIdle(key: Key): boolean {
    return (
      this.replica.isIdle(key) &&
      !this.puts.concerns(key) &&
      !this.gets.concerns(key) &&
      !this.forwarding.concerns(key) &&
      !this.updates.concerns(key) &&
      this.access?.requests.concerns(key) !== true &&
      this.partitionReader?.concerns(this.#partitionOf(key)) !== true &&
      !this.handoff.concerns(key) &&
      !this.treeServer.concerns(key) &&
      !this.transferServer.concerns(this.#partitionOf(key))
    );
  }

  /** Returns a function that tells whether the work that may now hold records in memory has ended. */
  #watchWork(): () => boolean {
    const idle = [this.treeServer, this.transferServer].map((server) => () => server.size === 0);
    let waiting = [this.puts.watch(), this.gets.watch(), ...idle];
    return () => (waiting = waiting.filter((hasEnded) => !hasEnded())).length === 0;
  }

  /** A slow link has moved requests or replies. `env.progressAt` tells each part which of its peers are concerned. */
  #onRequestsMoved(isOwnLink: boolean): void {
    // A replica waits for no other node, so its `still-working` concerns another request. If that counted here, two
    // coordinators could keep each other waiting.
    if (isOwnLink) {
      this.puts.onProgress();
      this.gets.onProgress();
    }
    this.forwarding.onProgress();
  }

  #peerUp(peer: NodeId): void {
    this.fence.onPeerUp(peer);
    if (this.detector.isLight(peer)) return this.access?.sessions.sendStanding(peer);
    this.access?.lists.onPeerUp(peer);
    this.gossip.onPeerUp(peer);
    this.overlay.onLinkUp(peer);
    this.#peerReached(peer);
  }

  /** Called when a peer becomes reachable, over a direct link or through other members. */
  #peerReached(peer: NodeId, mayShareData = true): void {
    this.fence.onPeerUp(peer);
    this.merge.onPeerUp();
    this.autoRemoval?.onPeerUp(peer);
    this.dormancy.onPeerUp(peer);
    this.handoff.onPeerUp(peer);
    this.witness.onPeerUp(peer);
    // A node that starts in a large ring reaches all members at once, and these two calls are expensive per peer.
    if (mayShareData) {
      this.transfer.onPeerUp(peer);
      this.antiEntropy.onPeerUp(peer);
    }
    this.follower.onPeerUp(peer);
  }

  /**
   * Called when messages to or from the peer may have been lost. If only a spare link was closed, the peer is still
   * reachable through other members, so a mechanism that has no retry of its own must resend its request.
   */
  #peerDown(peer: NodeId): void {
    // A guest holds no data and is asked for nothing, so no request or background work depends on it.
    if (isGuestId(peer)) return this.fence.onPeerDown(peer);
    this.access?.lists.onPeerDown(peer);
    this.gossip.onPeerDown(peer);
    this.fence.onPeerDown(peer);
    this.dormancy.onPeerDown(peer);
    this.witness.onPeerDown(peer);
    this.copies.onPeerDown(peer);
    this.puts.onPeerDown(peer);
    this.gets.onPeerDown(peer);
    this.forwarding.onPeerDown(peer);
    this.handoff.onPeerDown(peer);
    this.transfer.onPeerDown(peer);
    this.activation.onPeerDown(peer);
    this.knownServer.onPeerDown(peer);
    this.merge.onPeerDown(peer);
    this.reaping?.onPeerDown(peer);
    this.reapWatch.onPeerDown(peer);
    this.antiEntropy.onPeerDown(peer);
    this.recentWrites.onPeerDown(peer);
    this.exchange.onPeerDown(peer);
    this.collector?.onPeerDown(peer);
    this.sizes.onPeerDown(peer);
    this.slowPeers.onPeerDown(peer);
    this.load.onPeerDown(peer);
    this.serverPair?.review();
    this.partitionReader?.onPeerDown(peer);
    this.follower.onPeerDown(peer);
  }

  #onExchanged({ peer, purpose, partitions, outcome, differing }: ExchangeEnd): void {
    const settled = outcome === "settled";
    switch (purpose.kind) {
      case "anti-entropy":
        this.recentWrites.onCompared(peer, partitions, settled);
        this.antiEntropy.onEnded(peer);
        break;
      case "recent-writes":
        return this.recentWrites.onExchanged(peer, settled);
      case "values":
        return this.audit.onExchanged(peer, settled);
      case "transfer":
        for (const partition of partitions) this.transfer.onExchanged(peer, partition, settled, differing);
        break;
      case "opening":
        return this.activation.onExchanged(peer, purpose.serial, settled);
      case "merge":
        return this.merge.onExchanged(peer, purpose.serial, settled);
      case "pass":
        return this.fence.pass?.onExchanged(peer, purpose.serial, settled);
      case "hand-over":
        return this.release.onExchanged(peer, partitions, purpose.round, settled);
      default:
        unreachable(purpose);
    }
  }

  #correct(leaf: Leaf, digest: Digest): void {
    this.scrub.correct(leaf, digest);
    this.recentWrites.forget(partitionOfLeaf(leaf));
    this.replica.reread(leaf);
    if (this.copies.isWhole) this.copies.wake();
  }

  #reachableSeeds(): NodeId[] {
    const tokenless = (this.membership.ring?.view.members ?? [])
      .filter((member) => member.capacity === 0)
      .map((member) => member.node);
    return [...new Set([...this.#seeds, ...tokenless])].filter(
      (node) => node !== this.#env.self && this.detector.reachable(node),
    );
  }

  /** Whether a linked peer has not shown yet if it is a light client. Only nodes can send without a link. */
  isUnidentified(peer: NodeId): boolean {
    return !this.gossip.isNode(peer) && !this.detector.isLight(peer) && this.detector.isLinked(peer);
  }

  followServerFor(peer: NodeId): FollowServer | FollowRelay {
    return this.detector.isLight(peer) ? this.followRelay : this.followServer;
  }

  /** Counts a request that this node serves from its replica. */
  onServed(key: Key): void {
    this.recorder.onServed();
    this.load.onServed(this.#partitionOf(key));
  }

  #partitionOf(key: Key): Partition {
    return this.#env.ring?.partitionOf(key) ?? 0;
  }
}

/** Whether the message carries records. */
function bringsRecords(message: Message): boolean {
  switch (message.kind) {
    case "replica-put":
    case "follow-news":
      return true;
    case "replica-get-reply":
      return message.set !== undefined;
    case "transfer-page":
    case "fetch-reply":
    case "follow-page":
      return message.records.length > 0;
    default:
      return false;
  }
}
