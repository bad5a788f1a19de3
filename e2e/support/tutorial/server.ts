import { once } from "node:events";
import { readFile } from "node:fs/promises";
import { createServer, type IncomingMessage, type ServerResponse } from "node:http";
import { check, startServer } from "tabring/server";
import { Note } from "./note.ts";
import { signIn, signOut, userOf } from "./sessions.ts";

const http = createServer().listen(Number(process.env.PORT ?? 8787), "127.0.0.1");
await once(http, "listening");

const notes = check({
  schema: Note,
  allow: ({ value, previous, writer }) =>
    [value, previous].every((note) => !note || writer.isUser(note.by)) || "This is not your note.",
});
const { store, invite, address } = await startServer({ http, capacity: 1, checks: { notes } });
await store.ready();
await store.setRole("user", { write: ["notes/{scope}/"], checked: ["notes"] });

async function answer(request: IncomingMessage, response: ServerResponse) {
  const url = new URL(`http://localhost${request.url}`);
  const route = `${request.method} ${url.pathname}`;
  const user = userOf(request);
  response.setHeader("Cache-Control", "no-store");

  if (route === "POST /sign-in") return signIn(request, response);
  if (route === "POST /sign-out") return signOut(request, response);
  if (route === "GET /grant") {
    if (!user) return response.end("null");
    const { grant } = await store.grant({ role: "user", user, expiresMs: 900_000 });
    return response.end(JSON.stringify({ user, grant, cluster: invite.cluster }));
  }
  if (route === "POST /join" || route === "POST /leave") {
    const group = url.searchParams.get("group") ?? "";
    if (!user || !/^[\w-]{1,40}$/.test(group)) return response.writeHead(403).end();
    await (route === "POST /join" ? store.addScopes(user, [group]) : store.removeScopes(user, [group]));
    return response.end();
  }
  // Serve only the built page, because the folder .tabring contains the secret.
  const path = url.pathname === "/" ? "/index.html" : url.pathname;
  const file = await readFile(`dist${path}`).catch(() => undefined);
  const type = path.endsWith(".js") ? "text/javascript" : path.endsWith(".css") ? "text/css" : "text/html";
  return response.writeHead(file ? 200 : 404, { "Content-Type": type }).end(file);
}

http.on("request", (request, response) => {
  answer(request, response).catch((error: unknown) => {
    console.error(error);
    response.writeHead(500).end();
  });
});
console.log(`Open ${address.href}`);
