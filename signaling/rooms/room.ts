/**
 * Tracks which nodes are present in each cluster's room, and routes messages to their sockets. The class does no I/O:
 * each method takes an event and returns the messages for the server to send.
 *
 * A socket is in no room until it sends `join`, and stays in that room until it leaves or closes. A second socket that
 * joins as the same node replaces the first, because the old socket may still be open after a reload. A cluster may
 * have a seed, the server's own node, which needs no socket. An empty room is deleted unless it has a seed.
 */

import type { NodeId } from "../../src/core/protocol/identifiers.ts";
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

export interface RoomLimits {
  readonly membersMax: number;
  readonly roomsMax: number;
}

/** Enough for a lecture hall of 250 clients, each of which also has a dead socket that is not yet detected. */
export const defaultRoomLimits: RoomLimits = { membersMax: 500, roomsMax: 1_000 };

/** The session reported in `undeliverable` for a relay envelope, whose real session the server does not read. */
export const RELAY_SESSION = "relay";

interface Room {
  readonly cluster: string;
  readonly members: Map<NodeId, SocketId>;
  seed: NodeId | undefined;
}

export class Rooms {
  readonly #limits: RoomLimits;
  readonly #rooms = new Map<string, Room>();
  readonly #places = new Map<SocketId, { readonly room: Room; readonly node: NodeId }>();

  constructor(limits: RoomLimits = defaultRoomLimits) {
    this.#limits = limits;
  }

  get size(): number {
    return this.#rooms.size;
  }

  isIn(socket: SocketId): boolean {
    return this.#places.has(socket);
  }

  join(socket: SocketId, cluster: string, node: NodeId): RoomSend[] {
    const existing = this.#rooms.get(cluster);
    const replaced = existing?.members.get(node);
    if (existing === undefined && this.#rooms.size >= this.#limits.roomsMax)
      return refusal(socket, "too-many-rooms", "This server has reached its limit of rooms. Try again later.");
    if (existing?.seed === node)
      return refusal(
        socket,
        "duplicate-node",
        "This node id belongs to the server. Start this tab with a different identity.",
      );
    if (existing !== undefined && replaced === undefined && existing.members.size >= this.#limits.membersMax)
      return refusal(
        socket,
        "room-full",
        `This cluster's room has reached its limit of ${this.#limits.membersMax} nodes. Close a tab of this ` +
          "cluster first.",
      );

    const sends: RoomSend[] = [];
    const room = existing ?? this.#make(cluster);
    if (replaced !== undefined) {
      this.#places.delete(replaced);
      sends.push(
        ...refusal(
          replaced,
          "duplicate-node",
          "Another connection joined with the same node id and replaces this one.",
        ),
      );
    }
    room.members.set(node, socket);
    this.#places.set(socket, { room, node });
    sends.push(...this.#joined(room, node, socket));
    for (const other of this.#others(room, node)) sends.push(messageTo(other, { type: "present", node }));
    return sends;
  }

  /** The forwarded `from` is always the node id with which the socket joined, regardless of the message. */
  signal(socket: SocketId, to: NodeId, session: string, payload: string): RoomSend[] {
    const place = this.#places.get(socket);
    if (place === undefined) return [notJoined(socket)];
    const target = place.room.members.get(to);
    if (target === undefined) return [messageTo(socket, { type: "undeliverable", to, session })];
    return [messageTo(target, { type: "signal", from: place.node, session, payload })];
  }

  relay(socket: SocketId, to: NodeId, bytes: Uint8Array): RoomSend[] {
    const place = this.#places.get(socket);
    if (place === undefined) return [notJoined(socket)];
    const { room, node: from } = place;
    if (to === room.seed) return [{ kind: "relay-to-seed", cluster: room.cluster, from, bytes }];
    const target = room.members.get(to);
    if (target === undefined) return [messageTo(socket, { type: "undeliverable", to, session: RELAY_SESSION })];
    return [{ kind: "relay", socket: target, from, bytes }];
  }

  /** Removes a socket that has left or closed. Does nothing if the socket is not in a room. */
  left(socket: SocketId): RoomSend[] {
    const place = this.#places.get(socket);
    if (place === undefined) return [];
    const { room, node } = place;
    this.#places.delete(socket);
    room.members.delete(node);
    if (room.members.size === 0 && room.seed === undefined) this.#rooms.delete(room.cluster);
    const sends = this.#others(room, node).map((other) => messageTo(other, { type: "absent", node }));
    if (room.seed !== undefined) sends.push({ kind: "seed-absent", cluster: room.cluster, node });
    return sends;
  }

  /** Adds the server's own node to the room. Members that are already there get a new `joined`. */
  attachSeed(cluster: string, seed: NodeId): RoomSend[] {
    const room = this.#rooms.get(cluster) ?? this.#make(cluster);
    room.seed = seed;
    return [...room.members].flatMap(([node, socket]) => this.#joined(room, node, socket));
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

  #make(cluster: string): Room {
    const room: Room = { cluster, members: new Map(), seed: undefined };
    this.#rooms.set(cluster, room);
    return room;
  }

  #joined(room: Room, node: NodeId, socket: SocketId): RoomSend[] {
    const members = [...room.members.keys()].filter((member) => member !== node);
    // Tabs of every version reject a longer list, so the remaining members are announced one by one.
    const further = members
      .splice(ROOM_MEMBERS_MAX)
      .map((other) => messageTo(socket, { type: "present", node: other }));
    return [messageTo(socket, { type: "joined", node, members, seed: room.seed ?? null }), ...further];
  }

  #others(room: Room, node: NodeId): SocketId[] {
    return [...room.members].filter(([member]) => member !== node).map(([, socket]) => socket);
  }
}

const messageTo = (socket: SocketId, message: ServerMessage): RoomSend => ({ kind: "message", socket, message });

function refusal(socket: SocketId, code: SignalingErrorCode, message: string): RoomSend[] {
  return [messageTo(socket, { type: "error", code, message }), { kind: "close", socket }];
}

function notJoined(socket: SocketId): RoomSend {
  const message = "Join a cluster's room before sending other messages. The message was dropped.";
  return messageTo(socket, { type: "error", code: "not-joined", message });
}
