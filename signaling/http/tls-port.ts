/**
 * HTTPS and HTTP on one port. Browsers store data by scheme, host and port, so this computer keeps its address
 * `http://localhost`, with its data and without a warning, when HTTPS is switched on for phones.
 */

import type { Server } from "node:http";
import type { Socket } from "node:net";
import { createServer } from "node:tls";
import type { Certificate } from "./certificate.ts";

/** The first byte of a TLS handshake. No HTTP method begins with it. */
const HANDSHAKE = 22;

/** Call it before the server has listeners for connections other than its own. */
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
