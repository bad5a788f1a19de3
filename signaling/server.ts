/**
 * The signaling server. It accepts a WebSocket from each tab, introduces the tabs of a cluster to each other, and
 * relays between those that cannot link directly. It stores nothing on disk, and neither reads nor logs what nodes
 * send to each other. README.md gives an overview.
 *
 * A socket goes through the states open (it has 5 s to join), waiting (up to 2 s, if its id is in use), joined and
 * closed.
 *
 * A socket that exceeds its rate limit is paused, so that TCP slows the sender down and no message is lost. If the
 * pause would be too long, the socket is closed. A socket is also closed if its send buffer exceeds 4 MiB, if it
 * sends nothing for a minute although it is pinged, or after three invalid messages. `limits.ts` has all limits.
 */

import type { IncomingMessage, Server } from "node:http";
import type { Duplex } from "node:stream";
import { type WebSocket, WebSocketServer } from "ws";
import { assert, unreachable } from "../src/base/assert.ts";
import { TokenBucket } from "../src/base/token-bucket.ts";
import { ProtocolVersionError, TabringError } from "../src/base/errors.ts";
import type { NodeId } from "../src/core/dynamo/protocol/identifiers.ts";
import {
  decodeRelay,
  encodeRelay,
  formatMessage,
  PAYLOAD_CHARACTERS_MAX,
  parseClientMessage,
  SIGNALING_PROTOCOL,
  type SignalingErrorCode,
} from "../src/host/wire/signaling.ts";
import type { IceServer } from "../src/host/wire/signaling-news.ts";
import { type FormerSecrets, NO_SUCCESSION, successionProver } from "../src/host/wire/secret-succession.ts";
import { VisitLog } from "../src/host/wire/visit-log.ts";
import { FRAME_BYTES_MAX, type SignalingLimits } from "./limits.ts";
import { Admission, type AdmissionOptions, type JoinRequest, type OwnCluster } from "./rooms/admission.ts";
import { type Place, Rooms, type RoomSend, type SocketId } from "./rooms/room.ts";
import { RoomVisits } from "./rooms/room-visits.ts";
import type { SeedListeners, SeedRoom } from "./seed/seed-room.ts";
import { onWebSocketUpgrade } from "./upgrades.ts";

/** Open WebSockets by rank. Tabs of other clusters, and sockets that are in no room, are strangers. */
export type ConnectionCounts = Readonly<Record<Place["rank"], number>>;

interface SeedOptions extends Pick<OwnCluster, "guestRefusal"> {
  /** With these, the server proves to browsers which secrets it has replaced. */
  readonly former?: FormerSecrets;
}

/** A signaling server that is accepting WebSockets. */
export interface RunningSignaling {
  /** Registers the server's own node for a cluster, at most one per cluster. Tabs that join the room learn its id. */
  attachSeed(cluster: string, seed: NodeId, secret?: Uint8Array, options?: SeedOptions): SeedRoom;
  /** Sends this list to every socket in a room without a seed, now and later. Anybody can open such a room. */
  offerIceServers(list: readonly IceServer[]): void;
  countConnections(): ConnectionCounts;
  /** Stops accepting WebSockets and closes all of them immediately. The HTTP server stays open. */
  close(): void;
}

export interface SignalingOptions extends AdmissionOptions {
  readonly limits: SignalingLimits;
  /** If false, relay envelopes between tabs are dropped. Those to and from the seed always pass. */
  readonly relay: boolean;
  /** Whether a WebSocket request is meant for signaling. The HTTP server may also have an application's WebSockets. */
  readonly isForSignaling: (request: IncomingMessage) => boolean;
  /** Called once for older clients that are refused, and once for newer ones. */
  readonly onOtherProtocol: (notice: string) => void;
  /** Takes the WebSocket requests for the mailbox, if the server has one. Tabs are told so when they join. */
  readonly mailbox?: ((request: IncomingMessage, stream: Duplex, head: Buffer) => void) | undefined;
  /** Called when a request becomes a WebSocket. */
  readonly onUpgraded: (request: IncomingMessage) => void;
}

interface Connection {
  readonly id: SocketId;
  readonly socket: WebSocket;
  readonly texts: TokenBucket;
  readonly relayed: TokenBucket;
  strikes: number;
  pingsUnanswered: number;
  pingedAt: number;
  /** When the last message or pong arrived. */
  heardAt: number;
  /** The join that is waiting for a decision. */
  request: JoinRequest | undefined;
  joinTimer: NodeJS.Timeout;
  pauseTimer: NodeJS.Timeout | undefined;
}

/** Accepts the WebSockets of tabs on an HTTP server, which may already be listening. */
export function serveSignaling(http: Server, options: SignalingOptions): RunningSignaling {
  const { limits } = options;
  const signaling = new Signaling(options);
  const socketOptions = {
    noServer: true,
    maxPayload: FRAME_BYTES_MAX,
    // A proxy may split a message anywhere (RFC 6455, 5.4). The limit bounds the bookkeeping for one message.
    maxFragments: 16_384,
    maxBufferedChunks: 16_384,
    perMessageDeflate: false,
    clientTracking: false,
    // The types of `ws` lack this option, so the options cannot be passed as an inline literal.
    closeTimeout: limits.closeWithinMs,
  };
  const sockets = new WebSocketServer(socketOptions);
  const onUpgrade = (request: IncomingMessage, stream: Duplex, head: Buffer): void => {
    const isOurs = options.isForSignaling(request);
    // The application has its own upgrade handler, so leave the request to it.
    if (!isOurs && http.listenerCount("upgrade") > 1) return;
    if (!isOurs) {
      stream.on("error", () => {});
      // Destroy the stream, because the client may never close its half of the connection.
      stream.end("HTTP/1.1 404 Not Found\r\nConnection: close\r\n\r\n", () => stream.destroy());
      return;
    }
    options.onUpgraded(request);
    if (options.mailbox && /[?&]mailbox=/.test(request.url ?? "")) return options.mailbox(request, stream, head);
    sockets.handleUpgrade(request, stream, head, (socket) => {
      limitUnfinished(socket, stream);
      signaling.accept(socket);
    });
  };
  const stopUpgrades = onWebSocketUpgrade(http, onUpgrade);
  return {
    attachSeed: (...given) => signaling.attachSeed(...given),
    offerIceServers: (list) => signaling.offerIceServers(list),
    countConnections: () => signaling.countConnections(),
    close: () => {
      stopUpgrades();
      signaling.close();
    },
  };
}

/** In `ws`, each fragment keeps the whole chunk in which it arrived, so `maxPayload` does not bound the memory. */
function limitUnfinished(socket: WebSocket, stream: Duplex): void {
  // Bun reads the connection with its own implementation of `ws`.
  if (process.versions["bun"] !== undefined) return;
  let bytes = 0;
  socket.on("message", () => (bytes = 0));
  stream.on("data", ({ length }: Buffer) => {
    if ((bytes += length) > 8 * FRAME_BYTES_MAX) socket.terminate();
  });
}

const RELOAD = "It runs a newer release of Tabring. Reload this page, or upgrade this program.";
const OLDER_CLIENTS =
  "Pages or programs of an older release of Tabring are being refused. Pages keep their unsent writes, and send them " +
  "after a reload. Make sure that the site serves the new release.";
const NEWER_CLIENTS =
  "Pages or programs that claim a newer release of Tabring are being refused. If they are yours, upgrade this server.";

const SILENT_SEED: SeedListeners = { absent: () => {}, relay: () => {}, drained: () => {} };

class Signaling {
  readonly #limits: SignalingLimits;
  readonly #relay: boolean;
  readonly #hasMailbox: boolean;
  readonly #onFull: (notice: string) => void;
  readonly #onOtherProtocol: (notice: string) => void;
  readonly #protocolNotices = new Set<string>();
  readonly #visits = new VisitLog(() => Date.now());
  readonly #rooms = new Rooms(new RoomVisits(this.#visits, (socket) => this.#silentMs(socket)));
  readonly #admission: Admission;
  readonly #connections = new Map<SocketId, Connection>();
  /** The connections that are not in a room yet, or not any more. Oldest first. */
  readonly #outside = new Set<Connection>();
  /** At most one seed per cluster. Only the hosting process adds seeds, never a client. */
  readonly #seeds = new Map<string, SeedListeners>();
  readonly #provers = new Map<string, ReturnType<typeof successionProver>>();
  readonly #pingTimer: NodeJS.Timeout;
  #lastId = 0;
  /** The ICE servers for the rooms without a seed. */
  #iceOffer: readonly IceServer[] = [];

  constructor(options: SignalingOptions) {
    this.#limits = options.limits;
    this.#relay = options.relay;
    this.#hasMailbox = options.mailbox !== undefined;
    this.#onFull = options.onFull;
    this.#onOtherProtocol = options.onOtherProtocol;
    this.#admission = new Admission(this.#rooms, options);
    this.#pingTimer = setInterval(() => this.#ping(), options.limits.pingMs / 10);
  }

  accept(socket: WebSocket): void {
    const now = performance.now();
    const { textsPerSecond, textsBurst, relayedBytesPerSecond, relayedBytesBurst, joinWithinMs } = this.#limits;
    const connection: Connection = {
      id: ++this.#lastId,
      socket,
      texts: new TokenBucket(textsPerSecond, textsBurst, now),
      relayed: new TokenBucket(relayedBytesPerSecond, relayedBytesBurst, now),
      strikes: 0,
      pingsUnanswered: 0,
      pingedAt: -Infinity,
      heardAt: now,
      request: undefined,
      joinTimer: setTimeout(
        () => this.#refuse(connection, "not-joined", "Timed out waiting for a join message."),
        joinWithinMs,
      ),
      pauseTimer: undefined,
    };
    this.#connections.set(connection.id, connection);
    this.#putOutside(connection);
    socket.on("message", (data: Buffer, isBinary) => this.#onMessage(connection, data, isBinary));
    socket.on("pong", () => {
      connection.pingsUnanswered = 0;
      connection.heardAt = performance.now();
    });
    // The close code already tells the client what was wrong with its frame, so just end the connection.
    socket.on("error", () => socket.terminate());
    socket.on("close", (code) => this.#onClose(connection, code));
  }

  attachSeed(cluster: string, seed: NodeId, secret?: Uint8Array, { former, guestRefusal }: SeedOptions = {}): SeedRoom {
    assert(!this.#seeds.has(cluster), `cluster ${cluster} has a seed already`);
    this.#seeds.set(cluster, SILENT_SEED);
    if (secret && former) this.#provers.set(cluster, successionProver({ cluster, secret }, former));
    this.#perform(this.#rooms.attachSeed(cluster, seed));
    const isAdmitted = (guest: NodeId): boolean => this.#seeds.get(cluster)?.isAdmitted?.(guest) === true;
    this.#perform(this.#admission.addOwn(cluster, { secret, isAdmitted, guestRefusal }));
    for (const connection of [...this.#outside]) this.#tryJoin(connection);
    const connectionOf = (node: NodeId): Connection | undefined => {
      const id = this.#rooms.socketOf(cluster, node);
      return id === undefined ? undefined : this.#connections.get(id);
    };
    return {
      listen: (listeners) => this.#seeds.set(cluster, listeners),
      send: (to, payload) => {
        const connection = connectionOf(to);
        if (connection === undefined) return false;
        this.#send(connection, encodeRelay(seed, payload), () => this.#seeds.get(cluster)?.drained(to));
        return true;
      },
      visits: () => this.#visits.report(cluster),
      bufferedBytes: (to) => connectionOf(to)?.socket.bufferedAmount ?? 0,
      proved: (node) => {
        const place = this.#rooms.holderOf(cluster, node);
        // An eviction calls the seed back, and the seed may be in the middle of a step.
        queueMicrotask(() => {
          if (place !== undefined && this.#rooms.places.has(place.socket))
            this.#perform(this.#admission.onProved(place));
        });
      },
      detach: () => {
        if (this.#seeds.delete(cluster)) this.#perform(this.#rooms.detachSeed(cluster));
      },
    };
  }

  offerIceServers(list: readonly IceServer[]): void {
    const text = JSON.stringify(list);
    if (Buffer.byteLength(text) > PAYLOAD_CHARACTERS_MAX) return this.offerIceServers(list.slice(0, -1));
    if (text === JSON.stringify(this.#iceOffer)) return;
    this.#iceOffer = list;
    for (const socket of this.#rooms.places.keys()) this.#sendIceOffer(socket);
  }

  #sendIceOffer(socket: SocketId): void {
    const place = this.#rooms.places.get(socket);
    if (place === undefined || this.#seeds.has(place.cluster)) return;
    const offer = formatMessage({ type: "ice-servers", iceServers: [...this.#iceOffer] });
    this.#send(this.#connections.get(socket), offer);
  }

  countConnections(): ConnectionCounts {
    const counts = { member: 0, guest: 0, stranger: 0 };
    for (const id of this.#connections.keys()) {
      const place = this.#rooms.places.get(id);
      counts[place !== undefined && this.#seeds.has(place.cluster) ? place.rank : "stranger"]++;
    }
    return counts;
  }

  close(): void {
    clearInterval(this.#pingTimer);
    for (const connection of this.#connections.values()) connection.socket.terminate();
  }

  #onMessage(connection: Connection, bytes: Uint8Array, isBinary: boolean): void {
    if (!this.#connections.has(connection.id) || connection.socket.readyState !== connection.socket.OPEN) return;
    connection.heardAt = performance.now();
    // On a slow line, the pong may be far behind the data that is arriving.
    connection.pingsUnanswered = 0;
    const pauseMs = isBinary
      ? connection.relayed.take(bytes.length, connection.heardAt)
      : connection.texts.take(1, connection.heardAt);
    if (pauseMs > this.#limits.pauseMsMax)
      return this.#refuse(connection, "rate-limited", "The rate limit was exceeded. Send more slowly.");
    if (pauseMs > 0) this.#pause(connection, pauseMs);
    try {
      if (isBinary) this.#onRelay(connection, bytes);
      else this.#onText(connection, bytes);
    } catch (error) {
      if (!(error instanceof TabringError)) throw error;
      if (error instanceof ProtocolVersionError) this.#refuseProtocol(connection, error.theirs!);
      else this.#strike(connection, error.code === "oversized" ? "oversized" : "malformed", error.message);
    }
  }

  #refuseProtocol(connection: Connection, theirs: number): void {
    const notice = theirs < SIGNALING_PROTOCOL ? OLDER_CLIENTS : NEWER_CLIENTS;
    if (!this.#protocolNotices.has(notice)) this.#onOtherProtocol(notice);
    this.#protocolNotices.add(notice);
    // A page of protocol 1 knows no `other-protocol`, but shows the text of this error in its status.
    if (theirs === 1) return this.#refuse(connection, "protocol-version", RELOAD);
    this.#send(connection, formatMessage({ type: "other-protocol", protocol: SIGNALING_PROTOCOL }));
    connection.socket.close(1008);
  }

  #onText(connection: Connection, bytes: Uint8Array): void {
    const message = parseClientMessage(new TextDecoder().decode(bytes));
    switch (message.type) {
      case "join": {
        const { cluster, node, ticket } = message;
        return this.#onJoin(connection, { socket: connection.id, cluster, node, ticket });
      }
      case "probe":
        return this.#send(connection, formatMessage({ type: "probe-reply" }));
      case "signal":
        if (this.#isBacklogged(connection, message.to)) return;
        return this.#perform(this.#rooms.signal(connection.id, message.to, message.session, message.payload));
      case "succession":
        // A server that is still starting does not know its secrets, and must not seem to have none.
        if (this.#provers.size > 0)
          this.#send(connection, JSON.stringify(this.#provers.get(message.cluster)?.(message) ?? NO_SUCCESSION));
        return connection.socket.close(1000);
      case "leave":
        this.#leave(connection);
        this.#putOutside(connection);
        return connection.socket.close(1000);
      default:
        return unreachable(message);
    }
  }

  #onJoin(connection: Connection, request: JoinRequest): void {
    if (connection.request !== undefined || this.#rooms.places.has(connection.id))
      return this.#strike(connection, "malformed", "This socket has joined a room already.");
    connection.request = request;
    if (this.#tryJoin(connection)) return;
    const decide = (): void => {
      if (connection.request !== undefined && !this.#tryJoin(connection))
        this.#perform(this.#admission.refuse(request));
    };
    clearTimeout(connection.joinTimer);
    // If the server itself was stalled, `setImmediate` lets it read the holder's `leave`, if that has arrived.
    connection.joinTimer = setTimeout(() => setImmediate(decide), this.#limits.claimWithinMs);
  }

  /** Returns whether the connection's join was decided now. */
  #tryJoin(connection: Connection): boolean {
    const { request, socket } = connection;
    if (request === undefined || socket.readyState !== socket.OPEN) return false;
    const sends = this.#admission.join(request, performance.now());
    if (sends === undefined) return false;
    clearTimeout(connection.joinTimer);
    connection.request = undefined;
    this.#outside.delete(connection);
    this.#perform(sends);
    return true;
  }

  /** Frees the connection's id, for which the same node may already be waiting after a reload. */
  #leave(connection: Connection): void {
    const place = this.#rooms.places.get(connection.id);
    connection.request = undefined;
    if (place === undefined) return;
    this.#perform(this.#rooms.left(connection.id));
    for (const waiting of [...this.#outside]) if (waiting.request?.node === place.node) this.#tryJoin(waiting);
  }

  #putOutside(connection: Connection): void {
    const { outsideMax } = this.#limits;
    if (this.#outside.add(connection).size <= outsideMax) return;
    const oldest = this.#outside.values().next().value!;
    this.#outside.delete(oldest);
    oldest.socket.terminate();
    this.#onFull(`The server is full of connections in no room (limit: ${outsideMax}). The oldest are closed.`);
  }

  /**
   * Whether a message to a proved node must be dropped. A socket is closed when its send buffer overflows, so strangers
   * and guests may fill only a part of that buffer.
   */
  #isBacklogged(sender: Connection, to: NodeId): boolean {
    const from = this.#rooms.places.get(sender.id);
    if (from === undefined || from.rank === "member") return false;
    const target = this.#rooms.holderOf(from.cluster, to);
    if (target === undefined || target.rank === "stranger") return false;
    const bytesMax = this.#limits.bufferedBytesMax / (from.rank === "guest" ? 2 : 16);
    return (this.#connections.get(target.socket)?.socket.bufferedAmount ?? 0) > bytesMax;
  }

  #onRelay(connection: Connection, envelope: Uint8Array): void {
    const { node, bytes } = decodeRelay(envelope);
    if (this.#isBacklogged(connection, node)) return;
    const sends = this.#rooms.relay(connection.id, node, bytes);
    this.#perform(this.#relay ? sends : sends.filter((send) => send.kind !== "relay"));
  }

  #perform(sends: readonly RoomSend[]): void {
    for (const send of sends) {
      switch (send.kind) {
        case "message":
          // A tab begins its first WebRTC connections as soon as it has joined.
          if (send.message.type === "joined" && this.#iceOffer.length > 0) this.#sendIceOffer(send.socket);
          if (send.message.type === "joined" && this.#hasMailbox)
            this.#send(this.#connections.get(send.socket), formatMessage({ type: "mailbox" }));
          this.#send(this.#connections.get(send.socket), formatMessage(send.message));
          if (send.message.type === "error" && send.message.code === "not-joined") this.#count(send.socket);
          if (send.message.type === "joined") {
            const place = this.#rooms.places.get(send.socket);
            if (place !== undefined) this.#seeds.get(place.cluster)?.joined?.(place.node);
          }
          break;
        case "relay":
          this.#send(this.#connections.get(send.socket), encodeRelay(send.from, send.bytes));
          break;
        case "relay-to-seed":
          this.#seeds.get(send.cluster)?.relay(send.from, send.bytes);
          break;
        case "seed-absent":
          this.#seeds.get(send.cluster)?.absent(send.node);
          break;
        case "close": {
          const connection = this.#connections.get(send.socket);
          connection?.socket.close(1008);
          if (connection !== undefined) this.#putOutside(connection);
          break;
        }
        default:
          unreachable(send);
      }
    }
  }

  #send(connection: Connection | undefined, data: string | Uint8Array, sent: () => void = () => {}): void {
    const socket = connection?.socket;
    if (socket === undefined || socket.readyState !== socket.OPEN) return;
    if (socket.bufferedAmount > this.#limits.bufferedBytesMax) socket.terminate();
    else
      socket.send(data, (error) => {
        if (!error) sent();
      });
  }

  /** Reports an invalid message to its sender and counts it. After `strikesMax` of them the socket is closed. */
  #strike(connection: Connection, code: SignalingErrorCode, message: string): void {
    this.#send(connection, formatMessage({ type: "error", code, message }));
    this.#count(connection.id);
  }

  #count(id: SocketId): void {
    const connection = this.#connections.get(id);
    if (connection !== undefined && ++connection.strikes >= this.#limits.strikesMax) connection.socket.close(1008);
  }

  #refuse(connection: Connection, code: SignalingErrorCode, message: string): void {
    this.#send(connection, formatMessage({ type: "error", code, message }));
    connection.socket.close(1008);
    // A paused socket would never read the client's reply to the close frame.
    this.#resume(connection);
  }

  #pause(connection: Connection, pauseMs: number): void {
    clearTimeout(connection.pauseTimer);
    connection.socket.pause();
    connection.pauseTimer = setTimeout(() => this.#resume(connection), pauseMs);
  }

  #resume(connection: Connection): void {
    clearTimeout(connection.pauseTimer);
    connection.pauseTimer = undefined;
    connection.socket.resume();
  }

  #ping(): void {
    const now = performance.now();
    for (const connection of this.#connections.values()) {
      // A ping wakes a phone's radio, so the first one waits for 25.5 to 27 s. It must not wait for 30 s, after which
      // some load balancers close the connection, and a hidden page's own timers may be a minute late.
      if (now - connection.heardAt < 1.7 * this.#limits.pingMs) continue;
      if (now - connection.pingedAt < this.#limits.pingMs) continue;
      if (connection.pingsUnanswered >= this.#limits.pingsUnansweredMax) connection.socket.terminate();
      // A socket that the server has paused cannot answer.
      else if (connection.pauseTimer === undefined) {
        connection.pingsUnanswered++;
        connection.pingedAt = now;
        connection.socket.ping();
      }
    }
  }

  #silentMs(socket: SocketId): number {
    const now = performance.now();
    return now - (this.#connections.get(socket)?.heardAt ?? now);
  }

  #onClose(connection: Connection, code: number): void {
    // A socket that answers its pings was closed by a device that is online, even without a close frame (code 1006):
    // the operating system does that for a browser that is killed.
    if (code !== 1006 || connection.pingsUnanswered === 0) connection.heardAt = performance.now();
    clearTimeout(connection.joinTimer);
    clearTimeout(connection.pauseTimer);
    this.#outside.delete(connection);
    this.#leave(connection);
    this.#connections.delete(connection.id);
  }
}
