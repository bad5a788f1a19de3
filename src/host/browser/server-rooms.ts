/**
 * Presents the cluster's rooms on all its servers as a single room. A member stays connected to every server that it
 * was configured with or has learned of, so it meets the tabs on each and fails over immediately when one stops. A
 * light client or guest is connected only to the servers of its {@link ServerChoice}.
 *
 * All traffic for a given node goes through one server, because a link's frames must stay in order. When that server
 * changes, the node is first reported as absent, which ends its relayed link.
 */

import type { NodeId } from "../../core/dynamo/protocol/identifiers.ts";
import type { Visits } from "../wire/known-visits.ts";
import { SERVERS_MAX, type ServerNews } from "../wire/signaling-news.ts";
import { mayBeMember } from "./light-ids.ts";
import { dialable } from "./server-addresses.ts";
import { ServerChoice, type ServerChoiceOptions } from "./server-choice.ts";
import { SignalingClient, type SignalingClientOptions, nodeKeyOf } from "./signaling-client.ts";
import type { Signaling, SignalingHandlers } from "./signaling.ts";

/** How long a connection may take to join after it has replaced another one. */
const TWIN_MS = 10_000;

export interface ServerRoomsOptions
  extends SignalingClientOptions, Pick<ServerChoiceOptions, "memory" | "moveWithinMs"> {
  /** WebSocket addresses. */
  readonly seeds: readonly string[];
}

interface Room {
  readonly client: SignalingClient;
  /** Undefined while this room is not joined. */
  members: Set<NodeId> | undefined;
  seed: NodeId | undefined;
  /** True if another address leads to the same server, in which case this address is suspended. */
  isTwin: boolean;
}

export class ServerRooms implements Signaling {
  readonly place = "server";
  readonly choice: ServerChoice | undefined;
  readonly #options: ServerRoomsOptions;
  /** Keyed by address, in the order of discovery. */
  readonly #rooms = new Map<string, Room>();
  readonly #routes = new Map<NodeId, Room>();
  #handlers: SignalingHandlers | undefined;
  #suspended = false;
  #chosen: readonly string[] = [];
  #stopTimer: () => void = () => {};

  constructor(options: ServerRoomsOptions) {
    // Two addresses may lead to one server, which must recognize both connections as this node's.
    this.#options = { ...options, nodeKey: nodeKeyOf(options) };
    const redial = (address: string) => this.#rooms.get(address)?.client.restart();
    if (!mayBeMember(options.self))
      this.choice = new ServerChoice({ ...options, redial }, (addresses) => this.#use(addresses));
  }

  get refusal(): Signaling["refusal"] {
    if (this.#joined().length > 0) return undefined;
    return [...this.#rooms.values()].find(({ client, isTwin }) => !isTwin && client.refusal)?.client.refusal;
  }

  get isDialing(): boolean {
    return [...this.#rooms.values()].some(({ client }) => client.isDialing);
  }

  get permissionAdvice(): string | undefined {
    if (this.#joined().length > 0) return undefined;
    return [...this.#rooms.values()].map(({ client }) => client.permissionAdvice).find(Boolean);
  }

  /** A member joins every server, so the longest memory among those that answer has all that is known. */
  get visits(): Visits | "unknown" {
    const known = [...this.#rooms.values()].map(({ client }) => client.visits).filter((each) => each !== "unknown");
    return known.sort((a, b) => Number(a.isLost) - Number(b.isLost) || a.since - b.since)[0] ?? "unknown";
  }

  get mailbox(): Signaling["mailbox"] {
    return this.#joined().find(({ client }) => client.mailbox)?.client.mailbox;
  }

  get bufferedBytes(): number {
    return this.#joined().reduce((sum, { client }) => sum + client.bufferedBytes, 0);
  }

  bufferedBytesTo(node: NodeId): number {
    return this.#routes.get(node)?.client.bufferedBytes ?? 0;
  }

  start(handlers: SignalingHandlers): void {
    this.#handlers = handlers;
    if (this.choice !== undefined) return this.choice.start();
    for (const address of new Set(this.#options.seeds)) this.#enter(address);
  }

  learn(from: NodeId, news: ServerNews): void {
    for (const { seed, client } of this.#rooms.values()) if (seed === from) client.isBalanced = news.balanced === true;
    for (const { node, address } of dialable(news, [...this.#rooms.keys()])) this.#add(node, address);
  }

  #add(node: NodeId, address: string): void {
    const { seeds } = this.#options;
    if (this.#handlers === undefined || this.#suspended || this.choice !== undefined) return;
    if (this.#rooms.has(address) || this.#routes.get(node)?.seed === node) return;
    const learned = [...this.#rooms].filter(([known]) => !seeds.includes(known));
    if (learned.length >= SERVERS_MAX) {
      const silent = learned.find(([, { members }]) => members === undefined);
      if (silent === undefined) return;
      silent[1].client.close();
      this.#rooms.delete(silent[0]);
    }
    this.#enter(address);
  }

  signal(to: NodeId, session: string, payload: string): boolean {
    return this.#clientFor(to)?.signal(to, session, payload) === true;
  }

  relay(to: NodeId, payload: Uint8Array): boolean {
    return this.#clientFor(to)?.relay(to, payload) === true;
  }

  restart(serverOf?: NodeId): void {
    if (serverOf !== undefined) return this.#routes.get(serverOf)?.client.restartIfSilent();
    this.suspend();
    this.#suspended = false;
    for (const { client } of this.#rooms.values()) client.restart();
    if (this.choice !== undefined) this.#use(this.#chosen);
  }

  wake(): void {
    for (const { client } of this.#rooms.values()) client.wake();
  }

  suspend(): void {
    this.#suspended = true;
    for (const room of this.#rooms.values()) room.isTwin = false;
    for (const { client } of this.#rooms.values()) client.suspend();
  }

  close(): void {
    this.choice?.close();
    this.#stopTimer();
    for (const room of this.#rooms.values()) room.isTwin = false;
    for (const { client } of this.#rooms.values()) client.close();
    this.#handlers = undefined;
  }

  #use(addresses: readonly string[]): void {
    this.#chosen = addresses;
    this.#handlers?.chosen?.();
    if (this.#handlers === undefined || this.#suspended) return;
    for (const [address, { client }] of this.#rooms) {
      if (addresses.includes(address)) continue;
      this.#rooms.delete(address);
      client.close();
    }
    for (const address of addresses) if (!this.#rooms.has(address)) this.#enter(address);
  }

  #enter(address: string): void {
    const client = new SignalingClient(address, this.#options);
    const room: Room = { client, members: undefined, seed: undefined, isTwin: false };
    this.#rooms.set(address, room);
    client.start({
      joined: (members, seed) => {
        this.choice?.onJoined(address, seed);
        this.#onRoom(room, new Set(members), seed);
      },
      failed: () => this.choice?.onDown(address),
      advised: () => this.#handlers?.advised?.(),
      down: () => {
        this.choice?.onDown(address);
        this.#onRoom(room, undefined, undefined);
        if (!room.isTwin) this.#wakeTwins();
      },
      present: (node) => {
        room.members?.add(node);
        this.#route(node);
        this.#handlers?.present(node);
      },
      absent: (node) => this.#onAbsent(room, node),
      undeliverable: (to, session) => {
        this.#onAbsent(room, to);
        if (!this.#routes.has(to)) this.#handlers?.undeliverable(to, session);
      },
      signal: (from, session, payload) => this.#handlers?.signal(from, session, payload),
      offered: (iceServers) => this.#handlers?.offered?.(iceServers),
      relay: (from, payload) => this.#handlers?.relay(from, payload),
      drained: () => this.#handlers?.drained(),
      refused: (error) => {
        if (error.code === "duplicate-node" && this.#rooms.size > 1) this.#onTwin(room);
        else if (this.#options.seeds.includes(address)) this.#handlers?.refused(error);
      },
    });
  }

  #onRoom(room: Room, members: Room["members"], seed: Room["seed"]): void {
    room.members = members;
    room.seed = seed;
    const joined = this.#joined();
    if (joined.length === 0) {
      this.#routes.clear();
      return this.#handlers?.down();
    }
    const seeds = joined.flatMap((each) => each.seed ?? []);
    const present = new Set(joined.flatMap((each) => [...(each.members ?? [])]));
    for (const node of new Set([...this.#routes.keys(), ...seeds, ...present])) this.#route(node);
    this.#handlers?.joined([...present], seeds[0], seeds.slice(1));
  }

  #onAbsent(room: Room, node: NodeId): void {
    room.members?.delete(node);
    this.#route(node);
    if (this.#routes.has(node)) this.#handlers?.present(node);
  }

  /**
   * Chooses the server for a node. A server's own node is reached at that server; others keep their current server for
   * as long as they are present there.
   */
  #route(node: NodeId): void {
    const before = this.#routes.get(node);
    const rooms = [...(before === undefined ? [] : [before]), ...this.#rooms.values()];
    const room = rooms.find(({ seed }) => seed === node) ?? rooms.find(({ members }) => members?.has(node));
    if (room === undefined) this.#routes.delete(node);
    else this.#routes.set(node, room);
    if (before !== undefined && before !== room) this.#handlers?.absent(node);
  }

  /** Suspends a duplicate connection, because two connections to one server would replace each other forever. */
  #onTwin(room: Room): void {
    room.isTwin = true;
    room.client.suspend();
    this.#stopTimer();
    this.#stopTimer = this.#options.clock.after(TWIN_MS, () => {
      if (this.#joined().length === 0) this.#wakeTwins();
    });
  }

  #wakeTwins(): void {
    for (const room of this.#rooms.values()) {
      if (!room.isTwin) continue;
      room.isTwin = false;
      room.client.restart();
    }
  }

  /** For an unknown node, uses any joined server, which will reply that the node is absent. */
  #clientFor(node: NodeId): SignalingClient | undefined {
    return (this.#routes.get(node) ?? this.#joined()[0])?.client;
  }

  #joined(): Room[] {
    return [...this.#rooms.values()].filter(({ members }) => members !== undefined);
  }
}
