/** The server: it keeps all data, decides what users may do, and serves the page. Vite and the tests run it too. */

import { fileURLToPath } from "node:url";
import compression from "compression";
import express, { type ErrorRequestHandler } from "express";
import { NobodyThereError, type Store } from "tabring";
import { type AppSetup, check, type ServerOptions, startServer, type TabringServer } from "tabring/server";
import { ZodError } from "zod";
import { EXPENSES } from "../shared/data.ts";
import { accountRoutes } from "./accounts.ts";
import { correctionRoutes } from "./corrections.ts";
import { isFull } from "./full-disk.ts";
import { startGroups } from "./groups.ts";
import { keepDeletingOldReceipts } from "./old-receipts.ts";
import { Refusal } from "./refusal.ts";
import { userData } from "./user-data.ts";

const DIST = fileURLToPath(new URL("../dist", import.meta.url));
/** The page loads only its own files, and no other site can put it in a frame. Add the origins that you need. */
const HEADERS = new Map([
  ["Content-Security-Policy", "default-src 'self'; img-src 'self' blob:; base-uri 'none'; frame-ancestors 'none'"],
  ["X-Content-Type-Options", "nosniff"],
]);
const builtPages = express.static(DIST, { setHeaders: (response) => response.setHeaders(HEADERS) });

/** `cluster` has the settings of one of several servers. */
export async function startApp({ http, dataFolder, pages }: AppSetup, cluster?: ServerOptions): Promise<TabringServer> {
  // A page can be altered, so the server applies the schema too, and checks the payer.
  const expenses = check({
    ...EXPENSES,
    allow: ({ key, value, writer }) =>
      value === undefined ||
      (value.id === key && writer.isUser(value.payer)) ||
      "You can enter only your own expenses.",
  });
  const options = { keep: true, checks: { expenses }, ownClusterOnly: true, metrics: true, onNotice: console.warn };
  const server = await startServer({ http, dataFolder, ...options, ...cluster });
  const { store } = server;
  await joined(store);

  // {scope} stands for each of the user's groups, and {self} for the user. Whatever is not listed is refused.
  await store.setRole("user", {
    read: ["groups/{scope}", "expenses/{scope}/", "receipts/*/{scope}/"],
    write: ["expenses/{scope}/{self}/", "receipts/*/{scope}/{self}/"],
    limits: { storedBytes: 200_000_000, bytesPerSecond: 1_000_000 },
  });

  keepDeletingOldReceipts(store);

  const app = express();
  // Behind a proxy, the visitor's address and protocol come from the proxy's headers.
  app.set("trust proxy", Number(process.env["PROXIES"]) || false);
  app.use(server.monitoring, compression(), express.json({ limit: "2kb" }));
  const groups = startGroups(store);
  app.use("/api", accountRoutes(store, userData(store, groups)), groups.routes, correctionRoutes(store, groups));
  app.use(pages ?? builtPages, answerError);
  http.on("request", app);
  return server;
}

/** An invited server with an empty folder can do nothing until one of the others is running. */
function joined(store: Store): Promise<void> {
  return store.ready().catch((error: unknown) => {
    if (!(error instanceof NobodyThereError)) throw error;
    console.warn("No other server has answered at the address in INVITE. Still trying.");
    return joined(store);
  });
}

const answerError: ErrorRequestHandler = (error: Error & { status?: number }, _request, response, _next) => {
  if (error instanceof ZodError) return response.status(400).json({ error: error.issues[0]?.message });
  // A Refusal has a status, and so have Express's own errors, such as for a body that is not JSON.
  if (error instanceof Refusal || Number(error.status) < 500)
    return response.status(error.status!).json({ error: error.message });
  console.error(error);
  if (isFull(error)) return response.status(507).json({ error: "The server cannot save changes now. Try later." });
  return response.status(500).json({ error: "The server failed. Please try again." });
};
