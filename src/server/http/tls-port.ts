/**
 * Serves HTTPS and HTTP on one port. Browser storage is keyed by scheme, host and port. Sharing the port lets this
 * computer keep using `http://localhost`, with its data and no certificate warning, when HTTPS is enabled for phones.
 */

import type { Server } from "node:http";
import type { Socket } from "node:net";
import { createServer } from "node:tls";
import type { Certificate } from "./certificate.ts";

/** The first byte of a TLS handshake. No HTTP method begins with it. */
const HANDSHAKE = 22;

/** Must be called before any other "connection" listener is added to the server. */
export function acceptTls(http: Server, certificate: Certificate, withinMs: number): void {
  const serve = (http.listeners("connection")[0] as (socket: Socket) => void).bind(http);
  const tls = createServer({ ...certificate, handshakeTimeout: withinMs }, (socket) => {
    socket.on("error", () => {});
    serve(socket);
  });
  tls.on("tlsClientError", (_, socket) => socket.destroy());
  http.removeAllListeners("connection").on("connection", (socket: Socket) => {
    const drop = (): void => void socket.destroy();
    socket.setTimeout(withinMs, drop).once("end", drop);
    socket.once("data", (first) => {
      socket.setTimeout(0, drop).off("end", drop).pause().unshift(first);
      if (first[0] === HANDSHAKE) tls.emit("connection", socket);
      else serve(socket.resume());
    });
  });
}
