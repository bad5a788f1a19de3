/** An application's own server, for the tests of `tabring/playwright`. Anybody may sign in, under any name. */

import { readFile, readdir } from "node:fs/promises";
import type { IncomingMessage, ServerResponse } from "node:http";
import { extname, join } from "node:path";
import type { AppSetup } from "../../../playwright/index.ts";
import { type TabringServer, startServer } from "../../../src/server/store-server.ts";
import { TEST_PAGES } from "../store-page/build.ts";

const PAGES = join(TEST_PAGES, "login");

/** A service worker that tries the network first, and otherwise answers from the files that it has stored. */
const workerOf = (paths: readonly string[]): string => `
  oninstall = (event) => event.waitUntil(caches.open("shell").then((cache) => cache.addAll(${JSON.stringify(paths)})));
  onfetch = (event) => event.respondWith(
    fetch(event.request).catch(async () => (await caches.match(event.request)) ?? Response.error()));`;

export async function app({ http, dataFolder }: AppSetup): Promise<TabringServer> {
  const server = await startServer({ http, dataFolder, capacity: 1, quorum: { partitions: 16 } });
  await server.store.ready();
  await server.store.setRole("user", { read: ["notes/"], write: ["notes/"] });
  await server.store.bucket("settings").put("title", "Notes");
  const assets = (await readdir(join(PAGES, "assets"))).map((name) => `/assets/${name}`);

  async function answer(request: IncomingMessage, response: ServerResponse): Promise<unknown> {
    const { pathname: path, searchParams } = new URL(request.url!, server.address);
    const user = /\buser=(\w+)/.exec(request.headers.cookie ?? "")?.[1];
    if (path === "/sign-in")
      return response.writeHead(303, { Location: "/", "Set-Cookie": `user=${searchParams.get("name")}` }).end();
    if (path === "/cluster") return response.end(server.invite.cluster);
    if (path === "/grant" && user !== undefined)
      return response.end((await server.store.grant({ role: "user", user, expiresMs: 3_600_000 })).grant);
    response.setHeader("Content-Type", extname(path) === ".js" ? "text/javascript" : "text/html");
    if (path === "/worker.js") return response.end(workerOf(["/", "/cluster", ...assets]));
    if (path !== "/" && !assets.includes(path)) return response.writeHead(404).end();
    return response.end(await readFile(join(PAGES, path === "/" ? "index.html" : path)));
  }
  http.on("request", (request, response) => void answer(request, response).catch(() => response.destroy()));
  return server;
}
