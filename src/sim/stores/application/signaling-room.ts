/**
 * The room of a signaling server that keeps no data. Neither end of a socket is told of a silence: the page goes on
 * believing its last list of nodes, and the server goes on listing the page, until their own timeouts.
 */

import type { Prng } from "../../../base/prng.ts";
import type { Millis, NodeId } from "../../../core/dynamo/protocol/identifiers.ts";
import type { Clock } from "../../../host/driver/ports.ts";
import type { KnownVisits } from "../../../host/wire/known-visits.ts";
import { VisitLog } from "../../../host/wire/visit-log.ts";

const TICK_MS: Millis = 100;
/** A page probes after 30 quiet seconds, some of which have passed when a silence begins, and then waits for 10. */
const PAGE_TIMEOUT_MS = [10_000, 40_000] as const;
/** The server pings every 15 seconds, and drops a socket that has been quiet for 27. */
const SERVER_TIMEOUT_MS = [12_000, 42_000] as const;
const RETRY_MS = [250, 5_000] as const;

export interface Visitor {
  readonly self: NodeId;
  readonly isLight: boolean;
  readonly line: { readonly silence: string; readonly isUnplugged: boolean };
  /** Gets the other nodes in the room, or undefined when the page has lost the server. */
  onRoom(present: readonly NodeId[] | undefined): void;
  readonly knownVisits: KnownVisits;
  /** `knownVisits` has got news. */
  onVisits(): void;
}

interface Socket {
  readonly visitor: Visitor;
  isJoined: boolean;
  isListed: boolean;
  isClosed: boolean;
  retryAt: Millis;
  heardAt: Millis;
  /** Whether the page has the latest news of the visits. */
  isTold: boolean;
  /** Set during a silence. */
  timeouts?: { readonly pageAt: Millis; readonly serverAt: Millis } | undefined;
}

export class SignalingRoom {
  readonly #clock: Clock;
  readonly #prng: Prng;
  readonly #sockets = new Set<Socket>();
  /** The sockets of the members that the log has in the room. */
  #holders = new Map<NodeId, Socket>();
  #log: VisitLog;

  constructor(clock: Clock, prng: Prng) {
    this.#clock = clock;
    this.#prng = prng;
    this.#log = new VisitLog(() => clock.wall());
    this.#tick();
  }

  /** Restarts the server, which forgets all visits. The pages join again within seconds. */
  restart(): void {
    this.#log = new VisitLog(() => this.#clock.wall());
    this.#holders.clear();
    for (const socket of this.#sockets) {
      socket.isJoined = socket.isListed = false;
      socket.retryAt = this.#clock.now() + this.#prng.between(...RETRY_MS);
    }
  }

  /** Returns the function that closes the socket. */
  enter(visitor: Visitor): () => void {
    const socket: Socket = {
      visitor,
      isJoined: false,
      isListed: false,
      isClosed: false,
      isTold: false,
      retryAt: 0,
      heardAt: 0,
    };
    this.#sockets.add(socket);
    return () => {
      socket.isClosed = true;
      if (visitor.line.silence !== "none") return;
      // The close has left the device, so a silence that begins before the next tick cannot hold it back.
      socket.heardAt = this.#clock.now();
      this.#sockets.delete(socket);
    };
  }

  #tick(): void {
    for (const socket of this.#sockets) this.#advance(socket);
    const listed = [...new Set([...this.#sockets].flatMap(({ isListed, visitor }) => (isListed ? visitor.self : [])))];
    this.#recordVisits();
    for (const socket of this.#sockets) {
      const { visitor, isJoined, isClosed, timeouts } = socket;
      if (isClosed) continue;
      this.#tellVisits(socket);
      if (!isJoined) visitor.onRoom(undefined);
      else if (timeouts === undefined) visitor.onRoom(listed.filter((node) => node !== visitor.self));
    }
    this.#clock.after(TICK_MS, () => this.#tick());
  }

  #recordVisits(): void {
    const members = [...this.#sockets].filter(({ isListed, visitor }) => isListed && !visitor.isLight);
    const [before, holders] = [this.#holders, new Map(members.map((socket) => [socket.visitor.self, socket]))];
    const left = [...before].filter(([node, socket]) => holders.get(node) !== socket);
    const arrived = [...holders].filter(([node, socket]) => before.get(node) !== socket);
    for (const [node, { heardAt }] of left) this.#log.leave("", node, this.#clock.now() - heardAt);
    for (const [node] of arrived) this.#log.arrive("", node);
    if (left.length + arrived.length > 0) for (const socket of this.#sockets) socket.isTold = false;
    this.#holders = holders;
  }

  #tellVisits(socket: Socket): void {
    const { visitor, isJoined, isTold, timeouts } = socket;
    if (!isJoined) {
      socket.isTold = false;
      return visitor.knownVisits.onLost();
    }
    if (timeouts !== undefined) return;
    socket.heardAt = this.#clock.now();
    if (isTold) return visitor.knownVisits.onHeard();
    socket.isTold = true;
    visitor.knownVisits.onNews(this.#log.report(""));
    visitor.onVisits();
  }

  #advance(socket: Socket): void {
    const { line } = socket.visitor;
    const now = this.#clock.now();
    const after = ([min, max]: readonly [Millis, Millis]) => now + this.#prng.between(min, max);
    if (line.silence !== "none") {
      socket.timeouts ??= { pageAt: after(PAGE_TIMEOUT_MS), serverAt: after(SERVER_TIMEOUT_MS) };
      if (line.isUnplugged || now >= socket.timeouts.pageAt) socket.isJoined = false;
      if (now >= socket.timeouts.serverAt) socket.isListed = false;
    } else if (socket.isClosed) this.#sockets.delete(socket);
    else if (socket.timeouts !== undefined) {
      socket.timeouts = undefined;
      socket.isJoined &&= socket.isListed;
      socket.retryAt = after(RETRY_MS);
    } else if (now >= socket.retryAt) socket.isJoined = socket.isListed = true;
  }
}
