/**
 * Receives the WebSocket upgrades of an HTTP server without changing how it answers other requests.
 *
 * Once a server has an "upgrade" listener, Node gives that listener every request with an `Upgrade` header. But Java's
 * `HttpClient` and `curl --http2` merely offer `h2c`, and expect the usual response if it is declined (RFC 9110, 7.8).
 */

import type { IncomingMessage, Server } from "node:http";
import type { Duplex } from "node:stream";
import { Server as TlsServer } from "node:tls";

type UpgradeListener = (request: IncomingMessage, stream: Duplex, head: Buffer) => void;
/** Newer versions of Node have this hook. */
type WithHook = Server & { shouldUpgradeCallback?: (request: IncomingMessage) => boolean };

/** Returns the function that removes the listener. */
export function onWebSocketUpgrade(http: WithHook, listener: UpgradeListener): () => void {
  // If the application has an upgrade listener of its own, other protocols are its business.
  const isDeclined = ({ headers }: IncomingMessage): boolean =>
    headers.upgrade?.toLowerCase() !== "websocket" && http.listenerCount("upgrade") === 1;
  const { shouldUpgradeCallback: before } = http;
  if (before !== undefined)
    http.shouldUpgradeCallback = (request) => !isDeclined(request) && before.call(http, request);
  const onUpgrade: UpgradeListener = (request, stream, head) => {
    if (!isDeclined(request) || !parseAgain(http, request, stream, head)) listener(request, stream, head);
  };
  http.on("upgrade", onUpgrade);
  return () => {
    http.off("upgrade", onUpgrade);
    if (before !== undefined) http.shouldUpgradeCallback = before;
  };
}

/** Returns the connection to the server, with the request but without its offer. Bun cannot do that. */
function parseAgain(http: Server, request: IncomingMessage, stream: Duplex, head: Buffer): boolean {
  if (process.versions["bun"] !== undefined) return false;
  const { method, url, httpVersion, rawHeaders } = request;
  // The connection ends after this response, because each return adds the server's listeners to it once more.
  const lines = [`${method} ${url} HTTP/${httpVersion}`, "Connection: close"];
  for (let i = 0; i < rawHeaders.length; i += 2)
    if (!/^(connection|upgrade)$/i.test(rawHeaders[i]!)) lines.push(`${rawHeaders[i]}: ${rawHeaders[i + 1]}`);
  stream.unshift(Buffer.concat([Buffer.from(`${lines.join("\r\n")}\r\n\r\n`, "latin1"), head]));
  http.emit(http instanceof TlsServer ? "secureConnection" : "connection", stream);
  return true;
}
