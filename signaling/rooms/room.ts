/**
 * Tracks which nodes are present in each cluster's room, and routes messages to their sockets. The class does no I/O:
 * each method takes an event and returns the messages for the server to send.
 *
 * `admission.ts` decides who enters a room. A socket stays there until it leaves, closes, or is evicted or replaced. A
 * cluster may have a seed, the server's own node, which needs no socket. An empty room is deleted unless it has a seed.
 */

import type { Millis, NodeId } from "../../src/core/protocol/identifiers.ts";
import type { JoinTicket } from "../../src/wire/join-ticket.ts";
import type { ServerMessage, SignalingErrorCode } from "../../src/wire/signaling.ts";
import { ROOM_MEMBERS_MAX } from "../../src/wire/signaling.ts";

/** The id that the server assigns to a socket. */
export type SocketId = number;

export type RoomSend =
  | { readonly kind: "message"; readonly socket: SocketId; readonly message: ServerMessage }
  | /** A relay envelope. `from` is added here. */ {
      readonly kind: "relay";
      readonly socket: SocketId;
      readonly from: NodeId;
      readonly bytes: Uint8Array;
    }
  | {
      readonly kind: "relay-to-seed";
      readonly cluster: string;
      readonly from: NodeId;
      readonly bytes: Uint8Array;
    }
  | { readonly kind: "seed-absent"; readonly cluster: string; readonly node: NodeId }
  | /** Closes after the preceding sends. */ { readonly kind: "close"; readonly socket: SocketId };

/** A socket in a room. */
export interface Place {
  readonly socket: SocketId;
  readonly cluster: string;
  readonly node: NodeId;
  readonly joinedAt: Millis;
  ticket?: JoinTicket;
  /** What the socket has proved. A light client with the secret counts as a member. */
  rank: "stranger" | "guest" | "member";
  /** An unlisted socket is told only of the seed, and nobody is told of it. */
  isListed: boolean;
}

/** The session reported in `undeliverable` for a relay envelope, whose real session the server does not read. */
export const RELAY_SESSION = "relay";

interface Room {
  readonly cluster: string;
  readonly members: Map<NodeId, SocketId>;
  seed: NodeId | undefined;
}

export class Rooms {
  readonly #rooms = new Map<string, Room>();
  readonly #places = new Map<SocketId, Place>();

  get size(): number {
    return this.#rooms.size;
  }

  /** Oldest first. */
  get places(): ReadonlyMap<SocketId, Place> {
    return this.#places;
  }

  /** Oldest first. */
  placesIn(cluster: string): Place[] {
    return Array.from(this.#rooms.get(cluster)?.members.values() ?? [], (socket) => this.#places.get(socket)!);
  }

  holderOf(cluster: string, node: NodeId): Place | undefined {
    const socket = this.socketOf(cluster, node);
    return socket === undefined ? undefined : this.#places.get(socket);
  }

  seedOf(cluster: string): NodeId | undefined {
    return this.#rooms.get(cluster)?.seed;
  }

  /** Replaces the socket that holds the same id, if there is one. */
  enter(place: Place): RoomSend[] {
    const { socket, cluster, node } = place;
    const sends = this.#displace(cluster, node);
    const room = this.#rooms.get(cluster) ?? this.#make(cluster);
    room.members.set(node, socket);
    this.#places.set(socket, place);
    sends.push(...this.#joined(room, node, socket));
    for (const other of this.#others(place)) sends.push(messageTo(other.socket, { type: "present", node }));
    return sends;
  }

  /** Introduces an unlisted socket and the rest of its room to each other. */
  list(place: Place): RoomSend[] {
    if (place.isListed) return [];
    place.isListed = true;
    return this.#others(place).flatMap((other) => [
      messageTo(other.socket, { type: "present", node: place.node }),
      messageTo(place.socket, { type: "present", node: other.node }),
    ]);
  }

  evict({ socket }: Place, code: SignalingErrorCode, message: string): RoomSend[] {
    return [...refusal(socket, code, message), ...this.left(socket)];
  }

  /** The forwarded `from` is always the node id with which the socket joined, regardless of the message. */
  signal(socket: SocketId, to: NodeId, session: string, payload: string): RoomSend[] {
    const place = this.#places.get(socket);
    if (place === undefined) return [notJoined(socket)];
    const target = this.socketOf(place.cluster, to);
    if (target === undefined) return [messageTo(socket, { type: "undeliverable", to, session })];
    return [messageTo(target, { type: "signal", from: place.node, session, payload })];
  }

  relay(socket: SocketId, to: NodeId, bytes: Uint8Array): RoomSend[] {
    const place = this.#places.get(socket);
    if (place === undefined) return [notJoined(socket)];
    const { cluster, node: from } = place;
    const room = this.#rooms.get(cluster)!;
    if (to === room.seed) return [{ kind: "relay-to-seed", cluster, from, bytes }];
    const target = room.members.get(to);
    if (target === undefined) return [messageTo(socket, { type: "undeliverable", to, session: RELAY_SESSION })];
    return [{ kind: "relay", socket: target, from, bytes }];
  }

  /** Removes a socket that has left or closed. Does nothing if the socket is not in a room. */
  left(socket: SocketId): RoomSend[] {
    const place = this.#places.get(socket);
    if (place === undefined) return [];
    const { cluster, node } = place;
    const room = this.#rooms.get(cluster)!;
    this.#places.delete(socket);
    room.members.delete(node);
    if (room.members.size === 0 && room.seed === undefined) this.#rooms.delete(room.cluster);
    const sends = this.#others(place).map((other) => messageTo(other.socket, { type: "absent", node }));
    if (room.seed !== undefined) sends.push({ kind: "seed-absent", cluster: room.cluster, node });
    return sends;
  }

  /** Adds the server's own node to the room. Members that are already there get a new `joined`. */
  attachSeed(cluster: string, seed: NodeId): RoomSend[] {
    const sends = this.#displace(cluster, seed);
    const room = this.#rooms.get(cluster) ?? this.#make(cluster);
    room.seed = seed;
    return [...sends, ...[...room.members].flatMap(([node, socket]) => this.#joined(room, node, socket))];
  }

  detachSeed(cluster: string): RoomSend[] {
    const room = this.#rooms.get(cluster);
    if (room === undefined) return [];
    room.seed = undefined;
    if (room.members.size === 0) this.#rooms.delete(cluster);
    return [...room.members].flatMap(([node, socket]) => this.#joined(room, node, socket));
  }

  socketOf(cluster: string, node: NodeId): SocketId | undefined {
    return this.#rooms.get(cluster)?.members.get(node);
  }

  /** The others are told that the node is absent, because their links through the old socket cannot continue. */
  #displace(cluster: string, node: NodeId): RoomSend[] {
    const holder = this.holderOf(cluster, node);
    const message = "Another connection joined with the same node id and replaces this one.";
    return holder === undefined ? [] : this.evict(holder, "duplicate-node", message);
  }

  #make(cluster: string): Room {
    const room: Room = { cluster, members: new Map(), seed: undefined };
    this.#rooms.set(cluster, room);
    return room;
  }

  #joined(room: Room, node: NodeId, socket: SocketId): RoomSend[] {
    const members = this.#others(this.#places.get(socket)!).map((other) => other.node);
    // Tabs of every version reject a longer list, so the remaining members are announced one by one.
    const further = members
      .splice(ROOM_MEMBERS_MAX)
      .map((other) => messageTo(socket, { type: "present", node: other }));
    return [messageTo(socket, { type: "joined", node, members, seed: room.seed ?? null }), ...further];
  }

  #others(place: Place): Place[] {
    return place.isListed ? this.placesIn(place.cluster).filter((other) => other.isListed && other !== place) : [];
  }
}

const messageTo = (socket: SocketId, message: ServerMessage): RoomSend => ({ kind: "message", socket, message });

export function refusal(socket: SocketId, code: SignalingErrorCode, message: string): RoomSend[] {
  return [messageTo(socket, { type: "error", code, message }), { kind: "close", socket }];
}

function notJoined(socket: SocketId): RoomSend {
  const message = "Join a cluster's room before sending other messages. The message was dropped.";
  return messageTo(socket, { type: "error", code: "not-joined", message });
}
