/** Runs an application's `app` function on an HTTP server: its own in production, or Vite's in development. */

import { type RequestListener, type Server, createServer } from "node:http";
import type { Socket } from "node:net";
import type { Store } from "../client/api.ts";
import { FUNCTION, InvalidArgumentError, parseArgument, parseOptions } from "../host/driver/arguments.ts";
import { DEFAULT_HOST, listen } from "./http/listening.ts";
import { answerText } from "./http/static-files.ts";
import { NAME, NOTHING_STARTED, upTo, warn } from "./option-kinds.ts";
import { runningServers } from "./running-servers.ts";
import { placeDataFolder } from "./storage/default-folder.ts";

/** What an {@link App} is given. Pass `http` and `dataFolder` to `startServer`. */
export interface AppSetup {
  /** A server that is listening. Add one "request" listener to it. */
  readonly http: Server;
  /** The folder for the secret and the data. */
  readonly dataFolder: string;
  /** Under Vite, serves the pages: pass it each request that your routes do not answer. Otherwise, serve your build. */
  readonly pages?: RequestListener | undefined;
}

/**
 * Starts an application's server and returns the result of `startServer`, or an object that also closes other things.
 * The same function works with `serveApp`, `tabring({ app })` in Vite, and `tabringOptions: { app }` in Playwright.
 */
export type App = (setup: AppSetup) => Promise<{ readonly store: Store; close(): Promise<void> }>;

type Started = Awaited<ReturnType<App>>;

/** The options of `serveApp`. */
export interface ServeAppOptions {
  /** Defaults to the environment variable PORT, and then to 8787. Use 0 for any free port. */
  readonly port?: number | undefined;
  /** Defaults to the environment variable HOST, and then to "127.0.0.1". */
  readonly host?: string | undefined;
  /** Defaults to the environment variable DATA_FOLDER, and then to the project's folder in the data home. */
  readonly dataFolder?: string | undefined;
}

/** Calls `app`. If that fails, the server that it has started is closed, so that the next attempt gets the folder. */
export async function runApp<Result extends Started>(
  app: (setup: AppSetup) => Promise<Result>,
  setup: AppSetup,
): Promise<Result> {
  const ownServer = () => [...runningServers()].find(([, http]) => http === setup.http)?.[0];
  let result: Result | undefined;
  try {
    result = await app(setup);
    if (ownServer() !== undefined && typeof result?.close === "function") return result;
    throw new InvalidArgumentError(
      `\`app\` did not return a server on the \`http\` that it was given. ${NOTHING_STARTED} ` +
        "Pass `http` to `startServer`, and return the result.",
    );
  } catch (error) {
    await Promise.allSettled([result?.close?.(), ownServer()?.close()]);
    throw error;
  }
}

/**
 * Runs an {@link App} in production, and resolves with its result. Requests get 503 until the application has added its
 * listener. SIGINT and SIGTERM close the application and end the process, and the result's `close` also frees the port.
 *
 * Rejects with an `InvalidArgumentError`, a `ListenError` or the application's own error, and then leaves nothing open.
 *
 * ```ts
 * const { address } = await serveApp(async ({ http, dataFolder, pages = staticPages("dist") }) => {
 *   const server = await startServer({ http, dataFolder, keep: true });
 *   http.on("request", pages);
 *   return server;
 * });
 * console.log(address.href);
 * ```
 */
export async function serveApp<Result extends Awaited<ReturnType<App>>>(
  app: (setup: AppSetup) => Promise<Result>,
  options?: ServeAppOptions,
): Promise<Result> {
  parseArgument("The first argument of serveApp", app, FUNCTION, NOTHING_STARTED);
  const kinds = { port: upTo(65_535), host: NAME, dataFolder: NAME };
  const { PORT, HOST, DATA_FOLDER } = process.env;
  const {
    port = Number(PORT || 8787),
    host = HOST || DEFAULT_HOST,
    dataFolder: named = DATA_FOLDER || undefined,
  } = parseOptions<ServeAppOptions>("serveApp", options, kinds, NOTHING_STARTED, "refused");
  parseArgument("The environment variable PORT", port, kinds.port, NOTHING_STARTED);
  const dataFolder = await placeDataFolder(named, warn);
  const http: Server = createServer((_, response) => {
    if (http.listenerCount("request") === 1)
      answerText(response, 503, 'starting: the application has not added its "request" listener yet');
  });
  // `closeAllConnections` does not end WebSockets.
  const sockets = new Set<Socket>();
  http.on("connection", (socket) => sockets.add(socket.on("close", () => sockets.delete(socket))));
  const closeHttp = () =>
    new Promise((resolve) => {
      http.close(resolve);
      for (const socket of sockets) socket.destroy();
    });
  await listen(http, port, host);
  const result = await runApp(app, { http, dataFolder }).catch(async (error: unknown) => {
    await closeHttp();
    throw error;
  });
  const closeApp = result.close.bind(result);
  const onSignal = (): void => void result.close().then(() => process.exit());
  process.on("SIGINT", onSignal).on("SIGTERM", onSignal);
  const closeAll = async (): Promise<void> => {
    try {
      await closeApp();
    } finally {
      await closeHttp();
      process.off("SIGINT", onSignal).off("SIGTERM", onSignal);
    }
  };
  // Ctrl-C under npm sends the signal twice.
  let closed: Promise<void> | undefined;
  result.close = () => (closed ??= closeAll());
  return result;
}
