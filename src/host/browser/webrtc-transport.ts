/**
 * Links between tabs over WebRTC data channels, plus the link to the server's seed node over its WebSocket. Links are
 * negotiated through the signaling server, this browser's room, or other members. A link to a peer that a room lists
 * begins relayed, and moves to a data channel as soon as one works. This holds for this browser's own room too, because
 * WebRTC cannot connect two of its tabs where mDNS is blocked.
 *
 * Each peer has at most one attempt ({@link LinkAttempt}) and one established link ({@link PeerLink}). A newer link
 * replaces the older one, which is reported as `lost` followed by `connected`. If the server dies, only the seed's link
 * and relayed links are lost. Only peers that are in a room are dialled; {@link PeerSearch} looks for the rest.
 *
 * Limits: 64 links and attempts in total, plus those to servers. Peers can start at most 32 concurrent attempts.
 * Guests are counted separately, with 48 and 32, so that they never take the place of a member.
 */

import { unreachable } from "../../base/assert.ts";
import { isGuestId } from "../../core/dynamo/protocol/person.ts";
import { defaultConfig } from "../../core/dynamo/protocol/config.ts";
import type { Lane } from "../../core/dynamo/protocol/effect.ts";
import { OversizedError, TabringError } from "../../base/errors.ts";
import type { NodeId } from "../../core/dynamo/protocol/identifiers.ts";
import { CutNotices } from "../driver/cut-notices.ts";
import { type Credentials, GuestLinks } from "../driver/guest-links.ts";
import { TurnFlusher, type TurnScheduler } from "../driver/link-runner.ts";
import type { LinkInfo, Transport, TransportHandlers } from "../driver/ports.ts";
import {
  decodeRelayPayload,
  encodeRelayPayload,
  encodeRoute,
  NO_FRAME,
  type RelayPayload,
  type Route,
  type Session,
  wrapNodeMessage,
} from "../wire/link-payload.ts";
import { readLinkTraffic } from "../wire/link-traffic.ts";
import type { ServerNews } from "../wire/signaling-news.ts";
import { type Cut, Cuts } from "./cuttable-channel.ts";
import { IceConnections, type IceFactory, type IceOptions } from "./ice-servers.ts";
import { mayBeMember, mayLink, worthGreeting } from "./light-ids.ts";
import { type AttemptHost, LinkAttempt, type SignalPath } from "./link-attempt.ts";
import { LinkHistory } from "./link-history.ts";
import { MemberSearch, SEARCH_EVERY_MS } from "./member-search.ts";
import { MemberSignaling } from "./member-signaling.ts";
import { type LinkEnvironment, PeerLink } from "./peer-link.ts";
import { PeerSearch } from "./peer-search.ts";
import { connectWithSimplePeer } from "./late-connection.ts";
import type { RtcFactory } from "./rtc-connection.ts";
import { ServerRooms, type ServerRoomsOptions } from "./server-rooms.ts";
import { formatSignalPayload, parseRtcSignal, parseSignalPayload, type RtcSignal } from "./signal-payload.ts";
import type { Signaling } from "./signaling.ts";
import { onWaking } from "./waking.ts";

export const LINKS_MAX = 64;
/** The node would disconnect further guests, so their handshakes would be wasted. */
export const GUEST_LINKS_MAX = defaultConfig.lightPeersMax;
const ANSWERS_MAX = 32;
const GREETED_MAX = 3;
const GREET_MS = 5_000;
const SEEDS_MAX = 64;
/** The stream of all signals on a link, so that no candidate overtakes its offer. */
const SIGNALS = "signals";
/** The peer may not yet know that a link younger than this is up, so a `want` from it is treated as stale. */
const FRESH_LINK_MS = 2_000;

/** `seeds` may also consist of just `SAME_BROWSER`, if `signaling` is that room. */
export interface WebRtcTransportOptions extends ServerRoomsOptions, Credentials {
  /** If false, the transport opens only the links that the node requests. Defaults to true. */
  readonly greet?: boolean;
  /** Whether members are told of a simulated partition; see `cut-notices.ts`. */
  readonly announcesCuts?: boolean;
  readonly iceServers?: IceOptions["own"];

  // Tests replace these parts of the browser.
  readonly makeConnection?: IceFactory;
  readonly signaling?: Signaling;
  readonly scheduleTurn?: TurnScheduler;
}

export class WebRtcTransport implements Transport {
  readonly borrowsBytes = true;
  readonly #options: WebRtcTransportOptions;
  readonly #signaling: Signaling | undefined;
  readonly #ice: IceConnections;
  readonly #turns: { schedule: TurnScheduler; stop(): void };
  readonly #environment: LinkEnvironment;
  readonly #attemptHost: AttemptHost;
  readonly #byMembers: MemberSignaling;

  #handlers: TransportHandlers | undefined;
  #closed = false;
  readonly #links = new Map<NodeId, PeerLink>();
  readonly #attempts = new Map<NodeId, LinkAttempt>();
  #joined = false;
  readonly #present = new Set<NodeId>();
  /** The seed nodes of the connected servers. */
  #seeds: readonly NodeId[] = [];
  /** All seed nodes seen so far, at most 64. They have no WebRTC, and are reachable only through a server. */
  readonly #seedsMet = new Set<NodeId>();
  /** Peers that refused this node, or were refused by it, since it joined the room. They are not greeted again. */
  readonly #unwelcome = new Set<NodeId>();
  /** The servers that a client did not dial because it uses another. They are dialled once it needs them. */
  readonly #passedOver = new Set<NodeId>();
  /** For a guest: the grant with which the peers in `#unwelcome` were tried. */
  #triedGrant: string | undefined;
  readonly #search: PeerSearch;
  readonly #memberSearch: MemberSearch;
  readonly #history = new LinkHistory();
  #stopWaking: () => void = () => {};
  readonly #cuts = new Cuts();
  readonly #notices = new CutNotices(
    (peer, notice) => this.#relay(peer, notice),
    (peer, isCut) => this.#handlers?.cut?.(peer, isCut),
  );
  /** The node of the connected server, if that is behind a load balancer. */
  #balancedSeed: NodeId | undefined;
  #serverCut = false;
  #lastNumber = 0;
  #stopGreeting: () => void = () => {};
  serverReport: string | undefined;
  /** Totals since the transport was created. */
  readonly counters = { connectionsMade: 0, attempts: 0 };

  constructor(options: WebRtcTransportOptions) {
    this.#options = options;
    const { self, cluster, secret, random, clock } = options;
    this.#signaling = options.signaling ?? signalingOf(options);
    this.#ice = new IceConnections({
      own: options.iceServers,
      clock,
      make: options.makeConnection ?? connectWithSimplePeer,
      failed: (error) => this.#handlers?.refused(error, undefined),
    });
    this.#turns =
      options.scheduleTurn === undefined ? messageChannelTurns() : { schedule: options.scheduleTurn, stop: () => {} };
    this.#environment = {
      self,
      cluster,
      secret,
      random,
      clock,
      flusher: new TurnFlusher(this.#turns.schedule),
      guests: new GuestLinks(options),
      cuts: this.#cuts,
      up: (link) => this.#onUp(link),
      moved: ({ peer, kind }) => this.#handlers?.moved?.(peer, kind),
      message: (link, bytes) => this.#onMessage(link, bytes),
      progressed: (link, progress) => {
        if (this.#links.get(link.peer) === link) this.#handlers?.progressed?.(link.peer, progress);
      },
      ended: (link, reason, error) => this.#onEnded(link, reason, error),
    };
    this.#attemptHost = {
      clock,
      nextSession: () => this.#nextNumber(),
      serverKnows: (peer) => this.#joined && this.#present.has(peer),
      signal: (peer, session, signal, path) => this.#sendSignal(peer, session, signal, path),
      overRtc: (peer, session, dialing, signal) => this.#overRtc(peer, session, dialing, signal),
      overRelay: (peer, session, dialing) => this.#overRelay(peer, session, dialing),
      decline: (peer, session) => {
        if (this.#present.has(peer)) this.#relay(peer, { kind: "ask", session, frame: NO_FRAME });
      },
      attemptEnded: (attempt) => {
        if (options.guest !== undefined) this.#history.attemptFailed(attempt.peer, clock.now());
        if (this.#attempts.get(attempt.peer) === attempt) this.#attempts.delete(attempt.peer);
      },
    };
    this.#byMembers = new MemberSignaling({
      self,
      clock,
      random,
      neighbours: () =>
        [...this.#links.values()]
          .filter(({ kind, guest }) => kind !== "websocket" && guest === undefined)
          .map(({ peer }) => peer),
      isAdmitted: (guest) => this.#links.get(guest)?.isAdmitted === true,
      send: (neighbour, message) => this.#put(neighbour, message, "foreground", SIGNALS),
      arrived: ({ from, session, payload }, via) => this.#onSignal(from, session, payload, { kind: "members", via }),
    });
    this.#memberSearch = new MemberSearch(random, clock.now());
    this.#search = new PeerSearch({ clock, isJoined: () => this.#joined, signal: (peer) => this.#searchFor(peer) });
  }

  open(handlers: TransportHandlers): Promise<void> {
    this.#handlers = handlers;
    this.#stopWaking = onWaking(() => this.#signaling?.wake?.());
    this.#signaling?.start({
      joined: (members, seed, others = []) => this.#onJoined(members, seed === undefined ? [] : [seed, ...others]),
      present: (node) => this.#onNodePresent(node),
      absent: (node) => this.#onNodeAbsent(node),
      signal: (from, session, payload) => {
        if (/^\d{1,16}$/.test(session)) this.#onSignal(from, Number(session), payload, { kind: "server" });
      },
      offered: (iceServers) => this.#ice.offered(iceServers),
      undeliverable: (to) => this.#onUndeliverable(to),
      relay: (from, payload) => this.#onRelay(from, payload),
      drained: () => {
        for (const link of this.#relayedLinks()) link.drained();
      },
      refused: (error) => this.#handlers?.refused(error, undefined),
      down: () => this.#onDown(),
      advised: () => this.#handlers?.seedChanged?.(),
      chosen: () => this.#onChosen(),
    });
    return Promise.resolve();
  }

  connect(peer: NodeId, ifPresent = false): void {
    if (this.#handlers === undefined || peer === this.#options.self || this.#isCut(peer)) return;
    if (this.#links.has(peer) || this.#attempts.has(peer) || !mayLink(this.#options.self, peer)) return;
    if (this.#signaling?.choice?.allows(peer) === false) return void this.#passedOver.add(peer);
    if (!this.#isSeed(peer)) {
      if (this.#seedsMet.has(peer)) return;
      if (this.#isFull(peer) && !this.#makeRoomFor(peer)) return;
      if (countOf(this.#links, "others") > 0 && this.#history.turnsAway(peer, this.#options.clock.now())) return;
      if (!this.#present.has(peer)) return ifPresent || isGuestId(peer) ? undefined : this.#search.want(peer);
    }
    this.#attempt(peer).start();
  }

  disconnect(peer: NodeId): void {
    this.#search.take(peer);
    this.#dropAttempt(peer);
    // The node may give up on a frozen server before the link does, and a new socket can lead to another server.
    if (peer === this.#balancedSeed && this.#links.has(peer) && this.#cuts.current === "none")
      queueMicrotask(() => this.#meetServer(peer));
    this.#dropLink(peer, "disconnected");
  }

  setAdmitted(guest: NodeId, isAdmitted: boolean): void {
    const link = this.#links.get(guest);
    if (link?.guest !== undefined) link.isAdmitted = isAdmitted;
  }

  send(peer: NodeId, bytes: Uint8Array, lane: Lane, stream?: string): void {
    if (!this.#links.has(peer)) return;
    try {
      this.#put(peer, wrapNodeMessage(bytes), lane, stream);
    } catch (error) {
      if (!(error instanceof OversizedError)) throw error;
      queueMicrotask(() => this.#handlers?.refused(error, peer));
    }
  }

  /** Does everything before the first await, so that it works in `pagehide`. */
  close(): Promise<void> {
    if (this.#closed) return Promise.resolve();
    this.#closed = true;
    const handlers = this.#handlers;
    this.#handlers = undefined;
    this.#stopGreeting();
    this.#stopWaking();
    this.#search.stop();
    for (const peer of [...this.#attempts.keys()]) this.#dropAttempt(peer);
    const links = [...this.#links.values()];
    this.#links.clear();
    for (const link of links) link.destroy("closed");
    // Closes the channels whose close was deferred by a simulated partition.
    this.#cuts.set("none");
    this.#signaling?.close();
    this.#turns.stop();
    for (const { peer } of links) handlers?.lost(peer, "closed");
    return Promise.resolve();
  }

  linkOf(peer: NodeId): LinkInfo["kind"] | undefined {
    return this.#links.get(peer)?.kind;
  }

  get servers(): Transport["servers"] {
    return this.#signaling?.choice;
  }

  /** See `StoreStatus.seed`. */
  get seedState(): "connected" | "connecting" | "same-browser" | "none" {
    if (this.#signaling === undefined) return "none";
    if (this.#signaling.place === "same-browser") return "same-browser";
    return this.#joined && this.#cuts.current !== "all" ? "connected" : "connecting";
  }

  get relayedPeers(): number {
    return [...this.#links.values()].filter(({ kind }) => kind === "relayed").length;
  }

  get serverRefusal(): Error | undefined {
    return this.#signaling?.refusal;
  }

  get isDialing(): boolean {
    return this.#signaling?.isDialing === true && this.#cuts.current !== "all";
  }

  get permissionAdvice(): string | undefined {
    return this.#signaling?.permissionAdvice;
  }

  get visits(): Signaling["visits"] {
    return this.#signaling?.visits;
  }

  get mailbox(): Signaling["mailbox"] {
    return this.#signaling?.mailbox;
  }

  get rtcRefusal(): string | undefined {
    return this.#ice.refusal;
  }

  /** The server's own node in this cluster, if it has one and is connected. */
  get seedNode(): NodeId | undefined {
    return this.#seeds[0];
  }

  /** The nodes in the server's room, excluding this node, the seed and guests. */
  get present(): readonly NodeId[] {
    return [...this.#present].filter((node) => !isGuestId(node));
  }

  /**
   * Replaces the current simulated network partition; "all" includes the server. A link that dropped frames during a
   * partition ends no later than when the partition heals.
   */
  setCut(cut: Cut): void {
    const before = this.#cuts.current;
    this.#cuts.set(cut);
    const { self, announcesCuts } = this.#options;
    if (announcesCuts === true && mayBeMember(self))
      this.#notices.announce((peer) => peer !== self && mayBeMember(peer) && this.#isCut(peer));
    for (const peer of [...this.#attempts.keys()]) if (this.#isCut(peer)) this.#dropAttempt(peer);
    if (before === "all" && cut !== "all") this.#meetServer();
  }

  /**
   * Simulates a server outage: closes the socket and keeps it closed until `cut` is false. Data channels stay up, and
   * new ones are negotiated through members.
   */
  setServerCut(cut: boolean): void {
    if (cut === this.#serverCut) return;
    this.#serverCut = cut;
    if (cut) this.#signaling?.suspend();
    else this.#meetServer();
  }

  // The room at the server.

  #meetServer(serverOf?: NodeId): void {
    if (!this.#serverCut) this.#signaling?.restart(serverOf);
  }

  /** Whether `node` is a server's node and is reachable, either at its own server or as a visitor at another. */
  #isSeed(node: NodeId): boolean {
    return this.#seeds.includes(node) || (this.#seedsMet.has(node) && this.#present.has(node));
  }

  #noteSeed(seed: NodeId): void {
    if (this.#seedsMet.has(seed)) return;
    // Any existing attempt dialled the node as a tab, before it was known to be a seed.
    this.#dropAttempt(seed);
    if (this.#seedsMet.size < SEEDS_MAX) this.#seedsMet.add(seed);
  }

  #onChosen(): void {
    for (const peer of [...this.#attempts.keys(), ...this.#links.keys()])
      if (this.#signaling?.choice?.allows(peer) === false) this.disconnect(peer);
    const passedOver = [...this.#passedOver];
    this.#passedOver.clear();
    for (const peer of passedOver) if (this.#isSeed(peer)) this.connect(peer);
    this.#handlers?.seedChanged?.();
  }

  #onServerUpdate(link: PeerLink, news: ServerNews): void {
    const { servers, iceServers } = news;
    this.#signaling?.choice?.onNews(link.peer, news);
    for (const { node } of servers) this.#noteSeed(node);
    this.#signaling?.learn?.(link.peer, news);
    if (link.peer === this.seedNode) {
      this.serverReport = news.report;
      this.#balancedSeed = news.balanced === true ? link.peer : undefined;
    }
    this.#ice.handedOut(iceServers);
    this.#greet();
  }

  #onJoined(members: readonly NodeId[], seeds: readonly NodeId[]): void {
    this.#notices.onJoined([...members, ...seeds]);
    if (this.#cuts.current === "all") return;
    for (const seed of seeds) this.#noteSeed(seed);
    this.#joined = true;
    this.#seeds = seeds;
    this.#present.clear();
    this.#unwelcome.clear();
    for (const node of members) if (node !== this.#options.self) this.#present.add(node);
    for (const attempt of [...this.#attempts.values()]) attempt.onNewWay();
    for (const node of members) if (this.#search.take(node)) this.connect(node);
    this.#greet();
    this.#handlers?.seedChanged?.();
  }

  #onNodePresent(node: NodeId): void {
    this.#notices.onPresent(node);
    if (this.#cuts.current === "all" || node === this.#options.self) return;
    this.#present.add(node);
    if (this.#search.take(node)) this.connect(node);
    if (!this.#isCut(node) && !isGuestId(node)) this.#greet();
  }

  #onNodeAbsent(node: NodeId): void {
    this.#notices.onAbsent(node);
    if (this.#cuts.current === "all") return;
    this.#present.delete(node);
    // The node may have been an impostor, and the real owner of the id may come later.
    this.#unwelcome.delete(node);
    for (const link of this.#relayedLinks()) if (link.peer === node) link.channelLost("it left the server");
    if (this.#attempts.get(node)?.needsRoom !== true) return;
    this.#dropAttempt(node);
    if (!this.#isSeed(node)) this.connect(node);
  }

  #onUndeliverable(to: NodeId): void {
    if (!this.#isCut(to)) this.#onNodeAbsent(to);
  }

  #onDown(): void {
    this.#joined = false;
    this.#seeds = [];
    this.#present.clear();
    for (const link of this.#relayedLinks()) link.channelLost("the server is gone");
    this.#search.resume();
    this.#handlers?.seedChanged?.();
  }

  /**
   * Opens links that the node has not requested, so that a new node finds its cluster: to the seeds or, without seeds,
   * to up to three random nodes if there is no link except to guests. A guest also turns to other nodes if all seeds
   * refuse it. Repeats while the transport is open.
   */
  #greet(): void {
    this.#stopGreeting();
    if (this.#handlers === undefined || this.#options.greet === false) return;
    const { self, clock, guest } = this.#options;
    const grant = guest?.grant();
    if (grant !== this.#triedGrant) this.#unwelcome.clear();
    this.#triedGrant = grant;
    const welcome = (node: NodeId): boolean => !this.#unwelcome.has(node);
    const candidates = (): NodeId[] => worthGreeting(self, [...this.#present].filter(welcome));
    const isAlone = countOf(this.#links, "others") === 0;
    const searches = guest !== undefined && isAlone && !this.#seeds.some(welcome);
    this.#stopGreeting = clock.after(searches ? SEARCH_EVERY_MS : GREET_MS, () => this.#greet());
    if (searches) {
      for (const node of this.#memberSearch.next(candidates(), clock.now())) this.connect(node);
    } else if (this.#seeds.length > 0) {
      for (const seed of [...this.#seeds, ...this.#seedsMet]) if (welcome(seed)) this.connect(seed);
    } else if (isAlone && countOf(this.#attempts, "others") === 0) {
      const rest = candidates();
      for (const chance of this.#options.random(Math.min(GREETED_MAX, rest.length)))
        for (const node of rest.splice(chance % rest.length, 1)) this.connect(node);
    }
  }

  // Signals.

  /** Signals a peer that no room lists. The node with the lower id (the dialer) sends `knock`, the other `want`. */
  #searchFor(peer: NodeId): boolean {
    if (this.#handlers === undefined || this.#isCut(peer)) return true;
    const sequence = this.#nextNumber();
    const payload = formatSignalPayload({ sequence, signal: { type: this.#options.self < peer ? "knock" : "want" } });
    // A peer that the room does not list is almost always closed, so while in a room, search only one hop.
    return this.#byMembers.send(peer, 0, sequence, payload, undefined, this.#joined ? 1 : undefined);
  }

  #sendSignal(peer: NodeId, session: Session, signal: RtcSignal | { readonly type: "want" }, path: SignalPath): void {
    if (this.#handlers === undefined || this.#isCut(peer)) return;
    const sequence = this.#nextNumber();
    const payload = formatSignalPayload({ sequence, signal });
    if (path.kind === "server" && this.#signaling?.signal(peer, `${session}`, payload) === true) return;
    this.#byMembers.send(peer, session, sequence, payload, path.kind === "members" ? path.via : undefined);
  }

  #onSignal(from: NodeId, session: Session, text: string, path: SignalPath): void {
    if (this.#handlers === undefined || from === this.#options.self || this.#isCut(from)) return;
    const payload = parseSignalPayload(text);
    if (payload === undefined) return;
    const { signal } = payload;
    const link = this.#links.get(from);
    const isFresh = link !== undefined && this.#options.clock.now() - link.upAtMs < FRESH_LINK_MS;
    switch (signal.type) {
      case "knock":
        if (!isFresh && from < this.#options.self) this.#answering(from)?.onKnock(path);
        return;
      case "want":
        if (!isFresh && from > this.#options.self) this.#answering(from)?.onWant(path);
        return;
      case "offer":
      case "candidate":
        // Ignore late signals that belong to the current link or an earlier one.
        if (link !== undefined && session <= link.session) return;
        if (from < this.#options.self) this.#answering(from)?.onRtcSignal(session, signal, path);
        else this.#attempts.get(from)?.onRtcSignal(session, signal, path);
        return;
      case "answer":
        this.#attempts.get(from)?.onRtcSignal(session, signal, path);
        return;
      default:
        unreachable(signal);
    }
  }

  /** Returns the attempt for a peer that has signalled, creating one if the limits allow. */
  #answering(peer: NodeId): LinkAttempt | undefined {
    const attempt = this.#attempts.get(peer);
    if (attempt !== undefined) return attempt;
    if (!mayLink(this.#options.self, peer) || this.#isFull(peer)) return undefined;
    if (this.#signaling?.choice?.allows(peer) === false) return undefined;
    return countOf(this.#attempts, poolOf(peer)) < ANSWERS_MAX ? this.#attempt(peer) : undefined;
  }

  // Attempts.

  #attempt(peer: NodeId): LinkAttempt {
    this.counters.attempts++;
    const isSeed = this.#isSeed(peer);
    const attempt = new LinkAttempt(this.#attemptHost, peer, isSeed || this.#options.self < peer, isSeed);
    this.#attempts.set(peer, attempt);
    return attempt;
  }

  #overRtc(peer: NodeId, session: Session, dialing: boolean, signal: (data: RtcSignal) => void): PeerLink | undefined {
    const options = { peer, session, role: dialing ? "initiator" : "responder" } as const;
    return this.#tryRtc(peer, (connect) => PeerLink.overRtc(options, this.#environment, connect, signal));
  }

  /** Lets `make` create one WebRTC connection. Returns undefined if there can be none. */
  #tryRtc<Made>(peer: NodeId, make: (connect: RtcFactory) => Made): Made | undefined {
    if (this.#present.has(peer) && this.#history.stalls(peer)) return undefined;
    try {
      const meetsServer = this.#seeds.some((seed) => !this.#unwelcome.has(seed));
      const made = make((initiator, handlers) => this.#ice.connect(initiator, handlers, meetsServer));
      this.counters.connectionsMade++;
      return made;
    } catch {
      // WebRTC is unavailable or allows no more connections, which leaves the relay.
      return undefined;
    }
  }

  #overRelay(peer: NodeId, session: Session, dialing: boolean): PeerLink {
    const signaling = this.#signaling;
    return PeerLink.overRelay(
      { kind: this.#isSeed(peer) ? "websocket" : "relayed", peer, session, role: dialing ? "initiator" : "responder" },
      this.#environment,
      {
        put: (payload) => this.#relay(peer, payload),
        get bufferedBytes() {
          return signaling?.bufferedBytesTo?.(peer) ?? signaling?.bufferedBytes ?? 0;
        },
      },
    );
  }

  #dropAttempt(peer: NodeId): void {
    const attempt = this.#attempts.get(peer);
    this.#attempts.delete(peer);
    attempt?.link?.abandon();
    attempt?.stop();
  }

  // Relay envelopes.

  #relay(peer: NodeId, payload: RelayPayload): void {
    this.#signaling?.relay(peer, encodeRelayPayload(payload));
  }

  #onRelay(from: NodeId, bytes: Uint8Array): void {
    if (this.#handlers === undefined) return;
    let payload: RelayPayload;
    try {
      payload = decodeRelayPayload(bytes);
    } catch (error) {
      if (!(error instanceof TabringError)) throw error;
      this.#handlers.refused(error, from);
      return;
    }
    const { kind, session, frame } = payload;
    if (kind === "cut" || kind === "cut-over") return this.#notices.onNotice(from, kind === "cut");
    const attempt = this.#attempts.get(from);
    const link = [this.#links.get(from), attempt?.link, attempt?.offered].find(
      (each) => each?.session === session && each.kind !== "webrtc",
    );
    // During a simulated partition, the link's channel drops the frame.
    if (this.#isCut(from)) return link?.receive(frame);
    switch (kind) {
      case "open":
        if (from < this.#options.self && !this.#isSeed(from) && session > (this.#links.get(from)?.session ?? 0))
          this.#answering(from)?.onRelayOpened(session, frame);
        return;
      case "early-hello":
        attempt?.link?.receiveEarlyHello(frame);
        return;
      case "frame":
        if (link === undefined) this.#relay(from, { kind: "closed", session, frame: NO_FRAME });
        else if (link === attempt?.offered) attempt.onRelayAnswered(frame);
        else link.receive(frame);
        return;
      case "closed":
        link?.channelLost("closed by the other side");
        return;
      case "ask":
        if (this.#isSeed(from)) this.connect(from);
        else attempt?.onDeclined(session);
        return;
      default:
        unreachable(kind);
    }
  }

  #relayedLinks(): PeerLink[] {
    const links = [...this.#links.values(), ...[...this.#attempts.values()].flatMap((it) => [it.link, it.offered])];
    return links.filter((link) => link !== undefined).filter(({ kind }) => kind !== "webrtc");
  }

  // Links.

  #onUp(link: PeerLink): void {
    this.#notices.onLinked(link.peer);
    const attempt = this.#attempts.get(link.peer);
    if (attempt?.link !== link) return link.abandon();
    attempt.stop();
    this.#attempts.delete(link.peer);
    const older = this.#links.get(link.peer);
    if (older !== undefined) this.#loseLink(older, "replaced by a newer link");
    this.#links.set(link.peer, link);
    const { kind, guest } = link;
    if (kind === "relayed") this.#upgrade(link);
    if (guest !== undefined) return this.#handlers?.connected(link.peer, { kind, guest });
    this.#search.onLinked(link.peer);
    this.#handlers?.connected(link.peer, { kind });
    for (const other of [...this.#attempts.values()]) other.onNewWay();
  }

  #upgrade(link: PeerLink): void {
    const { peer } = link;
    link.upgrade({
      connect: (initiator, handlers) => this.#tryRtc(peer, (connect) => connect(initiator, handlers)),
      signal: (session, signal) => {
        const sequence = this.#nextNumber();
        const payload = formatSignalPayload({ sequence, signal });
        const route = { to: peer, from: this.#options.self, session, sequence, hops: 0, payload };
        this.#put(peer, encodeRoute(route), "foreground", SIGNALS);
      },
    });
  }

  #onRoute(link: PeerLink, route: Route): void {
    if (route.from === link.peer && route.to === this.#options.self) {
      const signal = parseRtcSignal(parseSignalPayload(route.payload)?.signal);
      if (signal !== undefined && link.upgradeSignal(route.session, signal)) return;
    }
    this.#byMembers.receive(route, link.peer);
  }

  #onMessage(link: PeerLink, bytes: Uint8Array): void {
    if (this.#links.get(link.peer) !== link) return;
    try {
      const traffic = readLinkTraffic(link.peer, bytes);
      if (traffic?.kind === "node") this.#handlers?.received(link.peer, traffic.bytes);
      else if (traffic?.kind === "route") this.#onRoute(link, traffic.route);
      else if (traffic !== undefined) this.#onServerUpdate(link, traffic.news);
    } catch (error) {
      if (!(error instanceof TabringError)) throw error;
      link.close(error.code);
      this.#onEnded(link, error.code, error);
    }
  }

  #onEnded(link: PeerLink, reason: string, error: TabringError | undefined): void {
    const { peer } = link;
    // Code that failed to load is not the peer's fault.
    const isRefusal = error !== undefined && error.code !== "not-ready";
    if (isRefusal && !isGuestId(peer)) this.#unwelcome.add(peer);
    if (isRefusal && link.kind === "websocket") this.#signaling?.choice?.widen();
    if (error !== undefined) this.#handlers?.refused(error, peer);
    const attempt = this.#attempts.get(peer);
    if (attempt?.link === link) attempt.onLinkEnded(error);
    else if (attempt?.offered === link) attempt.onOfferedEnded();
    if (isRefusal && this.#options.guest !== undefined) this.#greet();
    if (this.#links.get(peer) !== link) return;
    this.#forgetLink(peer);
    if (!this.#isCut(peer)) this.#history.ended(link, reason, this.#options.clock.now());
    // The socket claims to be open but carries nothing: replace it.
    const isServerSilent = link.kind === "websocket" && reason === "silent" && this.#cuts.current === "none";
    if (isServerSilent) this.#meetServer(peer);
    this.#handlers?.lost(peer, reason);
    // A socket that still carries other traffic is kept, so no new join will lead to a greeting.
    if (isServerSilent) this.#greet();
  }

  #put(peer: NodeId, message: Uint8Array, lane: Lane, stream: string | undefined): void {
    const link = this.#links.get(peer);
    if (link !== undefined && !link.send(message, lane, stream))
      this.#dropLink(peer, "the other side accepts no more data");
  }

  /**
   * Ends a link with a goodbye message. Reports the loss in a microtask, because the caller may be in the middle of a
   * step.
   */
  #dropLink(peer: NodeId, reason: string): void {
    const link = this.#links.get(peer);
    if (link === undefined) return;
    this.#forgetLink(peer);
    link.close(reason);
    queueMicrotask(() => this.#handlers?.lost(peer, reason));
  }

  /** Ends a link without a goodbye. */
  #loseLink(link: PeerLink, reason: string): void {
    this.#forgetLink(link.peer);
    link.abandon();
    this.#handlers?.lost(link.peer, reason);
  }

  #forgetLink(peer: NodeId): void {
    this.#links.delete(peer);
    this.#byMembers.forget(peer);
    this.#signaling?.choice?.onLinkLost(peer);
  }

  /** While a peer is cut off, it is not dialled, and no signals pass in either direction. */
  #isCut(peer: NodeId): boolean {
    return this.#cuts.includes(peer);
  }

  #isFull(peer: NodeId): boolean {
    const count = countOf(this.#links, poolOf(peer)) + countOf(this.#attempts, poolOf(peer));
    return count >= (isGuestId(peer) ? GUEST_LINKS_MAX : LINKS_MAX);
  }

  /** A guest gives up its oldest attempt for a new one, because an impostor can prolong an attempt indefinitely. */
  #makeRoomFor(peer: NodeId): boolean {
    const [oldest] = this.#attempts.keys();
    if (this.#options.guest === undefined || oldest === undefined || !this.#present.has(peer)) return false;
    this.#dropAttempt(oldest);
    return true;
  }

  /** Increases with every call, and also across reloads unless the wall clock is set back. */
  #nextNumber(): number {
    this.#lastNumber = Math.max(this.#lastNumber + 1, Math.floor(this.#options.clock.wall()) * 1_000);
    return this.#lastNumber;
  }
}

type Pool = "guests" | "others";

function poolOf(peer: NodeId): Pool {
  return isGuestId(peer) ? "guests" : "others";
}

function countOf(byPeer: ReadonlyMap<NodeId, unknown>, pool: Pool): number {
  return [...byPeer.keys()].filter((peer) => poolOf(peer) === pool).length;
}

function signalingOf(options: WebRtcTransportOptions): Signaling | undefined {
  if (options.seeds.length === 0) return undefined;
  return new ServerRooms(options);
}

/**
 * Schedules callbacks for the end of the current event loop turn, using a MessageChannel. Unlike timers, messages are
 * not throttled in a hidden tab.
 */
function messageChannelTurns(): { schedule: TurnScheduler; stop(): void } {
  const { port1, port2 } = new MessageChannel();
  const waiting: (() => void)[] = [];
  port1.onmessage = () => {
    for (const callback of waiting.splice(0)) callback();
  };
  return {
    schedule: (callback) => {
      waiting.push(callback);
      port2.postMessage(null);
    },
    stop: () => {
      port1.close();
      port2.close();
    },
  };
}
