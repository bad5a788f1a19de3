/**
 * Limits the connections of an HTTP server. Node's `maxConnections` refuses the newest connection, so idle connections
 * could keep everybody else out. This limit closes the connection whose last request is oldest instead. WebSockets
 * count towards the limit but are never closed here; `rooms/admission.ts` decides about them.
 */

import type { IncomingMessage, Server } from "node:http";
import type { Socket } from "node:net";

export class ConnectionLimit {
  readonly #all = new Set<Socket>();
  /** Least recently used first. Keyed by address, because with HTTPS a request has a different socket object. */
  readonly #evictable = new Map<string, Socket>();

  constructor(http: Server, connectionsMax: number, onFull: (notice: string) => void) {
    http.on("connection", (socket) => {
      const name = nameOf(socket);
      this.#all.add(socket);
      this.#evictable.set(name, socket);
      socket.once("close", () => this.#forget(name, socket));
      if (this.#all.size <= connectionsMax) return;
      const [oldestName, oldest] = this.#evictable.entries().next().value!;
      this.#forget(oldestName, oldest);
      oldest.destroy();
      onFull(`The server is full of HTTP connections (limit: ${connectionsMax}). The oldest are closed for new ones.`);
    });
    http.on("request", (request) => {
      const name = nameOf(request.socket);
      const socket = this.#evictable.get(name);
      if (this.#evictable.delete(name)) this.#evictable.set(name, socket!);
    });
  }

  onUpgraded(request: IncomingMessage): void {
    this.#evictable.delete(nameOf(request.socket));
  }

  closeAll(): void {
    for (const socket of this.#all) socket.destroy();
  }

  #forget(name: string, socket: Socket): void {
    this.#all.delete(socket);
    if (this.#evictable.get(name) === socket) this.#evictable.delete(name);
  }
}

function nameOf({ localAddress, remoteAddress, remotePort }: Socket): string {
  return `${localAddress} ${remoteAddress} ${remotePort}`;
}
