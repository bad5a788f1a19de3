/**
 * The transport of the server's own node, the seed. Any tab in the cluster's room can open a link to the seed over its
 * WebSocket. Frames travel in relay envelopes addressed to and from the seed's id, and every link is sealed (encrypted
 * and authenticated). The protocol is the same as between two tabs that the server relays.
 *
 * Tabs initiate links, and `connect` asks a tab to do so. The server initiates a link only as a visitor in another
 * server's room. A link goes through the states opened (handshake in progress), up and gone. When a node opens a new
 * link, for example after a reload, the new link replaces the old one. Each node in the room has at most one opened
 * link and one link that is up.
 */

import { unreachable } from "../../src/base/assert.ts";
import { mayBeMember } from "../../src/host/browser/light-ids.ts";
import type { GuestPass } from "../../src/core/extensions/access/guest-protocol.ts";
import { isGuestId } from "../../src/core/dynamo/protocol/person.ts";
import type { Lane } from "../../src/core/dynamo/protocol/effect.ts";
import type { NodeId } from "../../src/core/dynamo/protocol/identifiers.ts";
import { CutNotices } from "../../src/host/driver/cut-notices.ts";
import { type GuestLinkLimits, GuestLinks } from "../../src/host/driver/guest-links.ts";
import { type FrameChannel, LinkRunner, TurnFlusher } from "../../src/host/driver/link-runner.ts";
import type { Clock, TransportHandlers } from "../../src/host/driver/ports.ts";
import type { StoreTransport } from "../../src/client/store/parts.ts";
import { Handshake, NONCE_BYTES, type Role } from "../../src/host/wire/handshake.ts";
import {
  decodeRelayPayload,
  encodeRelayPayload,
  NO_FRAME,
  RELAYED_FRAME_BYTES_MAX,
  type RelayPayload,
  type Session,
  wrapNodeMessage,
} from "../../src/host/wire/link-payload.ts";
import { readLinkTraffic } from "../../src/host/wire/link-traffic.ts";
import { type IceServer, SERVERS_MAX, type ServerNews, encodeServerNews } from "../../src/host/wire/signaling-news.ts";
import { OversizedError, TabringError } from "../../src/base/errors.ts";
import type { SeedRoom } from "./seed-room.ts";
import { useNativeCrypto } from "../../src/client/node/native-crypto.ts";

export interface SeedTransportOptions {
  readonly self: NodeId;
  readonly cluster: string;
  /** 32 bytes, from the invite link. */
  readonly secret: Uint8Array;
  /** From `attachSeed(cluster, self)`. */
  readonly room: SeedRoom;
  readonly clock: Clock;
  /** Returns `count` cryptographically random bytes. */
  readonly random: (count: number) => Uint8Array;
  /** The WebSocket address at which others reach this server. */
  readonly address?: string;
  /** Whether that address may be a load balancer's, even while no linked server shares it. */
  readonly isBalanced?: boolean;
  /** Whether guests get no link at present. They can also reach this node through the room of another server. */
  readonly refusesGuests?: () => boolean;
  /** Called with each update from a linked server. */
  readonly onNews?: (news: ServerNews) => void;
  /** Returns the report that only other servers get. */
  readonly peerReport?: () => string;
  /** Sees every message to and from the node. It must not keep the bytes. */
  readonly meter?: Record<"onReceived" | "onSent", (peer: NodeId, bytes: Uint8Array) => void> | undefined;
}

/** A lost link to a server is announced only if it stays lost this long, because clients then look elsewhere. */
const LOSS_MS = 1_000;
/** The delay before retrying a link to another server. */
const DIAL_AGAIN_MS = 5_000;
/** One core must keep up with this rate of joins, or the return of a crowd would time out the links that are up. */
const GUEST_LIMITS: GuestLinkLimits = { handshakesPerSecond: 128, heldBytesMax: 128 * 1_048_576 };

interface SeedLink {
  readonly role: Role;
  /** The last update sent to the peer, as JSON. Undefined for a guest that is not admitted. */
  lastUpdate?: string | undefined;
  /** Whether the peer is a light client with the secret, as the command line is. */
  readonly mayOperate: boolean;
  /** The peer's public address and its last update, if the peer is a server. */
  address?: string | undefined;
  news?: ServerNews;
  readonly session: Session;
  readonly runner: LinkRunner;
}

export class SeedTransport implements StoreTransport {
  readonly borrowsBytes = true;
  readonly #options: SeedTransportOptions;
  readonly #flusher = new TurnFlusher(queueMicrotask);
  readonly #guests: GuestLinks;
  readonly #up = new Map<NodeId, SeedLink>();
  /** The links of `#up` to nodes with the secret. Only these can be servers or get reports. */
  readonly #trusted = new Map<NodeId, SeedLink>();
  /** The last update that all guests were sent, as JSON. Empty if some may lack it. */
  #guestUpdate = "";
  readonly #opened = new Map<NodeId, SeedLink>();
  /** The early hellos that no link has used yet. At most one for each node in the room. */
  readonly #earlyHellos = new Map<NodeId, { readonly nonce: Uint8Array; readonly sentAt: number }>();
  readonly #notices = new CutNotices(
    (peer, notice) => this.#sendPayload(peer, notice),
    (peer, isCut) => this.#handlers?.cut?.(peer, isCut),
  );
  #handlers: TransportHandlers | undefined;
  #cut: Parameters<StoreTransport["setCut"]>[0] = "none";
  #iceServers: readonly IceServer[] = [];
  #redundancy = "";
  #lastSession = 0;
  #cancelLossUpdate: (() => void) | undefined;
  readonly #redials = new Map<NodeId, () => void>();

  constructor(options: SeedTransportOptions) {
    this.#options = options;
    useNativeCrypto();
    this.#guests = new GuestLinks(options, GUEST_LIMITS);
  }

  /** The state of the connection to the cluster's other servers. */
  get seedState(): StoreTransport["seedState"] {
    return this.#options.room.otherServers ?? "none";
  }

  get visits(): StoreTransport["visits"] {
    return this.#options.room.visits?.();
  }

  /** Sends this list of ICE servers to all linked nodes, and to nodes that link later. */
  handOut(iceServers: readonly IceServer[]): void {
    this.#iceServers = iceServers;
    this.#sendUpdates();
  }

  /** The last update of each linked server. */
  get serverNews(): ReadonlyMap<NodeId, ServerNews> {
    const all = new Map<NodeId, ServerNews>();
    this.#trusted.forEach(({ news }, node) => news && all.set(node, news));
    return all;
  }

  /** Sends the redundancy to the command line, and the current report to the servers, if they have changed. */
  publish(redundancy = this.#redundancy): void {
    this.#redundancy = redundancy;
    if (this.#cancelLossUpdate === undefined) this.#sendUpdates();
  }

  open(handlers: TransportHandlers): Promise<void> {
    this.#handlers = handlers;
    this.#options.room.listen({
      joined: (node) => this.#sendEarlyHello(node),
      absent: (node) => this.#onAbsent(node),
      relay: (from, payload) => this.#onRelay(from, payload),
      isAdmitted: (guest) => this.#up.get(guest)?.lastUpdate !== undefined,
      dial: (node) => this.#dial(node),
      drained: (node) => {
        this.#up.get(node)?.runner.drained();
        this.#opened.get(node)?.runner.drained();
      },
    });
    return Promise.resolve();
  }

  /** Simulates a network partition: drops and blocks the links to these nodes until a later call unblocks them. */
  setCut(cut: "all" | "none" | readonly NodeId[]): void {
    this.#cut = cut;
    for (const peer of [...this.#up.keys(), ...this.#opened.keys()]) if (this.#isCut(peer)) this.disconnect(peer);
  }

  /** Does nothing, because the server cannot be partitioned from itself. */
  setServerCut(): void {}

  #isCut(peer: NodeId): boolean {
    return this.#cut === "all" || (this.#cut !== "none" && this.#cut.includes(peer));
  }

  connect(peer: NodeId): void {
    if (this.#isCut(peer)) return;
    if (this.#handlers === undefined || this.#up.has(peer) || this.#opened.has(peer)) return;
    if (this.#isVisited(peer)) this.#dial(peer);
    else this.#sendPayload(peer, { kind: "ask", session: 0, frame: NO_FRAME });
  }

  #isVisited(peer: NodeId): boolean {
    return this.#options.room.isVisited?.(peer) === true;
  }

  #dial(peer: NodeId): void {
    const { self, clock } = this.#options;
    this.#redials.get(peer)?.();
    this.#redials.delete(peer);
    if (this.#handlers === undefined) return;
    // A node that does not know its cluster yet requests no links, so the transport retries on its own.
    if (this.#isVisited(peer))
      this.#redials.set(
        peer,
        clock.after(DIAL_AGAIN_MS, () => this.#dial(peer)),
      );
    // A tab initially treats a visiting server as another tab, and between two tabs the lower id dials.
    else if (peer < self) return;
    if (this.#isCut(peer) || this.#up.has(peer) || this.#opened.has(peer)) return;
    this.#lastSession = Math.max(this.#lastSession + 1, Math.floor(clock.wall()) * 1_000);
    this.#begin(peer, this.#lastSession, "initiator");
  }

  disconnect(peer: NodeId): void {
    this.#drop(this.#opened, peer);
    const link = this.#drop(this.#up, peer);
    // The node's failure detector may give up on a server before the link does.
    if (link?.news !== undefined && !this.#isCut(peer)) this.#options.room.onSilent?.(peer);
    // Report the loss asynchronously, because the caller may be in the middle of a step.
    if (link !== undefined) queueMicrotask(() => this.#handlers?.lost(peer, "disconnected"));
  }

  /** A revoked or expired grant still passes the handshake, so updates with TURN passwords wait for the gate. */
  setAdmitted(guest: NodeId, isAdmitted: boolean): void {
    const link = this.#up.get(guest);
    if (link === undefined || !isGuestId(guest)) return;
    link.lastUpdate = isAdmitted ? (link.lastUpdate ?? "") : undefined;
    if (isAdmitted) this.#options.room.proved?.(guest);
    if (link.lastUpdate === "") this.#sendUpdates(link);
  }

  send(peer: NodeId, bytes: Uint8Array, lane: Lane, stream?: string): void {
    const link = this.#up.get(peer);
    if (link === undefined) return;
    this.#options.meter?.onSent(peer, bytes);
    try {
      if (link.runner.send(wrapNodeMessage(bytes), lane, stream)) return;
      this.#drop(this.#up, peer);
      queueMicrotask(() => this.#handlers?.lost(peer, "the other side takes nothing more"));
    } catch (error) {
      if (!(error instanceof OversizedError)) throw error;
      queueMicrotask(() => this.#handlers?.refused(error, peer));
    }
  }

  close(): Promise<void> {
    const handlers = this.#handlers;
    this.#handlers = undefined;
    for (const cancel of this.#redials.values()) cancel();
    this.#cancelLossUpdate?.();
    const peers = [...this.#up.keys()];
    for (const links of [this.#opened, this.#up]) for (const { runner } of links.values()) runner.close("closed");
    this.#opened.clear();
    this.#up.clear();
    this.#trusted.clear();
    this.#options.room.detach();
    for (const peer of peers) handlers?.lost(peer, "closed");
    return Promise.resolve();
  }

  /** A hello does not depend on the peer's, so sending it sooner changes nothing in what the handshake proves. */
  #sendEarlyHello(peer: NodeId): void {
    if (this.#handlers === undefined || this.#isCut(peer) || this.#isVisited(peer)) return;
    // An `open` that relies on an earlier hello may be in flight.
    const nonce = this.#earlyHellos.get(peer)?.nonce ?? this.#options.random(NONCE_BYTES);
    this.#earlyHellos.set(peer, { nonce, sentAt: this.#options.clock.now() });
    const { hello } = new Handshake(this.#endOf(peer, "responder", nonce));
    this.#sendPayload(peer, { kind: "early-hello", session: 0, frame: hello });
  }

  #endOf(peer: NodeId, role: Role, nonce: Uint8Array) {
    const { self, cluster, secret } = this.#options;
    const frames = { binding: undefined, frameBytesMax: RELAYED_FRAME_BYTES_MAX };
    return { self, peer, cluster, secret, role, nonce, ...frames };
  }

  #onAbsent(node: NodeId): void {
    this.#notices.onAbsent(node);
    this.#earlyHellos.delete(node);
    this.#abandon(this.#opened, node);
    if (this.#abandon(this.#up, node)) this.#handlers?.lost(node, "left the server");
  }

  #onRelay(from: NodeId, bytes: Uint8Array): void {
    if (this.#handlers === undefined || this.#isCut(from)) return;
    let payload: RelayPayload;
    try {
      payload = decodeRelayPayload(bytes);
    } catch (error) {
      if (!(error instanceof TabringError)) throw error;
      this.#handlers.refused(error, from);
      return;
    }
    const { kind, session, frame } = payload;
    switch (kind) {
      case "open":
        // If two servers dial each other simultaneously, the attempt of the server with the lower id wins.
        if (this.#opened.get(from)?.role === "initiator" && this.#isVisited(from) && this.#options.self < from) return;
        this.#begin(from, session, "responder");
        this.#opened.get(from)?.runner.receive(frame);
        return;
      case "frame": {
        const link = this.#linkOf(from, session);
        if (link !== undefined) link.runner.receive(frame);
        else this.#sendPayload(from, { kind: "closed", session, frame: NO_FRAME });
        return;
      }
      case "closed":
        if (this.#opened.get(from)?.session === session) this.#abandon(this.#opened, from);
        if (this.#up.get(from)?.session === session && this.#abandon(this.#up, from))
          this.#handlers.lost(from, "closed by the other side");
        return;
      case "ask":
        this.#dial(from);
        return;
      case "cut":
      case "cut-over":
        this.#notices.onNotice(from, kind === "cut");
        return;
      case "early-hello":
        // A server that visits another sends its own hello at once, and waits for the ordinary one.
        return;
      default:
        unreachable(kind);
    }
  }

  #begin(peer: NodeId, session: Session, role: Role): void {
    this.#abandon(this.#opened, peer);
    if (isGuestId(peer) && this.#options.refusesGuests?.() === true)
      return this.#sendPayload(peer, { kind: "closed", session, frame: NO_FRAME });
    const { random, clock, room } = this.#options;
    // A nonce serves one handshake only, or a recorded proof could be replayed.
    const early = this.#earlyHellos.get(peer);
    this.#earlyHellos.delete(peer);
    let isFirst = role === "initiator";
    const channel: FrameChannel = {
      put: (frame) => {
        this.#sendPayload(peer, { kind: isFirst ? "open" : "frame", session, frame });
        isFirst = false;
      },
      get bufferedBytes() {
        return room.bufferedBytes(peer);
      },
      close: () => this.#sendPayload(peer, { kind: "closed", session, frame: NO_FRAME }),
    };
    const runner = new LinkRunner(
      {
        ...this.#endOf(peer, role, early?.nonce ?? random(NONCE_BYTES)),
        helloSentAt: early?.sentAt,
        guests: this.#guests,
      },
      channel,
      clock,
      this.#flusher,
      {
        up: (_, guest) => this.#onUp(peer, link, guest),
        message: (bytes) => this.#onMessage(peer, link, bytes),
        progressed: (progress) => {
          if (this.#up.get(peer) === link) this.#handlers?.progressed?.(peer, progress);
        },
        closed: (reason, error) => this.#onClosed(peer, link, reason, error),
      },
    );
    const link: SeedLink = { role, session, runner, mayOperate: !mayBeMember(peer) && !isGuestId(peer) };
    this.#opened.set(peer, link);
  }

  #onUp(peer: NodeId, link: SeedLink, guest: GuestPass | undefined): void {
    this.#opened.delete(peer);
    this.#notices.onLinked(peer);
    if (this.#abandon(this.#up, peer)) this.#handlers?.lost(peer, "replaced");
    this.#up.set(peer, link);
    if (guest !== undefined) return this.#handlers?.connected(peer, { kind: "websocket", guest });
    this.#trusted.set(peer, link);
    this.#options.room.proved?.(peer);
    link.lastUpdate = "";
    this.#sendUpdates(link);
    this.#handlers?.connected(peer, { kind: "websocket" });
  }

  #sendUpdates(only?: SeedLink): void {
    const { self, address: own } = this.#options;
    const servers = own === undefined ? [] : [{ node: self, address: own }];
    this.#trusted.forEach(({ address }, node) => address === undefined || servers.push({ node, address }));
    const isBalanced = this.#options.isBalanced === true || servers.slice(1).some(({ address }) => address === own);
    const common = { iceServers: this.#iceServers, servers: servers.slice(0, SERVERS_MAX) };
    const update = (report: string | undefined) => {
      const news = { ...common, balanced: isBalanced || undefined, report };
      return { news, text: JSON.stringify(news) };
    };
    // The empty report tells a server that is not yet known as one to wait for the peer addresses.
    const [forPages, forOperators] = [update(""), update(this.#redundancy)];
    const isNewToGuests = forPages.text !== this.#guestUpdate;
    // A guest that gets a change before the others must also hear if that change is undone.
    if (isNewToGuests) this.#guestUpdate = only === undefined ? forPages.text : "";
    for (const link of only === undefined ? (isNewToGuests ? this.#up : this.#trusted).values() : [only]) {
      const { news, text } = link.news
        ? update(this.#options.peerReport?.())
        : link.mayOperate
          ? forOperators
          : forPages;
      if ((link.lastUpdate ?? text) === text) continue;
      if (link.runner.send(encodeServerNews(news), "foreground", "signals")) link.lastUpdate = text;
      else this.#guestUpdate = "";
    }
  }

  #onUpdate(peer: NodeId, link: SeedLink, news: ServerNews): void {
    link.address = news.servers.find(({ node }) => node === peer)?.address;
    link.news = news;
    this.#options.onNews?.(news);
    this.#sendUpdates();
  }

  #onMessage(peer: NodeId, link: SeedLink, bytes: Uint8Array): void {
    try {
      const traffic = readLinkTraffic(peer, bytes);
      // While the server is up, tabs signal each other through it directly, so the seed does not forward signals.
      if (traffic?.kind === "node") {
        this.#options.meter?.onReceived(peer, traffic.bytes);
        this.#handlers?.received(peer, traffic.bytes);
      } else if (traffic?.kind === "news") this.#onUpdate(peer, link, traffic.news);
    } catch (error) {
      if (!(error instanceof TabringError)) throw error;
      this.#drop(this.#up, peer);
      this.#handlers?.refused(error, peer);
      this.#handlers?.lost(peer, error.code);
    }
  }

  #onClosed(peer: NodeId, link: SeedLink, reason: string, error: TabringError | undefined): void {
    if (this.#opened.get(peer) === link) this.#opened.delete(peer);
    if (error?.code === "protocol-version") this.#options.room.onOtherProtocol?.(peer);
    if (error !== undefined) this.#handlers?.refused(error, peer);
    if (this.#up.get(peer) !== link) return;
    this.#up.delete(peer);
    this.#onGone(peer, link);
    if (reason === "silent") this.#options.room.onSilent?.(peer);
    this.#handlers?.lost(peer, reason);
  }

  #onGone(peer: NodeId, link: SeedLink | undefined): void {
    if (this.#trusted.get(peer) === link) this.#trusted.delete(peer);
    if (link?.address === undefined || this.#handlers === undefined) return;
    this.#cancelLossUpdate ??= this.#options.clock.after(LOSS_MS, () => {
      this.#cancelLossUpdate = undefined;
      this.#sendUpdates();
    });
  }

  #linkOf(peer: NodeId, session: Session): SeedLink | undefined {
    return [this.#opened.get(peer), this.#up.get(peer)].find((link) => link?.session === session);
  }

  /** Closes the link and notifies the peer. */
  #drop(links: Map<NodeId, SeedLink>, peer: NodeId): SeedLink | undefined {
    const link = links.get(peer);
    links.delete(peer);
    this.#onGone(peer, link);
    link?.runner.close("disconnected");
    return link;
  }

  /** Closes the link without notifying the peer. */
  #abandon(links: Map<NodeId, SeedLink>, peer: NodeId): boolean {
    const link = links.get(peer);
    links.delete(peer);
    this.#onGone(peer, link);
    link?.runner.abandon();
    return link !== undefined;
  }

  #sendPayload(peer: NodeId, payload: RelayPayload): void {
    this.#options.room.send(peer, encodeRelayPayload(payload));
  }
}
