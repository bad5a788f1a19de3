/**
 * A light client sends each request directly to an owner of the key (client-driven coordination: paper, section 6.4).
 * It is not a member: it has no tokens, records or hints, does not appear in gossip, and writes nothing to disk. It
 * cannot create versions either, because that requires an unbroken memory of the key (`dynamo/replica/mint.ts`), so a
 * member coordinates each get and put. If the client picks the wrong member, that member forwards the request, and the
 * reply shows the client that its view is outdated.
 *
 * The host calls a light client like a member (`node.ts`), but gets no storage effects. The client has a new id each
 * time it is opened.
 *
 * Phases: `starting`; `waiting`, while it knows no member; `light`, once it knows the members, reachable or not.
 *
 * The client keeps links to at most `linksMax` members. Their order is derived from its id, so that many light clients
 * spread over the members. It closes links to other light clients and to nodes without a cluster. An export or a
 * rewind reads from every member, so the limit is READING_LINKS_MAX while one runs.
 */

import { AssertionError } from "../base/assert.ts";
import { crc32 } from "../base/crc32.ts";
import { utf8Encode } from "../base/bytes.ts";
import { dispatch, type Handlers } from "../base/dispatch.ts";
import { Prng } from "../base/prng.ts";
import type { ListClient } from "./extensions/access/list-client.ts";
import type { OwnStanding } from "./extensions/access/own-standing.ts";
import { isGuestId } from "./dynamo/protocol/person.ts";
import type { PartitionReader } from "./extensions/backup/partition-reader.ts";
import { StatisticsRecorder } from "./dynamo/statistics/statistics-recorder.ts";
import { ClientRequests } from "./dynamo/requests/client-requests.ts";
import { type Answer, NO_ACCESS, NO_TABLES } from "./protocol/answer.ts";
import type { Config } from "./dynamo/protocol/config.ts";
import type { NodePhase, Note } from "./dynamo/protocol/note.ts";
import type { Effect } from "./protocol/effect.ts";
import type { NodeEvent } from "./protocol/event.ts";
import { ChannelRouter } from "./extensions/channels/channel-router.ts";
import { Follower } from "./extensions/follow/follower.ts";
import { FailureDetector } from "./dynamo/membership/failure-detector.ts";
import { PeerProgress } from "./dynamo/load/peer-progress.ts";
import { PeerSender } from "./dynamo/membership/peer-sender.ts";
import { AbsentMembers, withRouted } from "./extensions/overlay/absent-members.ts";
import { Forwarding } from "./dynamo/requests/forwarding.ts";
import { Hedging } from "./dynamo/requests/hedging.ts";
import type { Epoch, Millis, NodeId, RequestId } from "./dynamo/protocol/identifiers.ts";
import { type View, isGone } from "./dynamo/membership/membership.ts";
import type { Message } from "./dynamo/protocol/message.ts";
import type { NodeOptions } from "./node-parts.ts";
import type { NodeView } from "./node-view.ts";
import type { StatisticsSnapshot } from "./dynamo/statistics/statistics.ts";
import type { NodeEnvironment } from "./protocol/environment.ts";
import type { StatisticsCollector } from "./dynamo/statistics/cluster-statistics.ts";
import { type TimerName, TimerTable, parseTimerName } from "./dynamo/protocol/timers.ts";
import type { SavedTables, Tables } from "./tables/tables.ts";
import { ViewRefresh } from "./dynamo/membership/view-refresh.ts";

const REQUESTS_FROM = 2 ** 32;
/** As many links as a transport allows. A light client has no routes, so it cannot read a larger ring in full. */
const READING_LINKS_MAX = 64;

function coordinatesNothing(): never {
  throw new AssertionError("a light client does not coordinate");
}

function noDisk(): never {
  throw new AssertionError("a light client has no disk");
}

const NOT_READY = { code: "not-ready" } as const;
const NOTHING_GATHERED: Answer = { kind: "gathered", what: { outcome: "failed", ...NOT_READY } };
const NO_WORK = { share: 1, perSecond: Infinity, why: "idle", waiting: [], granted: 0, grantedIdle: 0 } as const;

export class LightClient {
  readonly #id: NodeId;
  readonly #config: Config;
  readonly #random: Prng;
  readonly #timers = new TimerTable();
  readonly #detector: FailureDetector;
  readonly #sender: PeerSender;
  readonly #progress: PeerProgress;
  readonly #refresh: ViewRefresh;
  readonly #forwarding: Forwarding;
  readonly #hedging: Hedging;
  readonly #recorder: StatisticsRecorder;
  /** Undefined until the host calls `addCollector`. */
  #collector: StatisticsCollector | undefined;
  readonly #clients: ClientRequests;
  readonly #follower: Follower;
  readonly #channels: ChannelRouter;
  readonly #absent = new AbsentMembers();
  readonly #env: NodeEnvironment;
  /** Undefined until the host calls `addTables`. */
  tables: Tables | undefined;
  /** Undefined until the host calls `addAccess`. */
  access: OwnStanding | undefined;
  /** Undefined until the host calls `addReader`. */
  #reader: PartitionReader | undefined;
  /** Undefined until the host calls `addListClient`. */
  #lists: ListClient | undefined;
  #now: Millis = 0;
  #phase: NodePhase = "starting";
  #effects: Effect[] = [];
  #requests: RequestId;
  /** The members, in the order in which this client prefers links to them. */
  #wanted: readonly NodeId[] = [];

  /** Ignores `options.meta`, because a light client keeps no state between runs. */
  constructor(options: NodeOptions) {
    this.#id = options.id;
    this.#config = options.config;
    this.#random = new Prng(options.seed);
    this.#requests = this.#random.below(REQUESTS_FROM);
    const env = (this.#env = this.#environment());
    this.#recorder = new StatisticsRecorder(env);
    this.#detector = new FailureDetector(env, 1, {
      up: (peer) => this.#peerUp(peer),
      down: (peer) => this.#peerDown(peer),
      wanted: () => this.#wanted,
      renewed: () => undefined,
    });
    this.#sender = new PeerSender(env, this.#detector, { mayReceive: () => true, sent: () => undefined });
    this.#progress = new PeerProgress(env, this.#detector, () => this.#forwarding.onProgress());
    this.#refresh = new ViewRefresh(env, this.#detector, {
      candidates: () => this.#candidates(),
      changed: () => this.#onView(),
    });
    this.#follower = new Follower(env, {
      followed: (request, what) => this.#answer(request, { kind: "followed", what }),
      askSelf: undefined,
    });
    this.#channels = new ChannelRouter(env, this.#detector, "light");
    this.#hedging = new Hedging(options.config.hedges);
    this.#clients = new ClientRequests(
      env,
      this.#recorder,
      {
        isReady: () => this.#refresh.ring !== undefined,
        mayCoordinate: () => false,
        coordinate: coordinatesNothing,
        forward: (request, what, plan, timeoutMs) => {
          if (what.kind === "put") this.#follower.onPut(what.key, what.write);
          this.#forwarding.start(request, what, plan, timeoutMs);
        },
        drop: (request) => this.#forwarding.drop(request),
        answerPeer: coordinatesNothing,
        keepWaiting: coordinatesNothing,
        taken: () => undefined,
        served: () => undefined,
      },
      true,
    );
    this.#forwarding = new Forwarding(env, this.#hedging, this.#clients, { exhausted: coordinatesNothing }, true);
  }

  /** Table requests are rejected until this is called. A light client only forwards them, so it needs no wall clock. */
  addTables(TablesClass: typeof Tables, _saved?: SavedTables): void {
    const node = {
      isLight: true,
      incarnation: Infinity,
      wall: () => 0,
      isStarted: () => this.#phase !== "starting",
    };
    this.tables ??= new TablesClass(this.#env, node, new Map());
  }

  /** The host calls this before the first `client-gather`. Further calls have no effect. */
  addReader(Reader: typeof PartitionReader): void {
    this.#reader ??= new Reader(
      this.#env,
      { onRequest: noDisk },
      { gathered: (request, what) => this.#answer(request, { kind: "gathered", what }) },
    );
  }

  /** The host calls this before the first `change-access`. Further calls have no effect. */
  addListClient(Client: typeof ListClient): void {
    this.#lists ??= new Client(this.#env);
  }

  /** A guest's host calls this before the first link comes up. */
  addAccess(Standing: typeof OwnStanding): void {
    this.access ??= new Standing(this.#env, this.#detector);
  }

  /** Handles one event, and returns the effects in the order in which the host performs them. */
  step(event: NodeEvent): Effect[] {
    this.#beginStep(event.at);
    dispatch(this.#onEvent, event);
    this.tables?.onEvent(event);
    for (let name = this.#timers.expire(this.#now); name !== undefined; name = this.#timers.expire(this.#now))
      this.#onTimer(name);
    this.tables?.settle();
    const effects = this.#effects;
    this.#effects = [];
    for (const effect of effects) if (effect.kind === "answer") this.#detector.pace.onCallEnded(effect.request);
    return effects;
  }

  /** The time by which the host must call `step` again; undefined before `started`. */
  wakeAt(): Millis | undefined {
    return this.#timers.earliest();
  }

  /** This client's view of the members; undefined until it has contacted the cluster. */
  get view(): View | undefined {
    return this.#refresh.ring?.view;
  }

  /** When a slow link last moved this client's requests or their replies; -Infinity if none has. */
  get requestsMovedAt(): Millis {
    return this.#progress.requestsMovedAt;
  }

  /** The host calls this before the first `client-statistics`. Further calls have no effect. */
  addCollector(Collector: typeof StatisticsCollector): void {
    this.#collector ??= new Collector(this.#env, this.#recorder);
  }

  /** The statistics since this client was opened. Each call returns a new object. */
  get statistics(): StatisticsSnapshot {
    return this.#recorder.snapshot();
  }

  /** `indirect`: the servers that this client's own server reaches, which count as up. */
  inspect(indirect: readonly NodeId[] = []): NodeView {
    const { ring, metrics } = this.#refresh;
    const routed = [...indirect, ...this.#absent.others(this.#wanted, this.#detector.up().length > 0)];
    return {
      id: this.#id,
      phase: this.#phase,
      view: ring?.view,
      ringDigest: ring?.digest,
      peers: withRouted(this.#detector.peers(), routed).map((peer) => ({
        ...peer,
        slow: false,
      })),
      hints: [],
      hintsOwed: 0,
      transfers: [],
      owed: 0,
      unopened: 0,
      waitsFor: [],
      departure: undefined,
      requests: this.#clients.size,
      background: NO_WORK,
      patience: this.#detector.patience,
      reaping: { tombstones: 0, longClocks: 0, blockedBy: [] },
      loads: [],
      slowByMost: [],
      light: metrics,
      sizes: {
        peers: this.#detector.size,
        forwarded: this.#forwarding.size,
        surveys: this.#collector?.size ?? 0,
        followed: this.#follower.size,
        contained: this.#refresh.size,
        timers: this.#timers.size,
      },
    };
  }

  /** The client's complete state as plain data. Two results are equal if and only if the states are equal. */
  get memory(): unknown {
    return {
      now: this.#now,
      phase: this.#phase,
      requests: this.#requests,
      callers: this.#clients.memory,
      random: this.#random.memory,
      timers: this.#timers.memory,
      detector: this.#detector.memory,
      refresh: this.#refresh.memory,
      forwarding: this.#forwarding.memory,
      hedging: this.#hedging.memory,
      progress: this.#progress.memory,
      survey: this.#collector?.memory,
      follower: this.#follower.memory,
      channels: this.#channels.memory,
      reader: this.#reader?.memory,
      tables: this.tables?.memory,
      access: this.access?.memory,
      lists: this.#lists?.memory,
    };
  }

  #environment(): NodeEnvironment {
    const now = () => this.#now;
    const ring = () => this.#refresh.ring;
    const whileReading = { ...this.#config, linksMax: Math.max(this.#config.linksMax, READING_LINKS_MAX) };
    const config = () => (this.#reader?.size ? whileReading : this.#config);
    return {
      self: this.#id,
      get config() {
        return config();
      },
      random: this.#random,
      timers: this.#timers,
      get now() {
        return now();
      },
      get ring() {
        return ring();
      },
      reachable: (peer) => this.#detector.reachable(peer),
      watches: () => true,
      slow: () => false,
      overdueMs: () => this.#config.slowReplyMs,
      progressAt: (peer, ...lanes) => this.#progress.at(peer, lanes),
      keepWaiting: (requester) => this.#progress.keepWaiting(requester),
      rests: (peer, lastAt) => this.#detector.pace.rests(peer, lastAt),
      mayWork: () => true,
      mayStore: () => false,
      mayAnswer: () => false,
      listOf: (key) => this.#refresh.ring?.listOf(key),
      nextRequest: () => ++this.#requests,
      nextTicket: () => noDisk(),
      epochOf: (peer) => this.#sender.epochOf(peer),
      send: (to, message, lane, asked) => this.#sender.send(to, message, lane, asked),
      emit: (effect) => this.#effects.push(effect),
      askDisk: () => noDisk(),
      store: () => noDisk(),
      complete: () => noDisk(),
      note: (note) => this.#note(note),
    };
  }

  #beginStep(at: Millis): void {
    const due = this.#timers.earliest();
    this.#now = Math.max(this.#now, at);
    const gapMs = due === undefined ? 0 : this.#now - due;
    if (gapMs <= this.#config.clockJumpMs) return;
    this.#note({ what: "clock-jump", gapMs });
    this.#detector.onClockJump();
  }

  readonly #onEvent: Handlers<NodeEvent> = {
    started: () => {
      if (this.#phase !== "starting") return;
      this.#recorder.start();
      this.#refresh.start();
      this.#timers.set("detector", this.#now);
      this.#setPhase("waiting");
    },
    "client-get": ({ request, key, r, pr, timeoutMs, limitMs }) =>
      this.#clients.onClient(request, { kind: "get", key, r, pr }, undefined, timeoutMs, limitMs),
    "client-put": ({ request, key, write, prefer, timeoutMs, limitMs }) =>
      this.#clients.onClient(request, { kind: "put", key, write }, prefer, timeoutMs, limitMs),
    "set-bucket": ({ request }) => {
      const fault = "a light client keeps nothing and cannot vouch for it: set it at a member";
      this.#answer(request, { kind: "bucket-set", refusal: { code: "invalid", fault } });
    },
    "client-purge": ({ since }) => {
      const members = this.#detector.up();
      for (const peer of members) this.#sender.send(peer, { kind: "purge", since }, "foreground");
      this.#refresh.askNow();
    },
    "change-membership": ({ request }) => this.#answer(request, { kind: "report-change", refusal: NOT_READY }),
    "change-access": ({ request, change }) =>
      this.#lists ? this.#lists.onChange(request, change) : this.#answer(request, NO_ACCESS),
    "client-gather": ({ request, wanted }) =>
      this.#reader ? this.#reader.start(request, wanted) : this.#answer(request, NOTHING_GATHERED),
    "client-gather-more": ({ request }) =>
      this.#reader ? this.#reader.more(request) : this.#answer(request, NOTHING_GATHERED),
    "client-follow": (event) => this.#follower.start(event.request, event, event.cached),
    "client-follow-more": ({ request }) => this.#follower.more(request),
    "client-table": ({ request, ask }) => {
      // A long poll only listens for changes.
      if (ask.kind !== "changes" || ask.since === undefined) this.#detector.pace.onTableCall(request);
      if (this.tables === undefined) this.#answer(request, NO_TABLES);
    },
    "channel-post": ({ post }) => this.#channels.send(post),
    "client-sizes": ({ request }) => this.#answer(request, { kind: "report-sizes", sizes: [] }),
    "client-statistics": ({ request, timeoutMs = this.#config.requestTimeoutMs }) =>
      this.#collector!.start(request, timeoutMs),
    "client-abandoned": ({ request }) => {
      this.#detector.pace.onCallEnded(request);
      this.#clients.onAbandoned(request);
      this.#collector?.onAbandoned(request);
      this.#follower.onAbandoned(request);
      this.#reader?.onAbandoned(request);
    },
    "message-received": ({ from, epoch, message }) => this.#onMessage(from, epoch, message),
    "peer-connected": ({ peer }) => {
      // A light client has no gate, so it must never listen to a guest.
      if (isGuestId(peer)) this.#effects.push({ kind: "disconnect", peer });
      else if (peer !== this.#id) this.#detector.onConnected(peer);
    },
    "link-progress": ({ peer, progress }) => this.#progress.onLinkProgress(peer, progress),
    "peer-lost": ({ peer }) => this.#detector.onLost(peer),
    wake: () => undefined,
    "peers-merged": () => undefined,
    "peer-cut": () => undefined,
    "signaling-time": () => undefined,
    "client-copy": ({ request }) => this.#answer(request, { kind: "copied", isStored: false }),
    outdated: () => undefined,
    "check-links": () => this.#detector.pace.stir(),
    visibility: ({ hidden }) => (hidden ? undefined : this.#detector.pace.stir()),
    // A light client never bootstraps a cluster and has no disk.
    "found-cluster": () => undefined,
    closing: () => undefined,
    loaded: () => undefined,
    stored: () => undefined,
    "storage-failed": () => undefined,
    scanned: () => undefined,
    "keys-listed": () => undefined,
    "table-loaded": () => undefined,
    "leaves-loaded": () => undefined,
  };

  #answer(request: RequestId, what: Answer): void {
    this.#effects.push({ kind: "answer", request, what });
  }

  #onTimer(name: TimerName): void {
    const { kind, request } = parseTimerName(name);
    switch (kind) {
      case "detector":
        return this.#onDetectorTimer();
      case "view-turn":
        return this.#refresh.onTurnTimer();
      case "view-again":
        return this.#refresh.onAgainTimer();
      case "view-overdue":
        return this.#refresh.onOverdueTimer();
      case "forward-timeout":
        return this.#forwarding.onTimeout(request);
      case "forward-slow":
        return this.#forwarding.onSlow(request);
      case "queue":
        return this.#clients.onQueueTimer();
      case "queue-timeout":
        return this.#clients.onQueueTimeout(request);
      case "survey-timeout":
        return this.#collector?.onTimeout(request);
      case "follow":
        return this.#follower.onTimer();
      case "exchange":
        return this.#lists?.onTimer();
      case "gather":
        return this.#reader?.onTimer();
      default:
      // Only members set the other timers.
    }
  }

  #onDetectorTimer(): void {
    this.#detector.onTimer();
    if (!this.#detector.pace.isAtBeat) return;
    // The rest of the upkeep runs in the same step as the ping, so that all of it shares one frame.
    for (const name of ["view-turn", "follow"] as const) if (this.#timers.has(name)) this.#timers.set(name, this.#now);
  }

  // Peers

  #onMessage(from: NodeId, epoch: Epoch, message: Message): void {
    if (!this.#detector.passes(from, epoch, message)) return;
    switch (message.kind) {
      case "view-reply":
        this.#refresh.onReply(from, message);
        break;
      case "liveness":
        this.#absent.onNews(message);
        break;
      case "coordinate-reply":
        this.#forwarding.onReply(from, message.request, message.result);
        this.#refresh.onAnswered(from, message.ring);
        break;
      case "still-working":
        this.#progress.onStillWorking(from);
        break;
      case "archive-page":
        this.#reader?.onPage(from, message);
        this.#refresh.onAnswered(from, message.ring);
        break;
      case "statistics-reply":
        this.#collector?.onReply(from, message);
        break;
      case "follow-page":
      case "follow-renewed":
      case "follow-news":
        this.#follower.onMessage(from, message);
        break;
      case "channel-message":
        this.#channels.onMessage(message);
        break;
      case "table-message":
        this.tables?.onMessage(from, message);
        break;
      case "access-message":
        this.access?.onMessage(from, message);
        this.#lists?.onMessage(from, message);
        break;
      case "probe":
        this.#detector.onProbe(from, message);
        break;
      case "probe-reply":
        this.#detector.onProbeReply(message);
        break;
      case "light-hello":
        this.#detector.turnAway(from);
        break;
      case "gossip-digest":
        // A peer without a cluster can learn nothing from a light client. A peer with a cluster is a member that does
        // not yet know that this node is a light client.
        if (message.ring === undefined) this.#detector.turnAway(from);
        else this.#hello(from);
        break;
      case "gossip-versions":
      case "gossip-news":
        this.#hello(from);
        break;
      default:
        // All other messages are for members only.
        break;
    }
  }

  #hello(peer: NodeId): void {
    this.#sender.send(peer, { kind: "light-hello" }, "foreground");
  }

  #peerUp(peer: NodeId): void {
    this.#hello(peer);
    this.#refresh.onPeerUp(peer);
    this.#forwarding.onPeerUp(peer);
    this.#follower.onPeerUp(peer);
  }

  #peerDown(peer: NodeId): void {
    this.access?.onPeerDown(peer);
    this.#absent.onPeerDown(peer);
    this.#forwarding.onPeerDown(peer);
    this.#refresh.onPeerDown(peer);
    this.#collector?.onPeerDown(peer);
    this.#follower.onPeerDown(peer);
    this.#reader?.onPeerDown(peer);
  }

  #candidates(): NodeId[] {
    const members = this.#refresh.ring?.view.members ?? [];
    const reached = members.map(({ node }) => node).filter((node) => this.#detector.reachable(node));
    // A stale view may lack the only member that this client is linked to, and only that member can correct it.
    return reached.length > 0 ? reached : this.#detector.up();
  }

  #onView(): void {
    const members = this.#refresh.ring?.view.members ?? [];
    const rank = ({ node }: { readonly node: NodeId }): number => crc32(utf8Encode(`${this.#id} ${node}`));
    this.#wanted = members
      .filter((member) => !isGone(member))
      .sort((a, b) => rank(a) - rank(b))
      .map(({ node }) => node);
    this.#follower.onRing();
    this.#reader?.onRing();
    this.#note({ what: "view", members: members.length });
    this.#setPhase("light");
  }

  #setPhase(phase: NodePhase): void {
    if (phase === this.#phase) return;
    this.#phase = phase;
    this.#note({ what: "phase", phase });
  }

  #note(note: Note): void {
    this.#recorder.onNote(note);
    this.tables?.onNote(note);
    this.#effects.push({ kind: "note", note });
  }
}
