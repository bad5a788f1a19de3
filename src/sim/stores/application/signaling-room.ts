/**
 * The room of a signaling server that keeps no data. Neither end of a socket is told of a silence: the page goes on
 * believing its last list of nodes, and the server goes on listing the page, until their own timeouts.
 */

import type { Prng } from "../../../base/prng.ts";
import type { Millis, NodeId } from "../../../core/dynamo/protocol/identifiers.ts";
import type { Clock } from "../../../host/driver/ports.ts";

const TICK_MS: Millis = 100;
/** A page probes after 30 quiet seconds, some of which have passed when a silence begins, and then waits for 10. */
const PAGE_TIMEOUT_MS = [10_000, 40_000] as const;
/** The server pings every 15 seconds, and drops a socket that has been quiet for 27. */
const SERVER_TIMEOUT_MS = [12_000, 42_000] as const;
const RETRY_MS = [250, 5_000] as const;

export interface Visitor {
  readonly self: NodeId;
  readonly line: { readonly silence: string; readonly isUnplugged: boolean };
  /** Gets the other nodes in the room, or undefined when the page has lost the server. */
  onRoom(present: readonly NodeId[] | undefined): void;
}

interface Socket {
  readonly visitor: Visitor;
  isJoined: boolean;
  isListed: boolean;
  isClosed: boolean;
  retryAt: Millis;
  /** Set during a silence. */
  timeouts?: { readonly pageAt: Millis; readonly serverAt: Millis } | undefined;
}

export class SignalingRoom {
  readonly #clock: Clock;
  readonly #prng: Prng;
  readonly #sockets = new Set<Socket>();

  constructor(clock: Clock, prng: Prng) {
    this.#clock = clock;
    this.#prng = prng;
    this.#tick();
  }

  /** Returns the function that closes the socket. */
  enter(visitor: Visitor): () => void {
    const socket: Socket = { visitor, isJoined: false, isListed: false, isClosed: false, retryAt: 0 };
    this.#sockets.add(socket);
    return () => void (socket.isClosed = true);
  }

  #tick(): void {
    for (const socket of this.#sockets) this.#advance(socket);
    const listed = [...new Set([...this.#sockets].flatMap(({ isListed, visitor }) => (isListed ? visitor.self : [])))];
    for (const { visitor, isJoined, isClosed, timeouts } of this.#sockets) {
      if (isClosed) continue;
      if (!isJoined) visitor.onRoom(undefined);
      else if (timeouts === undefined) visitor.onRoom(listed.filter((node) => node !== visitor.self));
    }
    this.#clock.after(TICK_MS, () => this.#tick());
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
