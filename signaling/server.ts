/**
 * The signaling server. One process and one port serve static files, signaling (a WebSocket at `/signal`) and the seed.
 *
 * A socket goes through the states open (it has 5 s to join), joined and closed. This module only introduces nodes to
 * each other and relays between them. It stores nothing on disk and neither reads nor logs payloads.
 *
 * A socket that exceeds its rate limit is paused, so that TCP slows the sender down and no message is lost. If the
 * pause would be too long, the socket is closed. A socket is also closed if its send buffer exceeds 4 MiB, if it
 * answers no ping for 30 s, or after three invalid messages. All limits are in `defaultLimits`.
 */

import { type IncomingMessage, type Server, createServer } from "node:http";
import type { AddressInfo, Socket } from "node:net";
import type { Duplex } from "node:stream";
import { Server as TlsServer } from "node:tls";
import { type WebSocket, WebSocketServer } from "ws";
import { assert, unreachable } from "../src/base/assert.ts";
import { TokenBucket } from "../src/base/token-bucket.ts";
import { TabringError } from "../src/base/errors.ts";
import type { NodeId } from "../src/core/protocol/identifiers.ts";
import {
  decodeRelay,
  encodeRelay,
  formatMessage,
  parseClientMessage,
  type SignalingErrorCode,
} from "../src/wire/signaling.ts";
import { isLoopback } from "../src/wire/signaling-news.ts";
import { InvalidArgumentError } from "../src/driver/arguments.ts";
import { type Certificate, namesOf } from "./http/certificate.ts";
import type { Health } from "./http/health.ts";
import { DEFAULT_HOST, listen, reachOf, signalAddressOf } from "./http/listening.ts";
import { defaultRoomLimits, type RoomLimits, Rooms, type RoomSend, type SocketId } from "./rooms/room.ts";
import { type Routes, answer } from "./http/routes.ts";
import { answerText, isDemo, requestedPath } from "./http/static-files.ts";
import { acceptTls } from "./http/tls-port.ts";

export interface ServerLimits extends RoomLimits {
  /** The maximum number of connections of any kind. Further connections are closed immediately. */
  readonly connectionsMax: number;
  /** The maximum number of WebSockets among those connections. */
  readonly socketsMax: number;
  /** How long a request may take to arrive. */
  readonly requestWithinMs: number;
  /** A connection whose client reads nothing of the response for this long is closed. */
  readonly stalledMsMax: number;
  /** How long the peer has to complete the WebSocket closing handshake. */
  readonly closeWithinMs: number;
  readonly joinWithinMs: number;
  readonly pingMs: number;
  /** After this many unanswered pings the socket is closed. */
  readonly pingsUnansweredMax: number;
  readonly bufferedBytesMax: number;
  readonly strikesMax: number;
  readonly textsPerSecond: number;
  readonly textsBurst: number;
  readonly relayedBytesPerSecond: number;
  readonly relayedBytesBurst: number;
  /** A socket that would have to be paused for longer is closed. */
  readonly pauseMsMax: number;
}

export const defaultLimits: ServerLimits = {
  ...defaultRoomLimits,
  connectionsMax: 4_096,
  socketsMax: 2_048,
  requestWithinMs: 10_000,
  stalledMsMax: 30_000,
  closeWithinMs: 5_000,
  joinWithinMs: 5_000,
  pingMs: 15_000,
  pingsUnansweredMax: 2,
  bufferedBytesMax: 4 * 1_048_576,
  strikesMax: 3,
  // When a whole classroom dials one tab simultaneously, the tab sends up to 20 signals for each of its 64 links.
  textsPerSecond: 100,
  textsBurst: 1_280,
  relayedBytesPerSecond: 8 * 1_048_576,
  relayedBytesBurst: 16 * 1_048_576,
  pauseMsMax: 10_000,
};

export const FRAME_BYTES_MAX = 131_072;

export interface ServerOptions {
  /** Use 0 for any free port. */
  readonly port: number;
  /** The address to listen on. The default is 127.0.0.1, which only this computer can reach. */
  readonly host?: string;
  /** An existing server that is already listening. Only its path `/signal` is handled. */
  readonly http?: Server;
  /** The public URL, `http(s)://host/path/`, if it differs from the listening address. */
  readonly address?: string | URL;
  /** If set, the port also accepts HTTPS. */
  readonly certificate?: Certificate | undefined;
  /** Files in this folder are never served. */
  readonly dataFolder?: string;
  /** The folder of static files. If omitted, only `/health` and `/signal` are served. */
  readonly staticFolder?: string;
  /** Whether `index.html` is served for routes that match no file. */
  readonly spa?: boolean;
  /** If false, relay envelopes between tabs are dropped. Those to and from the seed always pass. */
  readonly relay?: boolean;
  /** What `/health` reports; "ok" by default. */
  readonly health?: () => Health;
  readonly limits?: Partial<ServerLimits>;
}

export interface SeedListeners {
  readonly absent: (node: NodeId) => void;
  readonly relay: (from: NodeId, payload: Uint8Array) => void;
  readonly drained: (node: NodeId) => void;
  /** A node in another server's room is waiting to be dialled. */
  readonly dial?: (node: NodeId) => void;
}

/** The interface through which the server's own node uses its cluster's room. */
export interface SeedRoom {
  /** At most one listener of each kind. */
  listen(listeners: SeedListeners): void;
  /** Whether this node is currently a guest in the room of the server whose node is `seed`. */
  isVisited?(seed: NodeId): boolean;
  readonly otherServers?: "none" | "connecting" | "connected";
  /** Returns false if the target node is not in the room. */
  send(to: NodeId, payload: Uint8Array): boolean;
  bufferedBytes(to: NodeId): number;
  detach(): void;
}

export interface RunningServer {
  readonly port: number;
  /** For a browser on this machine: `http://localhost:port/`. */
  readonly address: string;
  /** The addresses for other devices; empty if only this computer can reach the server. */
  readonly network: readonly string[];
  /** For a tab's list of seeds: `ws://localhost:port/signal`. */
  readonly signalAddress: string;
  /** Registers the server's own node for a cluster, at most one per cluster. Tabs that join the room learn its id. */
  attachSeed(cluster: string, seed: NodeId): SeedRoom;
  /** Closes every connection immediately, then resolves. Idempotent. */
  close(): Promise<void>;
}

interface Connection {
  readonly id: SocketId;
  readonly socket: WebSocket;
  readonly texts: TokenBucket;
  readonly relayed: TokenBucket;
  strikes: number;
  pingsUnanswered: number;
  joinTimer: NodeJS.Timeout;
  pauseTimer: NodeJS.Timeout | undefined;
}

/** Starts an HTTP server for the pages. @throws ListenError */
async function startHttp(
  options: ServerOptions,
  limits: ServerLimits,
): Promise<{ http: Server; close(): Promise<void> }> {
  const { requestWithinMs } = limits;
  const { staticFolder: folder, dataFolder, spa = false } = options;
  const site = folder === undefined ? undefined : { folder, dataFolder, isDemo: isDemo(folder), spa };
  const routes: Routes = {
    site,
    health: options.health,
    base: baseOf(options),
    network: () => addressesOf(http, options).network,
  };
  const http = createServer(
    { headersTimeout: requestWithinMs, requestTimeout: requestWithinMs, connectionsCheckingInterval: requestWithinMs },
    (request, response) => {
      answer(routes, request, response).catch(() => {
        if (response.headersSent) response.destroy();
        else answerText(response, 500, "The file could not be read.");
      });
    },
  );
  if (options.certificate !== undefined) acceptTls(http, options.certificate, requestWithinMs);
  http.maxConnections = limits.connectionsMax;
  http.timeout = limits.stalledMsMax;
  const connections = new Set<Socket>();
  http.on("connection", (connection) => {
    connections.add(connection);
    connection.once("close", () => connections.delete(connection));
    // Node removes its own listeners when it hands a connection over for an upgrade. These two listeners stay attached,
    // because an unhandled error would crash the process. After an error, Node closes the connection itself.
    connection.on("error", () => {});
    connection.on("timeout", () => connection.destroy());
  });
  await listen(http, options.port, options.host ?? DEFAULT_HOST);
  // A connection could not be accepted, for example because file descriptors ran out. The next one may succeed.
  http.on("error", () => {});
  const close = (): Promise<void> =>
    new Promise((resolve) => {
      http.close(() => resolve());
      for (const connection of connections) connection.destroy();
    });
  return { http, close };
}

function addressesOf(http: Server, options: ServerOptions): Pick<RunningServer, "address" | "network"> {
  const { certificate } = options;
  const address = options.address?.toString();
  if (address !== undefined) return { address, network: isLoopback(address) ? [] : [address] };
  const listening = http.address() as AddressInfo;
  const { here, network } = reachOf(listening);
  const at = (host: string): string => {
    const isSecure = http instanceof TlsServer || (certificate !== undefined && !isLoopback(`http://${host}`));
    return `${isSecure ? "https" : "http"}://${host}/`;
  };
  const names = certificate === undefined || /^(127\.|::1$)/.test(listening.address) ? [] : namesOf(certificate);
  return { address: at(here), network: [...names.map((name) => `${name}:${listening.port}`), ...network].map(at) };
}

function baseOf({ address }: ServerOptions): string {
  return (address === undefined ? undefined : requestedPath(new URL(address).pathname)) ?? "/";
}

/** HTTP servers on which Tabring already handles `/signal`. */
const taken = new WeakSet<Server>();

/** @throws ListenError */
export async function startServer(options: ServerOptions): Promise<RunningServer> {
  const limits = { ...defaultLimits, ...options.limits };
  const host =
    options.http === undefined
      ? await startHttp(options, limits)
      : { http: options.http, close: () => Promise.resolve() };
  const { http } = host;
  if (taken.has(http))
    throw new InvalidArgumentError(
      "Tabring is already running on the server in `http`. Nothing was started. Close that instance first.",
    );
  const addresses = addressesOf(http, options);
  taken.add(http);
  const signaling = new Signaling(limits, options.relay ?? true);
  const socketOptions = {
    noServer: true,
    maxPayload: FRAME_BYTES_MAX,
    maxFragments: 16,
    maxBufferedChunks: 256,
    perMessageDeflate: false,
    clientTracking: false,
    // The types of `ws` lack this option, so the options cannot be passed as an inline literal.
    closeTimeout: limits.closeWithinMs,
  };
  const sockets = new WebSocketServer(socketOptions);
  const onUpgrade = (request: IncomingMessage, stream: Duplex, head: Buffer): void => {
    const path = requestedPath(request.url ?? "/") ?? "";
    // A page connects to `signal` in its own directory. On an existing HTTP server, other paths are the application's.
    const isOurs =
      options.http === undefined ? path.endsWith("/signal") : ["/signal", `${baseOf(options)}signal`].includes(path);
    // The application has its own upgrade handler, so leave the request to it.
    if (!isOurs && http.listenerCount("upgrade") > 1) return;
    if (!isOurs || signaling.isFull) {
      stream.on("error", () => {});
      const status = signaling.isFull ? "503 Service Unavailable" : "404 Not Found";
      // Destroy the stream, because the client may never close its half of the connection.
      stream.end(`HTTP/1.1 ${status}\r\nConnection: close\r\n\r\n`, () => stream.destroy());
      return;
    }
    sockets.handleUpgrade(request, stream, head, (socket) => signaling.accept(socket));
  };
  http.on("upgrade", onUpgrade);
  const close = async (): Promise<void> => {
    http.off("upgrade", onUpgrade);
    taken.delete(http);
    signaling.close();
    await host.close();
  };
  let closed: Promise<void> | undefined;
  return {
    ...addresses,
    port: (http.address() as AddressInfo).port,
    signalAddress: signalAddressOf(addresses.address),
    attachSeed: (cluster, seed) => signaling.attachSeed(cluster, seed),
    close: () => (closed ??= close()),
  };
}

const SILENT_SEED: SeedListeners = { absent: () => {}, relay: () => {}, drained: () => {} };

class Signaling {
  readonly #limits: ServerLimits;
  readonly #relay: boolean;
  readonly #rooms: Rooms;
  readonly #connections = new Map<SocketId, Connection>();
  /** At most one seed per cluster. Only the hosting process adds seeds, never a client. */
  readonly #seeds = new Map<string, SeedListeners>();
  readonly #pingTimer: NodeJS.Timeout;
  #lastId = 0;

  constructor(limits: ServerLimits, relay: boolean) {
    this.#limits = limits;
    this.#relay = relay;
    this.#rooms = new Rooms(limits);
    this.#pingTimer = setInterval(() => this.#ping(), limits.pingMs);
  }

  get isFull(): boolean {
    return this.#connections.size >= this.#limits.socketsMax;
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
      joinTimer: setTimeout(
        () => this.#refuse(connection, "not-joined", "Timed out waiting for a join message."),
        joinWithinMs,
      ),
      pauseTimer: undefined,
    };
    this.#connections.set(connection.id, connection);
    socket.on("message", (data: Buffer, isBinary) => this.#onMessage(connection, data, isBinary));
    socket.on("pong", () => (connection.pingsUnanswered = 0));
    // The close code already tells the client what was wrong with its frame, so just end the connection.
    socket.on("error", () => socket.terminate());
    socket.on("close", () => this.#onClose(connection));
  }

  attachSeed(cluster: string, seed: NodeId): SeedRoom {
    assert(!this.#seeds.has(cluster), `cluster ${cluster} has a seed already`);
    this.#seeds.set(cluster, SILENT_SEED);
    this.#perform(this.#rooms.attachSeed(cluster, seed));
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
      bufferedBytes: (to) => connectionOf(to)?.socket.bufferedAmount ?? 0,
      detach: () => {
        if (this.#seeds.delete(cluster)) this.#perform(this.#rooms.detachSeed(cluster));
      },
    };
  }

  close(): void {
    clearInterval(this.#pingTimer);
    for (const connection of this.#connections.values()) connection.socket.terminate();
  }

  #onMessage(connection: Connection, bytes: Uint8Array, isBinary: boolean): void {
    if (!this.#connections.has(connection.id) || connection.socket.readyState !== connection.socket.OPEN) return;
    const pauseMs = isBinary
      ? connection.relayed.take(bytes.length, performance.now())
      : connection.texts.take(1, performance.now());
    if (pauseMs > this.#limits.pauseMsMax)
      return this.#refuse(connection, "rate-limited", "The rate limit was exceeded. Send more slowly.");
    if (pauseMs > 0) this.#pause(connection, pauseMs);
    try {
      if (isBinary) this.#onRelay(connection, bytes);
      else this.#onText(connection, bytes);
    } catch (error) {
      if (!(error instanceof TabringError)) throw error;
      const code = errorCode(error);
      if (code === "protocol-version") this.#refuse(connection, code, error.message);
      else this.#strike(connection, code, error.message);
    }
  }

  #onText(connection: Connection, bytes: Uint8Array): void {
    const message = parseClientMessage(new TextDecoder().decode(bytes));
    switch (message.type) {
      case "join":
        if (this.#rooms.isIn(connection.id))
          return this.#strike(connection, "malformed", "This socket has joined a room already.");
        clearTimeout(connection.joinTimer);
        return this.#perform(this.#rooms.join(connection.id, message.cluster, message.node));
      case "signal":
        return this.#perform(this.#rooms.signal(connection.id, message.to, message.session, message.payload));
      case "leave":
        this.#perform(this.#rooms.left(connection.id));
        return connection.socket.close(1000);
      default:
        return unreachable(message);
    }
  }

  #onRelay(connection: Connection, envelope: Uint8Array): void {
    const { node, bytes } = decodeRelay(envelope);
    const sends = this.#rooms.relay(connection.id, node, bytes);
    this.#perform(this.#relay ? sends : sends.filter((send) => send.kind !== "relay"));
  }

  #perform(sends: readonly RoomSend[]): void {
    for (const send of sends) {
      switch (send.kind) {
        case "message":
          this.#send(this.#connections.get(send.socket), formatMessage(send.message));
          if (send.message.type === "error" && send.message.code === "not-joined") this.#count(send.socket);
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
        case "close":
          this.#connections.get(send.socket)?.socket.close(1008);
          break;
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
        if (!(error instanceof Error)) sent();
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
    for (const connection of this.#connections.values()) {
      if (connection.pingsUnanswered >= this.#limits.pingsUnansweredMax) connection.socket.terminate();
      // A socket that the server has paused cannot answer.
      else if (connection.pauseTimer === undefined) {
        connection.pingsUnanswered++;
        connection.socket.ping();
      }
    }
  }

  #onClose(connection: Connection): void {
    clearTimeout(connection.joinTimer);
    clearTimeout(connection.pauseTimer);
    this.#connections.delete(connection.id);
    this.#perform(this.#rooms.left(connection.id));
  }
}

function errorCode(error: TabringError): SignalingErrorCode {
  return error.code === "protocol-version" || error.code === "oversized" ? error.code : "malformed";
}
