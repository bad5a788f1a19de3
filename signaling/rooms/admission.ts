/**
 * Decides which sockets get a place in a room, and which socket holds a node id. Like `Rooms`, it does no I/O.
 *
 * In the room of the server's own cluster, a socket is a stranger until its ticket or its link to the seed proves that
 * it is a member or a guest. Strangers have `strangersMax` places of their own, and a newcomer evicts the oldest,
 * so every newcomer gets the chance to prove itself. If the proved places are full, a member evicts the newest guest.
 * If the server is full, its own cluster evicts the newest socket of another cluster.
 *
 * Limits: without a cluster's secret the server cannot tell members from strangers, so places in other rooms are first
 * come, first served. The keys of the last GUEST_KEYS_FACTOR × `membersMax` guests are kept in memory.
 *
 * If a stranger takes an id while its owner is disconnected, a member or a server gets it back at once. So does a light
 * client or guest in the server's own cluster; elsewhere it needs a reload, which gives it a new id.
 */

import { createHash, timingSafeEqual } from "node:crypto";
import { LatestMap } from "../../src/base/bounded-map.ts";
import { isGuestId } from "../../src/core/dynamo/protocol/person.ts";
import type { Millis, NodeId } from "../../src/core/dynamo/protocol/identifiers.ts";
import { type JoinTicket, memberToken } from "../../src/host/wire/join-ticket.ts";
import { type Place, type RoomSend, type Rooms, type SocketId, refusal } from "./room.ts";

export interface RoomLimits {
  /** The places for proved members and guests in the room of the server's own cluster. */
  readonly membersMax: number;
  /** The further places in that room. */
  readonly strangersMax: number;
  /** The places in any other room. Anybody can fill it, and each join then costs a message to every socket in it. */
  readonly foreignRoomMax: number;
  readonly roomsMax: number;
  /** The places in all rooms together. */
  readonly socketsMax: number;
  /**
   * Beyond this many strangers in the server's own cluster, a newcomer is not listed until it has proved itself.
   * Otherwise every join of a crowd would cost a message to each socket in the room.
   */
  readonly listedStrangersMax: number;
  /** How long a stranger in the server's own cluster keeps its id against other strangers. */
  readonly proveWithinMs: Millis;
}

/** A room holds a lecture hall of 250 clients, each of which also has a dead socket that is not yet detected. */
export const defaultRoomLimits: RoomLimits = {
  membersMax: 500,
  strangersMax: 500,
  foreignRoomMax: 500,
  roomsMax: 1_000,
  socketsMax: 2_048,
  listedStrangersMax: 32,
  proveWithinMs: 10_000,
};

const GUEST_KEYS_FACTOR = 8;
const SERVER_FULL = "The server is full. Try again later, or tell its operator.";

export interface JoinRequest {
  readonly socket: SocketId;
  readonly cluster: string;
  readonly node: NodeId;
  readonly ticket: JoinTicket;
}

export interface OwnCluster {
  /** Without the secret, only links to the seed prove anything. */
  readonly secret: Uint8Array | undefined;
  readonly isAdmitted: (guest: NodeId) => boolean;
  /** Returns the reason while no guest may enter the room, where it could also meet members. */
  readonly guestRefusal?: (() => string | undefined) | undefined;
}

export interface AdmissionOptions {
  readonly limits: RoomLimits;
  readonly ownClusterOnly: boolean;
  /** Called at every refusal or eviction for lack of space. */
  readonly onFull: (notice: string) => void;
}

export class Admission {
  readonly #rooms: Rooms;
  readonly #options: AdmissionOptions;
  readonly #own = new Map<string, OwnCluster>();
  /** A guest's id is not the hash of its key, so the server remembers the key with which a guest was admitted. */
  readonly #guestKeys: LatestMap<NodeId, string>;

  constructor(rooms: Rooms, options: AdmissionOptions) {
    this.#rooms = rooms;
    this.#options = options;
    this.#guestKeys = new LatestMap(GUEST_KEYS_FACTOR * options.limits.membersMax);
  }

  /** Sockets may have joined while the server was loading its secret, so their tickets are checked now. */
  addOwn(cluster: string, own: OwnCluster): RoomSend[] {
    this.#own.set(cluster, own);
    return this.#rooms.placesIn(cluster).flatMap((place) => {
      const reason = isGuestId(place.node) ? own.guestRefusal?.() : undefined;
      return reason === undefined ? this.#checkToken(place) : this.#rooms.evict(place, "room-full", reason);
    });
  }

  /** Returns undefined if the request has to wait: for the server to start, or for the holder of its id to go. */
  join(request: JoinRequest, now: Millis): RoomSend[] | undefined {
    const { socket, cluster, node } = request;
    if (!this.#serves(cluster)) return this.#own.size > 0 ? this.refuse(request) : undefined;
    if (this.#rooms.seedOf(cluster) === node)
      return refusal(
        socket,
        "duplicate-node",
        "This node id belongs to the server. Start this tab with a different identity.",
      );
    const reason = isGuestId(node) ? this.#own.get(cluster)?.guestRefusal?.() : undefined;
    // A page treats this like a full room: it stays offline, keeps its writes, and tries again.
    if (reason !== undefined) return refusal(socket, "room-full", reason);
    const holder = this.#rooms.holderOf(cluster, node);
    if (holder !== undefined && !this.#mayReplace(request, holder, now)) return undefined;
    const refused = holder === undefined ? this.#refuseIfFull(request) : undefined;
    if (refused !== undefined) return refused;
    const sends = holder === undefined && this.#own.has(cluster) ? this.#makeSpace(cluster) : [];
    const isListed =
      !this.#own.has(cluster) || this.#rooms.strangersIn(cluster).size < this.#options.limits.listedStrangersMax;
    const place: Place = { ...request, rank: "stranger", isListed, joinedAt: now };
    return [...sends, ...this.#rooms.enter(place), ...this.#checkToken(place)];
  }

  /** Ends the wait of a request that `join` did not accept. */
  refuse({ socket, cluster }: JoinRequest): RoomSend[] {
    if (this.#serves(cluster))
      return refusal(
        socket,
        "id-in-use",
        "Another connection is using this node id. If this persists, reload the page.",
      );
    // The server is still starting. Without an error message, the client retries soon.
    if (this.#own.size === 0) return [{ kind: "close", socket }];
    const message = "This server serves only its own cluster. Use its invite link, or another server.";
    return refusal(socket, "other-cluster", message);
  }

  onProved(place: Place): RoomSend[] {
    if (place.rank !== "stranger") return [];
    const { cluster, node, ticket } = place;
    const space = this.#provedSpaceFor(place);
    if (space === "none") return this.#rooms.evict(place, "room-full", this.#reportRoomFull(cluster));
    const rank = isGuestId(node) ? "guest" : "member";
    if (rank === "guest") this.#guestKeys.set(node, ticket.key);
    const sends = space === "free" ? [] : this.#rooms.evict(space, "room-full", this.#reportRoomFull(cluster));
    return [...sends, ...this.#rooms.promote(place, rank)];
  }

  #serves(cluster: string): boolean {
    return !this.#options.ownClusterOnly || this.#own.has(cluster);
  }

  #mayReplace(request: JoinRequest, holder: Place, now: Millis): boolean {
    if (this.#hasToken(request)) return true;
    // A node's key outlives a new secret, and an excluded member may have seen that key at its own server.
    if (this.#hasToken(holder)) return false;
    if (request.ticket.key === holder.ticket.key) return true;
    if (this.#ownsId(request)) return true;
    const isOverdue = holder.rank === "stranger" && now - holder.joinedAt >= this.#options.limits.proveWithinMs;
    return isOverdue && this.#own.has(holder.cluster) && !this.#ownsId(holder);
  }

  #ownsId({ node, ticket }: JoinRequest): boolean {
    if (isGuestId(node)) return this.#guestKeys.get(node) === ticket.key;
    return createHash("sha256").update(ticket.key, "hex").digest("hex").startsWith(node);
  }

  #hasToken({ cluster, node, ticket }: JoinRequest): boolean {
    const secret = this.#own.get(cluster)?.secret;
    if (secret === undefined || ticket.token === "") return false;
    return timingSafeEqual(Buffer.from(ticket.token), Buffer.from(memberToken(cluster, node, secret)));
  }

  #checkToken(place: Place): RoomSend[] {
    return this.#hasToken(place) ? this.onProved(place) : [];
  }

  #refuseIfFull(request: JoinRequest): RoomSend[] | undefined {
    const { socket, cluster } = request;
    const { foreignRoomMax, roomsMax, socketsMax } = this.#options.limits;
    const isOwn = this.#own.has(cluster);
    const present = this.#rooms.sizeOf(cluster);
    if (isOwn ? this.#provedSpaceFor(request) === "none" : present >= foreignRoomMax)
      return refusal(socket, "room-full", this.#reportRoomFull(cluster));
    const hasSpace = this.#rooms.places.size < socketsMax && (present > 0 || this.#rooms.size < roomsMax);
    return isOwn || hasSpace ? undefined : refusal(socket, "too-many-rooms", this.#reportServerFull());
  }

  /** Whether a proved place is available to this node, or else the guest that would have to give up its place. */
  #provedSpaceFor({ cluster, node }: JoinRequest): "free" | "none" | Place {
    const rooms = this.#rooms;
    const isFree = () => rooms.sizeOf(cluster) - rooms.strangersIn(cluster).size < this.#options.limits.membersMax;
    if (isFree()) return "free";
    const places = rooms.placesIn(cluster);
    const own = this.#own.get(cluster);
    // A guest that was revoked, has expired or has closed its link may keep its socket open.
    for (const place of places)
      if (place.rank === "guest" && !own?.isAdmitted(place.node)) rooms.setRank(place, "stranger");
    if (isFree()) return "free";
    return isGuestId(node) ? "none" : (places.findLast(({ rank }) => rank === "guest") ?? "none");
  }

  #makeSpace(cluster: string): RoomSend[] {
    const { strangersMax, socketsMax } = this.#options.limits;
    const strangers = this.#rooms.strangersIn(cluster);
    if (strangers.size >= strangersMax) {
      this.#options.onFull(
        `The cluster's room is full of connections that have shown no valid invite (limit: ${strangersMax}). The ` +
          "oldest are closed, so members and guests still get in.",
      );
      return this.#rooms.evict(strangers.values().next().value!, "room-full", SERVER_FULL);
    }
    if (this.#rooms.places.size < socketsMax) return [];
    const foreign = [...this.#rooms.places.values()].findLast((place) => !this.#own.has(place.cluster));
    return foreign === undefined ? [] : this.#rooms.evict(foreign, "too-many-rooms", this.#reportServerFull());
  }

  /** Tells the operator, and returns the message for the client. */
  #reportRoomFull(cluster: string): string {
    const isOwn = this.#own.has(cluster);
    const limit = this.#options.limits[isOwn ? "membersMax" : "foreignRoomMax"];
    this.#options.onFull(
      isOwn
        ? `The cluster's room is full (limit: ${limit} members and guests). Further guests are refused, and ` +
            "members take the places of guests. Raise --connection-limit (the option `connectionsMax`) or, if you " +
            "expect fewer guests, revoke their link."
        : `The room of another cluster is full (limit: ${limit} connections), and its new tabs are refused.`,
    );
    return `The server is full: this cluster's room has reached its limit of ${limit} nodes. Try again later.`;
  }

  /** Tells the operator, and returns the message for the client. */
  #reportServerFull(): string {
    const { socketsMax, roomsMax } = this.#options.limits;
    this.#options.onFull(
      `The server is full (limits: ${socketsMax} connections, ${roomsMax} rooms). Its own cluster still gets in, ` +
        "but others are refused. To serve no others, use --own-cluster-only (the option `ownClusterOnly`).",
    );
    return SERVER_FULL;
  }
}
