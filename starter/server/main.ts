/** Starts the server. With `--dev`, Vite serves the page from its sources and reloads it when they change. */

import { once } from "node:events";
import { createServer, type RequestListener } from "node:http";
import type { AddressInfo } from "node:net";
import { parseInvite } from "tabring";
import { startApp } from "./app.ts";

const isDev = process.argv.includes("--dev");
// The ports differ, so that the service worker of a build never answers for the development server.
const { HOST = "127.0.0.1", PORT = isDev ? "5173" : "8787", DATA_FOLDER = ".tabring" } = process.env;
const { ADDRESS, PEER_ADDRESS, INVITE, REPLACES } = process.env;

const invite = INVITE ? parseInvite(INVITE) : undefined;
// Without the invite, a server that has lost its folder would create a second cluster behind the same address.
if (invite === undefined && (INVITE || PEER_ADDRESS || REPLACES))
  throw new Error('Each of several servers needs INVITE: the whole link that "npx tabring invite ADDRESS" prints.');
const cluster = {
  address: ADDRESS || undefined,
  peerAddress: PEER_ADDRESS || undefined,
  invite,
  replaces: REPLACES || undefined,
};

const notYet: RequestListener = (_, response) =>
  response.writeHead(503).end("starting: the server is loading its data, or looking for its cluster\n");
const http = createServer(notYet);
const vite = isDev
  ? await (await import("vite")).createServer({ server: { middlewareMode: true, ws: { server: http } } })
  : undefined;
await once(http.listen(Number(PORT), HOST), "listening");

const app = await startApp({ http, dataFolder: DATA_FOLDER, pages: vite?.middlewares, cluster });
http.off("request", notYet);
for (const signal of ["SIGINT", "SIGTERM"]) process.on(signal, () => void app.close().finally(() => process.exit()));
console.log(`Open http://localhost:${(http.address() as AddressInfo).port}/`);
