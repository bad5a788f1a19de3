/**
 * The addresses of the cluster's servers: which ones this server dials, and which ones pages may be given. A server is
 * dialled at its peer address if it has one, and otherwise at its public address.
 *
 * Limits: one entry for each visit of `ClusterRooms`.
 */

import type { NodeId } from "../../core/dynamo/protocol/identifiers.ts";
import { type ServerNews, isLoopback, isServerAddress } from "../../host/wire/signaling-news.ts";
import type { ClusterRooms } from "../../../signaling/seed/cluster-rooms.ts";
import { parsePeerReport } from "./server-report.ts";

/** Follows a stored address that pages must not get. */
const HIDDEN = "#peer";

/** All of these are WebSocket addresses. */
export interface OwnAddresses {
  /** For a page on this computer. */
  readonly local: string;
  readonly announced: string;
  readonly peer: string | undefined;
}

export class ServerDirectory {
  readonly #rooms: ClusterRooms;
  readonly #own: OwnAddresses;
  /** The visited addresses that pages must not get, each with the public address of its server if that is known. */
  readonly #hidden = new Map<string, string | undefined>();

  constructor(rooms: ClusterRooms, own: OwnAddresses) {
    this.#rooms = rooms;
    this.#own = own;
  }

  /** The seeds of invites and grants. */
  get forPages(): string[] {
    const others = this.#others.flatMap((at) => (this.#hidden.has(at) ? (this.#hidden.get(at) ?? []) : at));
    return [...new Set([this.#own.local, ...others])];
  }

  /** What the next start passes to `open`. */
  get toStore(): string[] {
    return this.#others.map((at) => (this.#hidden.has(at) ? at + HIDDEN : at));
  }

  get #others(): string[] {
    return this.#rooms.addresses.filter((at) => !this.#isOwn(at));
  }

  /** Dials the stored addresses and those of an invite. */
  open(addresses: readonly string[]): void {
    for (const stored of addresses) {
      const at = stored.replace(HIDDEN, "");
      if (!isServerAddress(at) || this.#isOwn(at)) continue;
      if (at !== stored || this.#own.peer !== undefined) this.#hidden.set(at, undefined);
      this.#rooms.visit(at);
    }
  }

  /** Returns whether `toStore` has changed. */
  onNews(self: NodeId, { servers, report }: ServerNews): boolean {
    const peerAddresses = parsePeerReport(report)?.addresses;
    // A server sends its peer addresses only once it knows that this node is a server too.
    if (report !== undefined && peerAddresses === undefined) return false;
    const before = this.toStore.join();
    for (const { node, address } of servers) {
      if (node === self) continue;
      const peer = peerAddresses?.[node];
      const isShared = servers.some((other) => other.node !== node && other.address === address);
      // A server with a loopback address cannot be dialled from another computer. It connects to this server itself.
      const isElsewhere = isLoopback(address) && !isLoopback(this.#own.announced);
      const at = peer ?? (isElsewhere || isShared || this.#rooms.isVisited(node) ? undefined : address);
      if (at !== undefined && !this.#isOwn(at)) this.#rooms.visit(at, node);
      for (const visited of this.#rooms.addressesOf(node))
        if (visited === address) this.#hidden.delete(visited);
        else if (peer !== undefined || (isShared && this.#own.local === address)) this.#hidden.set(visited, address);
    }
    for (const at of this.#hidden.keys()) if (!this.#others.includes(at)) this.#hidden.delete(at);
    return this.toStore.join() !== before;
  }

  #isOwn(address: string): boolean {
    return Object.values(this.#own).includes(address);
  }
}
