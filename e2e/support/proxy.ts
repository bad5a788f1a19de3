/** A reverse proxy like those in schools: it terminates TLS, serves only one path prefix, and strips that prefix. */

import { once } from "node:events";
import { request as forward } from "node:http";
import { createServer } from "node:https";
import { type AddressInfo, connect } from "node:net";
import type { Duplex } from "node:stream";
import { newCertificate } from "../../src/server/http/certificate.ts";

export interface ReverseProxy {
  readonly port: number;
  /** The URLs of requests outside the prefix. */
  readonly strays: readonly string[];
  /** The number of WebSockets that the proxy has forwarded. */
  sockets(): number;
  /** Keeps the current WebSockets open but stops forwarding their data, as happens after a device has slept. */
  silence(): void;
  close(): void;
}

export async function startProxy(path: string, port: number): Promise<ReverseProxy> {
  const host = "127.0.0.1";
  const strays: string[] = [];
  const streams: Duplex[] = [];
  const inner = (url = ""): string | undefined =>
    url.startsWith(path) ? url.slice(path.length - 1) : void strays.push(url);
  const proxy = createServer(await newCertificate(["localhost"]), ({ url, method, headers }, response) => {
    const target = inner(url);
    if (target === undefined) response.writeHead(404).end();
    else
      forward({ host, port, method, headers, path: target, agent: false }, (answer) =>
        answer.pipe(response.writeHead(answer.statusCode ?? 502, answer.headers)),
      )
        .on("error", () => response.destroy())
        .end();
  });
  proxy.on("upgrade", ({ url, headers }, client) => {
    const server = connect(port, host);
    const lines = Object.entries(headers).map(([name, value]) => `${name}: ${String(value)}\r\n`);
    server.write(`GET ${inner(url) ?? "/"} HTTP/1.1\r\n${lines.join("")}\r\n`);
    for (const stream of [client, server]) streams.push(stream.on("error", () => {}));
    client.pipe(server).pipe(client);
  });
  await once(proxy.listen(0, host), "listening");
  return {
    port: (proxy.address() as AddressInfo).port,
    strays,
    sockets: () => streams.length / 2,
    silence: () => {
      for (const stream of streams) stream.unpipe();
    },
    close: () => {
      for (const stream of streams) stream.destroy();
      proxy.close().closeAllConnections();
    },
  };
}
