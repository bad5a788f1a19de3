import type { IncomingMessage, ServerResponse } from "node:http";
import { type AppSetup, check, startServer, staticPages } from "tabring/server";
import { Note } from "./note.ts";
import { signIn, signOut, userOf } from "./sessions.ts";

const notes = check({
  schema: Note,
  allow: ({ value, previous, writer }) =>
    [value, previous].every((note) => !note || writer.isUser(note.by)) || "This is not your note.",
});

export async function app({ http, dataFolder, pages = staticPages("dist") }: AppSetup) {
  const server = await startServer({ http, dataFolder, keep: true, checks: { notes } });
  const { store } = server;
  await store.ready();
  await store.setRole("user", { write: ["notes/{scope}/"] });

  async function answer(request: IncomingMessage, response: ServerResponse) {
    if (request.method !== "POST") return server.monitoring(request, response, () => void pages(request, response));
    if (request.url === "/sign-in") return signIn(request, response);
    if (request.url === "/sign-out") return signOut(request, response);
    const user = await userOf(request);
    if (request.url === "/grant") {
      const grant = user && (await store.grant({ role: "user", user, expiresMs: 900_000 }));
      return response.end(JSON.stringify(grant ? { ...grant, user } : null));
    }
    const [, action, group] = /^\/(join|leave)\/([\w-]{1,40})$/.exec(request.url!) ?? [];
    if (!user || !group) return response.writeHead(403).end();
    await (action === "join" ? store.addScopes(user, [group]) : store.removeScopes(user, [group]));
    return response.end();
  }
  http.on("request", (request, response) => {
    answer(request, response).catch((error: unknown) => {
      console.error(error);
      response.writeHead(500).end();
    });
  });
  return server;
}
