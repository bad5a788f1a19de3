/** The application's server. It alone has the cluster's secret, and issues a grant to each signed-in user. */

import { once } from "node:events";
import { readFile, readdir } from "node:fs/promises";
import { createServer, type IncomingMessage, type ServerResponse } from "node:http";
import { parseArgs } from "node:util";
import { startServer } from "tabring/server";
import { signIn, signOut, userOf } from "./accounts.ts";

const { values: flags } = parseArgs({ options: { port: { type: "string" }, host: { type: "boolean" } } });
const http = createServer().listen(Number(flags.port ?? 8787), flags.host ? "0.0.0.0" : "127.0.0.1");
await once(http, "listening");

const server = await startServer({ http, capacity: 1 });
const { store } = server;
await store.ready();
await store.setRole("user", {
  read: ["names/{scope}/", "plans/{scope}/"], // Everything of the user's team.
  write: ["plans/{scope}/{self}"], // Only the user's own plan.
  limits: { valueBytes: 1_000 },
});

/** Returns null if nobody is signed in. The user and the team come from the session, never from the request. */
async function grantFor(request: IncomingMessage): Promise<string | null> {
  const user = userOf(request);
  if (user === undefined) return null;
  const { grant, person } = await store.grant({ role: "user", user: user.id, scope: [user.team], expiresMs: 900_000 });
  await store.bucket<string>("names").put(`${user.team}/${person}`, user.name);
  return grant;
}

/** What the service worker stores, so that the page can start offline. */
const offlineFiles = async () => ["/", "/cluster", ...(await readdir("dist/assets")).map((name) => `/assets/${name}`)];

async function answer(request: IncomingMessage, response: ServerResponse): Promise<ServerResponse> {
  const headers = { "Cache-Control": "no-store", "Service-Worker-Allowed": "/" };
  const send = (type: string, body: string | Buffer) =>
    response.writeHead(200, { ...headers, "Content-Type": type }).end(body);
  const route = `${request.method} ${request.url?.split("?")[0]}`;
  if (route === "POST /sign-in") return signIn(request, response);
  if (route === "POST /sign-out") return signOut(request, response);
  if (route === "GET /cluster") return send("application/json", JSON.stringify(server.invite.cluster));
  if (route === "GET /grant") return send("application/json", JSON.stringify(await grantFor(request)));
  if (route === "GET /files") return send("application/json", JSON.stringify(await offlineFiles()));
  // Serve only the built page. The data folder next to it contains the secret.
  if (route === "GET /") return send("text/html", await readFile("dist/index.html"));
  const [, name, type] = /^GET \/assets\/([\w.-]+\.(js|css))$/.exec(route) ?? [];
  const file = name && (await readFile(`dist/assets/${name}`).catch(() => undefined));
  return file ? send(type === "js" ? "text/javascript" : "text/css", file) : response.writeHead(404).end();
}

http.on("request", (request, response) => {
  answer(request, response).catch((error: unknown) => {
    console.error(error);
    response.writeHead(500).end();
  });
});
process.once("SIGINT", () => void server.close().finally(() => process.exit()));
for (const address of [server.address, ...server.network]) console.log(`Sign in at ${address.href}`);
