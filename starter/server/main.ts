/** Starts the server. With `--dev`, Vite serves the page from its sources and reloads it when they change. */

import { once } from "node:events";
import { createServer, type RequestListener } from "node:http";
import type { AddressInfo } from "node:net";
import { startApp } from "./app.ts";

const isDev = process.argv.includes("--dev");
// The ports differ, so that the service worker of a build never answers for the development server.
const { HOST = "127.0.0.1", PORT = isDev ? "5173" : "8787", DATA_FOLDER = ".tabring" } = process.env;

const notYet: RequestListener = (_, response) => response.writeHead(503).end("The server is starting.");
const http = createServer(notYet);
const vite = isDev
  ? await (await import("vite")).createServer({ server: { middlewareMode: true, ws: { server: http } } })
  : undefined;
await once(http.listen(Number(PORT), HOST), "listening");

const app = await startApp({ http, dataFolder: DATA_FOLDER, pages: vite?.middlewares });
http.off("request", notYet);
for (const signal of ["SIGINT", "SIGTERM"]) process.on(signal, () => void app.close().finally(() => process.exit()));
console.log(`Open http://localhost:${(http.address() as AddressInfo).port}/`);
