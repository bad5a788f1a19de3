// app.ts
import { pathToFileURL } from "node:url";
import { type AppSetup, startServer } from "tabring/server";

export async function app({ http, dataFolder, pages }: AppSetup) {
  const server = await startServer({ http, dataFolder, keep: true });
  await server.store.ready();
  await server.store.setRole("user", { write: ["notes/"] });
  const handler = pages ?? (await import(pathToFileURL("build/handler.js").href)).handler;
  http.on("request", (request, response) => server.monitoring(request, response, () => handler(request, response)));
  return server;
}
