/**
 * The server: one process and one port for pages (static files), signaling (WebSocket at `/signal`) and
 * the seed.
 *
 * States of a socket, in order: open (it has 5 s to join), joined, closed. The server only introduces nodes and
 * relays between them. It stores nothing on disk and neither reads nor logs payloads.
 *
 * A socket that sends too much is paused, so that nothing is lost and TCP slows the sender down; if the pause would
 * be too long, it is closed. It is also closed if 4 MiB wait to be sent to it, if it answers no ping for 30 s, or
 * after three invalid messages. All limits are in `defaultLimits`.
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
  /** The most connections of all kinds. Further ones are closed at once. */
  readonly connectionsMax: number;
  /** The most WebSockets among them. */
  readonly socketsMax: number;
  /** How long a request may take to arrive. */
  readonly requestWithinMs: number;
  /** A connection that reads nothing of its answer for this long is closed. */
  readonly stalledMsMax: number;
  /** How long the other side has to confirm that a WebSocket is closed. */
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
  // A tab that a whole class dials at once sends up to 20 signals for each of its 64 links.
  textsPerSecond: 100,
  textsBurst: 1_280,
  relayedBytesPerSecond: 8 * 1_048_576,
  relayedBytesBurst: 16 * 1_048_576,
  pauseMsMax: 10_000,
};

export const FRAME_BYTES_MAX = 131_072;

export interface ServerOptions {
  /** 0 takes any free port. */
  readonly port: number;
  /** The address to listen on. The default is 127.0.0.1, which only this computer can reach. */
  readonly host?: string;
  /** A server that listens already. Only its path `/signal` is taken. */
  readonly http?: Server;
  /** `http(s)://host/path/`, if others reach the server elsewhere than where it listens. */
  readonly address?: string | URL;
  /** With it the port also takes HTTPS. */
  readonly certificate?: Certificate | undefined;
  /** Never served. */
  readonly dataFolder?: string;
  /** The pages. Without it only `/health` and `/signal` answer. */
  readonly staticFolder?: string;
  /** Whether `index.html` answers for routes that have no file. */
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
  /** A node in the room of another server waits to be dialled. */
  readonly dial?: (node: NodeId) => void;
}

/** How the server's own node sees the room of its cluster. */
export interface SeedRoom {
  /** At most one listener of each kind. */
  listen(listeners: SeedListeners): void;
  /** Whether this node is a guest in the room of that server's node. */
  isVisited?(seed: NodeId): boolean;
  readonly otherServers?: "none" | "connecting" | "connected";
  /** False if that node is not in the room. */
  send(to: NodeId, payload: Uint8Array): boolean;
  bufferedBytes(to: NodeId): number;
  detach(): void;
}

export interface RunningServer {
  readonly port: number;
  /** For a browser on this machine: `http://localhost:port/`. */
  readonly address: string;
  /** The same for other devices; empty if only this computer can reach the server. */
  readonly network: readonly string[];
  /** For a tab's list of seeds: `ws://localhost:port/signal`. */
  readonly signalAddress: string;
  /** Registers the server's own node of a cluster, one for each. Tabs that join the room learn its id. */
  attachSeed(cluster: string, seed: NodeId): SeedRoom;
  /** Ends every connection at once, then resolves. Idempotent. */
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
    // A connection moves on from HTTP to a refusal or a WebSocket, and each removes its own listeners. These two
    // stay, because an error without a listener would end the process. After an error Node closes the connection by
    // itself.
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

/** HTTP servers whose path `/signal` is taken. */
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
      "Tabring runs on the server in `http` already. Nothing was started. Close it first.",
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
    // The package's types lack this option, so the options need a variable.
    closeTimeout: limits.closeWithinMs,
  };
  const sockets = new WebSocketServer(socketOptions);
  const onUpgrade = (request: IncomingMessage, stream: Duplex, head: Buffer): void => {
    const path = requestedPath(request.url ?? "/") ?? "";
    // A page looks for its server in its own folder. On another's server, other folders are the owner's.
    const isOurs =
      options.http === undefined ? path.endsWith("/signal") : ["/signal", `${baseOf(options)}signal`].includes(path);
    // The owner of the server has WebSockets of its own.
    if (!isOurs && http.listenerCount("upgrade") > 1) return;
    if (!isOurs || signaling.isFull) {
      stream.on("error", () => {});
      const status = signaling.isFull ? "503 Service Unavailable" : "404 Not Found";
      // The other side may never close its half.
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
  /** By cluster, at most one each. Only the host adds them, never a client. */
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
      joinTimer: setTimeout(() => this.#refuse(connection, "not-joined", "No join came in time."), joinWithinMs),
      pauseTimer: undefined,
    };
    this.#connections.set(connection.id, connection);
    socket.on("message", (data: Buffer, isBinary) => this.#onMessage(connection, data, isBinary));
    socket.on("pong", () => (connection.pingsUnanswered = 0));
    // The close code tells the other side what was wrong with its frame. Here it is enough to end the connection.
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
      return this.#refuse(connection, "rate-limited", "Far more was sent than a node needs. Slow down.");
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
    // A paused socket would never read the other side's answer to the close.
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
