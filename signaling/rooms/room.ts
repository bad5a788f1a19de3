/**
 * Tracks which nodes are present in each cluster's room, and routes messages to their sockets. The class does no I/O:
 * each method takes an event and returns the messages for the server to send.
 *
 * `admission.ts` decides who enters a room. A socket stays there until it leaves, closes, or is evicted or replaced. A
 * cluster may have a seed, the server's own node, which needs no socket. An empty room is deleted unless it has a seed.
 *
 * A guest's id names its person, so a guest is known only to members and to the sockets that it has addressed. In a
 * room with a seed, a guest in turn knows only members. Elsewhere nobody can prove anything, so it may dial any node.
 * Guests and light clients never link to each other, so they are not told of each other, and the cost of their joins
 * does not grow with their number.
 */

import type { Millis, NodeId } from "../../src/core/dynamo/protocol/identifiers.ts";
import type { JoinTicket } from "../../src/host/wire/join-ticket.ts";
import type { ServerMessage, SignalingErrorCode } from "../../src/host/wire/signaling.ts";
import { ROOM_MEMBERS_MAX } from "../../src/host/wire/signaling.ts";
import { mayBeMember } from "../../src/host/browser/light-ids.ts";
import { isGuestId } from "../../src/core/dynamo/protocol/person.ts";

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
  readonly ticket: JoinTicket;
  /** What the socket has proved. A light client with the secret counts as a member. */
  rank: "stranger" | "guest" | "member";
  /** An unlisted socket is told only of the seed, and nobody is told of it. */
  isListed: boolean;
}

/** The session reported in `undeliverable` for a relay envelope, whose real session the server does not read. */
export const RELAY_SESSION = "relay";

/** Learns of the places that have proved themselves, or need not. `others` returns the room's other such places. */
export interface RoomWatcher {
  onTrusted(place: Place, others: () => readonly Place[]): RoomSend[];
  onLeft(place: Place, others: () => readonly Place[]): RoomSend[];
}

interface Room {
  readonly cluster: string;
  readonly members: Map<NodeId, SocketId>;
  /** The places whose ids are not those of guests or light clients. */
  readonly replicas: Set<Place>;
  /** In the order in which they became strangers. */
  readonly strangers: Set<Place>;
  seed: NodeId | undefined;
}

export class Rooms {
  readonly #rooms = new Map<string, Room>();
  readonly #places = new Map<SocketId, Place>();
  /** The sockets that each guest has addressed, unless they knew of it already. */
  readonly #addressed = new WeakMap<Place, WeakSet<Place>>();
  readonly #watcher: RoomWatcher | undefined;

  constructor(watcher?: RoomWatcher) {
    this.#watcher = watcher;
  }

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

  sizeOf(cluster: string): number {
    return this.#rooms.get(cluster)?.members.size ?? 0;
  }

  /** Oldest first. */
  strangersIn(cluster: string): ReadonlySet<Place> {
    return this.#rooms.get(cluster)?.strangers ?? new Set();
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
    if (mayBeMember(node)) room.replicas.add(place);
    this.setRank(place, place.rank);
    this.#places.set(socket, place);
    // This precedes `joined`, after which a page may found the cluster anew and take it for empty.
    if (room.seed === undefined) sends.push(...this.#tellWatcher("onTrusted", place));
    sends.push(...this.#joined(room, node, socket));
    for (const other of this.#watchersOf(place)) sends.push(present(other, place));
    return sends;
  }

  /** Records what a socket has proved, lists it, and makes the introductions that follow. */
  promote(place: Place, rank: Place["rank"]): RoomSend[] {
    const [watchers, known] = [new Set(this.#watchersOf(place)), new Set(this.#knownTo(place))];
    this.setRank(place, rank);
    place.isListed = true;
    return [
      ...this.#tellWatcher("onTrusted", place),
      ...this.#watchersOf(place).flatMap((other) => (watchers.has(other) ? [] : present(other, place))),
      ...this.#knownTo(place).flatMap((other) => (known.has(other) ? [] : present(place, other))),
    ];
  }

  setRank(place: Place, rank: Place["rank"]): void {
    const { strangers } = this.#rooms.get(place.cluster)!;
    place.rank = rank;
    if (rank === "stranger") strangers.add(place);
    else strangers.delete(place);
  }

  evict({ socket }: Place, code: SignalingErrorCode, message: string): RoomSend[] {
    return [...refusal(socket, code, message), ...this.left(socket)];
  }

  /** The forwarded `from` is always the node id with which the socket joined, regardless of the message. */
  signal(socket: SocketId, to: NodeId, session: string, payload: string): RoomSend[] {
    const place = this.#places.get(socket);
    if (place === undefined) return [notJoined(socket)];
    const target = this.#target(place, to);
    if (target === undefined) return [messageTo(socket, { type: "undeliverable", to, session })];
    return [
      ...this.#introduce(place, target),
      messageTo(target.socket, { type: "signal", from: place.node, session, payload }),
    ];
  }

  relay(socket: SocketId, to: NodeId, bytes: Uint8Array): RoomSend[] {
    const place = this.#places.get(socket);
    if (place === undefined) return [notJoined(socket)];
    const { cluster, node: from } = place;
    const room = this.#rooms.get(cluster)!;
    if (to === room.seed) return [{ kind: "relay-to-seed", cluster, from, bytes }];
    const target = this.#target(place, to);
    if (target === undefined) return [messageTo(socket, { type: "undeliverable", to, session: RELAY_SESSION })];
    return [...this.#introduce(place, target), { kind: "relay", socket: target.socket, from, bytes }];
  }

  /** Removes a socket that has left or closed. Does nothing if the socket is not in a room. */
  left(socket: SocketId): RoomSend[] {
    const place = this.#places.get(socket);
    if (place === undefined) return [];
    const { cluster, node } = place;
    const room = this.#rooms.get(cluster)!;
    this.#places.delete(socket);
    room.members.delete(node);
    room.replicas.delete(place);
    room.strangers.delete(place);
    if (room.members.size === 0 && room.seed === undefined) this.#rooms.delete(room.cluster);
    const sends = this.#tellWatcher("onLeft", place);
    for (const other of this.#watchersOf(place)) sends.push(messageTo(other.socket, { type: "absent", node }));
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

  #tellWatcher(event: keyof RoomWatcher, place: Place): RoomSend[] {
    const isTrusted = ({ rank }: Place) => rank !== "stranger" || this.seedOf(place.cluster) === undefined;
    const others = () => this.placesIn(place.cluster).filter((other) => other !== place && isTrusted(other));
    return this.#watcher?.[event](place, others) ?? [];
  }

  #make(cluster: string): Room {
    const room: Room = { cluster, members: new Map(), replicas: new Set(), strangers: new Set(), seed: undefined };
    this.#rooms.set(cluster, room);
    return room;
  }

  #joined(room: Room, node: NodeId, socket: SocketId): RoomSend[] {
    const members = this.#knownTo(this.#places.get(socket)!).map((other) => other.node);
    // Tabs of every version reject a longer list, so the remaining members are announced one by one.
    const further = members
      .splice(ROOM_MEMBERS_MAX)
      .map((other) => messageTo(socket, { type: "present", node: other }));
    return [messageTo(socket, { type: "joined", node, members, seed: room.seed ?? null }), ...further];
  }

  /** The recipient of a signal or a relayed frame. A guest is absent for those who do not know it. */
  #target(from: Place, to: NodeId): Place | undefined {
    const target = this.holderOf(from.cluster, to);
    return target && isGuestId(to) && !this.#mayKnow(from, target) ? undefined : target;
  }

  /** Announces a guest to a socket that it addresses, because a tab replies through a server that lists the peer. */
  #introduce(from: Place, target: Place): RoomSend[] {
    if (!isGuestId(from.node) || !mayBeMember(target.node) || this.#mayKnow(target, from)) return [];
    this.#addressed.set(from, (this.#addressed.get(from) ?? new WeakSet()).add(target));
    return from.isListed && target.isListed ? [present(target, from)] : [];
  }

  #mayKnow(watcher: Place, subject: Place): boolean {
    if (isGuestId(subject.node))
      return watcher.rank === "member" || this.#addressed.get(subject)?.has(watcher) === true;
    return !isGuestId(watcher.node) || subject.rank === "member" || this.seedOf(subject.cluster) === undefined;
  }

  #watchersOf(place: Place): Place[] {
    return this.#others(place).filter((other) => this.#mayKnow(other, place));
  }

  #knownTo(place: Place): Place[] {
    return this.#others(place).filter((other) => this.#mayKnow(place, other));
  }

  /** The listed places to which this one might link. */
  #others(place: Place): Place[] {
    if (!place.isListed) return [];
    const { cluster, node } = place;
    const others = mayBeMember(node) ? this.placesIn(cluster) : [...(this.#rooms.get(cluster)?.replicas ?? [])];
    return others.filter((other) => other.isListed && other !== place);
  }
}

const messageTo = (socket: SocketId, message: ServerMessage): RoomSend => ({ kind: "message", socket, message });
const present = ({ socket }: Place, { node }: Place): RoomSend => messageTo(socket, { type: "present", node });

export function refusal(socket: SocketId, code: SignalingErrorCode, message: string): RoomSend[] {
  return [messageTo(socket, { type: "error", code, message }), { kind: "close", socket }];
}

function notJoined(socket: SocketId): RoomSend {
  const message = "Join a cluster's room before sending other messages. The message was dropped.";
  return messageTo(socket, { type: "error", code: "not-joined", message });
}
