/**
 * The rooms that a server's node is in: its own, and those of the cluster's other servers, which it visits.
 * This connects the servers to each other, and lets a tab that reaches one server reach the nodes of all servers.
 *
 * A visit is connecting, joined, or waiting to retry (exponential backoff from 250 ms to 10 s).
 */

import { WebSocket } from "ws";
import { TabringError } from "../../src/base/errors.ts";
import type { NodeId } from "../../src/core/dynamo/protocol/identifiers.ts";
import { joinMessage } from "../../src/host/wire/join-ticket.ts";
import { SERVERS_MAX } from "../../src/host/wire/signaling-news.ts";
import { decodeRelay, encodeRelay, formatMessage, parseServerMessage } from "../../src/host/wire/signaling.ts";
import { FRAME_BYTES_MAX } from "../limits.ts";
import type { SeedListeners, SeedRoom } from "./seed-room.ts";

const RETRY_MS_MIN = 250;
const RETRY_MS_MAX = 10_000;
const JOIN_WITHIN_MS = 10_000;
/** A server pings a quiet socket sooner than this. */
const SILENT_MS_MAX = 45_000;

interface Visit {
  readonly address: string;
  socket?: WebSocket;
  /** The nodes in that room, including the remote server's node. Undefined until the room is joined. */
  nodes?: Set<NodeId> | undefined;
  /** The remote server's node id, as last seen. */
  seed?: NodeId | undefined;
  /** The remote server has left the cluster, so the visit ends with its connection. */
  isLast?: boolean;
  /** The operator has been told that the remote server speaks another protocol. */
  hasToldProtocol?: boolean;
  timer?: NodeJS.Timeout;
  retryMs: number;
}

export class ClusterRooms implements SeedRoom {
  readonly #attach: () => SeedRoom;
  #own: SeedRoom | undefined;
  readonly #join: string;
  readonly #visits = new Map<string, Visit>();
  /** The route to each node. A route stays fixed while the node is in that room, so that frames arrive in order. */
  readonly #routes = new Map<NodeId, Visit | "own">();
  /** The nodes whose last frame came through this server's own room. */
  readonly #heardInOwn = new Set<NodeId>();
  #listeners: SeedListeners | undefined;
  /** Tells the operator. */
  onNotice: (text: string) => void = () => {};

  /** `attach` is called when the node listens. Whoever dialled it sooner would wait for a handshake to time out. */
  constructor(attach: () => SeedRoom, cluster: string, node: NodeId, nodeKey: string, secret: Uint8Array) {
    this.#attach = attach;
    this.#join = formatMessage(joinMessage(cluster, node, nodeKey, secret));
  }

  /** The addresses of the other servers. */
  get addresses(): string[] {
    return [...this.#visits.values()].filter(({ isLast }) => isLast !== true).map(({ address }) => address);
  }

  get otherServers(): "none" | "connecting" | "connected" {
    if (this.addresses.length === 0) return "none";
    return [...this.#visits.values()].some(({ nodes }) => nodes !== undefined) ? "connected" : "connecting";
  }

  visits(): ReturnType<NonNullable<SeedRoom["visits"]>> {
    return this.#own?.visits?.();
  }

  listen(listeners: SeedListeners): void {
    this.#listeners = listeners;
    this.#own = this.#attach();
    this.#own.listen({
      ...listeners,
      relay: (from, payload) => {
        this.#heardInOwn.add(from);
        listeners.relay(from, payload);
      },
      absent: (node) => {
        this.#heardInOwn.delete(node);
        this.#onAbsent("own", node);
      },
    });
  }

  /** A link through another server proves nothing about a socket with the same id in this server's room. */
  proved(node: NodeId): void {
    if (!this.#heardInOwn.has(node)) return;
    this.#own?.proved?.(node);
    // The caller is in the middle of reporting the link.
    queueMicrotask(() => this.#endDetour(node));
  }

  /** Whether frames for this node pass through no other server. */
  isDirect(node: NodeId): boolean {
    const route = this.#routes.get(node);
    return route === "own" || route?.seed === node;
  }

  /** A frozen server keeps its sockets open, and would hold up every route through its room. */
  onSilent(seed: NodeId): void {
    for (const visit of this.#visits.values()) if (visit.seed === seed && visit.nodes) visit.socket?.terminate();
  }

  onOtherProtocol(seed: NodeId): void {
    for (const visit of this.#visits.values()) if (visit.seed === seed) this.#tellProtocol(visit);
  }

  #tellProtocol(visit: Visit): void {
    if (visit.hasToldProtocol === true) return;
    visit.hasToldProtocol = true;
    this.onNotice(
      `The server at ${visit.address} runs a release of Tabring with another protocol, so the two exchange nothing. ` +
        "Upgrade the older one.",
    );
  }

  addressesOf(seed: NodeId): string[] {
    return this.addresses.filter((address) => this.#visits.get(address)!.seed === seed);
  }

  /** Joins the room at `address` and stays connected, unless the limit is reached. `seed` is said to run there. */
  visit(address: string, seed?: NodeId): void {
    if (this.#listeners === undefined) return;
    const known = this.#visits.get(address);
    if (known !== undefined) {
      if (seed === undefined || known.nodes !== undefined) return;
      known.seed = seed;
      return this.#hurry(known);
    }
    const silent = [...this.#visits.values()].filter(({ nodes }) => nodes === undefined);
    if (this.#visits.size >= SERVERS_MAX) {
      if (silent[0] === undefined) return;
      this.#end(silent[0]);
    }
    const visit: Visit = { address, seed, retryMs: RETRY_MS_MIN };
    this.#visits.set(address, visit);
    this.#connect(visit);
  }

  leave(address: string): void {
    const visit = this.#visits.get(address);
    if (visit === undefined) return;
    this.#end(visit);
    this.#setNodes(visit, undefined);
    for (const other of this.#visits.values()) this.#hurry(other);
  }

  /**
   * Stops dialling a server that has left the cluster, because its address may soon belong to somebody else. An address
   * that has not answered since this server started can be attributed only if no other server remains (`wasLast`).
   */
  forget(seed: NodeId, wasLast: boolean): void {
    for (const visit of this.#visits.values()) {
      const isSilent = visit.nodes === undefined;
      if (visit.seed !== seed && !(wasLast && isSilent && visit.seed === undefined)) continue;
      // A departing server may still need this connection, to learn that its departure is stored here.
      if (isSilent) this.#end(visit);
      else visit.isLast = true;
    }
  }

  isVisited(seed: NodeId | undefined): boolean {
    return (
      seed !== undefined && [...this.#visits.values()].some((visit) => visit.seed === seed && visit.nodes !== undefined)
    );
  }

  send(to: NodeId, payload: Uint8Array): boolean {
    const known = this.#routes.get(to);
    if (typeof known !== "object" && this.#own?.send(to, payload) === true) {
      this.#routes.set(to, "own");
      return true;
    }
    const visit = typeof known === "object" ? known : this.#roomWith(to);
    if (visit === undefined) return false;
    this.#routes.set(to, visit);
    visit.socket?.send(encodeRelay(to, payload), (error) => {
      if (error) return;
      // All nodes of that room share the socket's buffer.
      for (const node of visit.nodes ?? []) this.#listeners?.drained(node);
    });
    return true;
  }

  bufferedBytes(to: NodeId): number {
    const route = this.#routes.get(to);
    return typeof route === "object" ? (route.socket?.bufferedAmount ?? 0) : (this.#own?.bufferedBytes(to) ?? 0);
  }

  detach(): void {
    this.#listeners = undefined;
    for (const visit of this.#visits.values()) this.#end(visit);
    this.#own?.detach();
  }

  #roomWith(node: NodeId): Visit | undefined {
    const rooms = [...this.#visits.values()].filter(({ nodes }) => nodes?.has(node));
    return rooms.find(({ seed }) => seed === node) ?? rooms[0];
  }

  /** Ends a link that passes through a third server, so that the next one takes the direct route. */
  #endDetour(node: NodeId): void {
    const route = this.#routes.get(node);
    if (route !== undefined && !this.isDirect(node)) this.#onAbsent(route, node);
  }

  /** Skips the rest of the backoff. */
  #hurry(visit: Visit): void {
    if ((visit.socket?.readyState ?? WebSocket.CLOSED) === WebSocket.CLOSED) this.#connect(visit);
  }

  #connect(visit: Visit): void {
    // Two addresses may lead to the same server, and the two connections would then keep replacing each other.
    if (this.isVisited(visit.seed)) return this.#after(visit, RETRY_MS_MAX, () => this.#connect(visit));
    const socket = new WebSocket(visit.address, { maxPayload: FRAME_BYTES_MAX, perMessageDeflate: false });
    const isWanted = (): boolean => this.#visits.get(visit.address) === visit;
    const resetIdleTimer = (): void => this.#after(visit, SILENT_MS_MAX, () => socket.terminate());
    visit.socket = socket;
    this.#after(visit, JOIN_WITHIN_MS, () => socket.terminate());
    socket.on("open", () => socket.send(this.#join));
    socket.on("ping", resetIdleTimer);
    socket.on("message", (data: Buffer, isBinary) => {
      if (!isWanted()) return;
      resetIdleTimer();
      try {
        if (!isBinary) return this.#onText(visit, data.toString());
        const { node, bytes } = decodeRelay(data);
        if (visit.nodes?.has(node) !== true) return;
        this.#heardInOwn.delete(node);
        this.#listeners?.relay(node, bytes);
      } catch (error) {
        if (!(error instanceof TabringError)) throw error;
        socket.terminate();
      }
    });
    // Every error is followed by a "close" event, which is handled below.
    socket.on("error", () => {});
    socket.on("close", () => {
      clearTimeout(visit.timer);
      if (!isWanted()) return;
      this.#setNodes(visit, undefined);
      if (visit.isLast === true) return this.#end(visit);
      this.#after(visit, visit.retryMs, () => this.#connect(visit));
      visit.retryMs = Math.min(RETRY_MS_MAX, 2 * visit.retryMs);
    });
  }

  #onText(visit: Visit, text: string): void {
    const message = parseServerMessage(text);
    if (message.type === "joined") {
      const { members, seed } = message;
      visit.retryMs = RETRY_MS_MIN;
      visit.seed = seed ?? undefined;
      this.#setNodes(visit, new Set(seed === null ? members : [seed, ...members]));
      if (seed !== null) this.#endDetour(seed);
      // If the remote server has no node in this cluster, dial the tabs in its room instead.
      for (const node of seed === null ? members : [seed]) this.#listeners?.dial?.(node);
    } else if (message.type === "present") visit.nodes?.add(message.node);
    else if (message.type === "absent") {
      visit.nodes?.delete(message.node);
      this.#onAbsent(visit, message.node);
    } else if (message.type === "signal") this.#listeners?.dial?.(message.from);
    else if (message.type === "error" || message.type === "other-protocol") {
      visit.retryMs = RETRY_MS_MAX;
      if (message.type === "other-protocol" || message.code === "protocol-version") this.#tellProtocol(visit);
    }
  }

  #setNodes(visit: Visit, nodes: Visit["nodes"]): void {
    const before = visit.nodes ?? [];
    visit.nodes = nodes;
    for (const node of before) if (nodes?.has(node) !== true) this.#onAbsent(visit, node);
  }

  #onAbsent(from: Visit | "own", node: NodeId): void {
    if ((this.#routes.get(node) ?? from) !== from) return;
    this.#routes.delete(node);
    this.#listeners?.absent(node);
  }

  #after(visit: Visit, delayMs: number, callback: () => void): void {
    clearTimeout(visit.timer);
    visit.timer = setTimeout(callback, delayMs);
  }

  #end(visit: Visit): void {
    this.#visits.delete(visit.address);
    clearTimeout(visit.timer);
    visit.socket?.terminate();
  }
}
