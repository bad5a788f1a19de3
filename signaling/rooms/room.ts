/**
 * Rooms: which nodes are present in which cluster, and which socket a message goes to. It takes an event and
 * returns what to send; the server sends it.
 *
 * A socket is first in no room, in one after `join`, and then gone. If a second socket joins as the same node, it
 * replaces the first: after a reload the old socket may still be open. A cluster may have a seed, the server's own
 * node, which needs no socket. A room without members is deleted, unless it has a seed.
 */

import type { NodeId } from "../../src/core/protocol/identifiers.ts";
import type { ServerMessage, SignalingErrorCode } from "../../src/wire/signaling.ts";
import { ROOM_MEMBERS_MAX } from "../../src/wire/signaling.ts";

/** The server's own number for a socket. */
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
  | /** Only after everything before it was sent. */ { readonly kind: "close"; readonly socket: SocketId };

export interface RoomLimits {
  readonly membersMax: number;
  readonly roomsMax: number;
}

/** A lecture hall of 250, each with a dead socket that has not been noticed yet. */
export const defaultRoomLimits: RoomLimits = { membersMax: 500, roomsMax: 1_000 };

/** The session in an `undeliverable` that answers a relay envelope: the server cannot read the real one. */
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
      return refusal(socket, "too-many-rooms", "This server holds as many rooms as it may. Try again later.");
    if (existing?.seed === node)
      return refusal(
        socket,
        "duplicate-node",
        "This node id is the server's own. Start this tab with an identity of its own.",
      );
    if (existing !== undefined && replaced === undefined && existing.members.size >= this.#limits.membersMax)
      return refusal(
        socket,
        "room-full",
        `This cluster's room has ${this.#limits.membersMax} nodes already, as many as it may. Close a tab of this ` +
          "cluster first.",
      );

    const sends: RoomSend[] = [];
    const room = existing ?? this.#make(cluster);
    if (replaced !== undefined) {
      this.#places.delete(replaced);
      sends.push(
        ...refusal(replaced, "duplicate-node", "Another connection joined as this same node and replaces this one."),
      );
    }
    room.members.set(node, socket);
    this.#places.set(socket, { room, node });
    sends.push(...this.#joined(room, node, socket));
    for (const other of this.#others(room, node)) sends.push(tell(other, { type: "present", node }));
    return sends;
  }

  /** `from` is always the node as which the socket joined, whatever the message says. */
  signal(socket: SocketId, to: NodeId, session: string, payload: string): RoomSend[] {
    const place = this.#places.get(socket);
    if (place === undefined) return [notJoined(socket)];
    const target = place.room.members.get(to);
    if (target === undefined) return [tell(socket, { type: "undeliverable", to, session })];
    return [tell(target, { type: "signal", from: place.node, session, payload })];
  }

  relay(socket: SocketId, to: NodeId, bytes: Uint8Array): RoomSend[] {
    const place = this.#places.get(socket);
    if (place === undefined) return [notJoined(socket)];
    const { room, node: from } = place;
    if (to === room.seed) return [{ kind: "relay-to-seed", cluster: room.cluster, from, bytes }];
    const target = room.members.get(to);
    if (target === undefined) return [tell(socket, { type: "undeliverable", to, session: RELAY_SESSION })];
    return [{ kind: "relay", socket: target, from, bytes }];
  }

  /** The socket has left or is closed. Does nothing if it is in no room. */
  left(socket: SocketId): RoomSend[] {
    const place = this.#places.get(socket);
    if (place === undefined) return [];
    const { room, node } = place;
    this.#places.delete(socket);
    room.members.delete(node);
    if (room.members.size === 0 && room.seed === undefined) this.#rooms.delete(room.cluster);
    const sends = this.#others(room, node).map((other) => tell(other, { type: "absent", node }));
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
    // Tabs of every version refuse a longer list.
    const further = members.splice(ROOM_MEMBERS_MAX).map((other) => tell(socket, { type: "present", node: other }));
    return [tell(socket, { type: "joined", node, members, seed: room.seed ?? null }), ...further];
  }

  #others(room: Room, node: NodeId): SocketId[] {
    return [...room.members].filter(([member]) => member !== node).map(([, socket]) => socket);
  }
}

const tell = (socket: SocketId, message: ServerMessage): RoomSend => ({ kind: "message", socket, message });

function refusal(socket: SocketId, code: SignalingErrorCode, message: string): RoomSend[] {
  return [tell(socket, { type: "error", code, message }), { kind: "close", socket }];
}

function notJoined(socket: SocketId): RoomSend {
  const message = "Join a cluster's room before anything else. The message was dropped.";
  return tell(socket, { type: "error", code: "not-joined", message });
}
