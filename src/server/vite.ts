/** `tabring/vite`: runs the server inside Vite's HTTP server, for `vite` and `vite preview`. */

import type { RequestListener, Server } from "node:http";
import { resolve, sep } from "node:path";
import { unescape } from "node:querystring";
import { Server as TlsServer } from "node:tls";
import type { Plugin, PreviewServer, ViteDevServer } from "vite";
import { FUNCTION, InvalidArgumentError, type Kinds, parseOptions } from "../host/driver/arguments.ts";
import { type App, runApp } from "./app-host.ts";
import { dynamoDbLines } from "./dynamodb-lines.ts";
import { placeDataFolder } from "./storage/default-folder.ts";
import { guardedFolders } from "./storage/vite-projects.ts";
import { inviteLines } from "./invite-lines.ts";
import { DEFAULT_DATA_FOLDER, NOTHING_STARTED } from "./option-kinds.ts";
import { SERVER_OPTIONS, type ServerOptions, checkMemberOptions } from "./server-options.ts";
import { DATA_FILE, answerText } from "./http/static-files.ts";
import { startServer } from "./store-server.ts";

const NOT_FOR_PLUGIN = [
  "port",
  "host",
  "http",
  "address",
  "peerAddress",
  "replaces",
  "https",
  "staticFolder",
  "invite",
  "leave",
  "metrics",
  "onNotice",
] as const;

/** The options of `startServer`, except those that Vite controls. `dataFolder` is relative to Vite's root. */
export type PluginOptions = Omit<ServerOptions, (typeof NOT_FOR_PLUGIN)[number]> & {
  /**
   * Runs your application's own server, which gets every request and passes those for Vite to `pages`. Vite restarts it
   * when a file that the configuration imports has changed. It excludes all other options except `dataFolder`.
   */
  readonly app?: App | undefined;
};

/** A list of protocols in the format of RFC 7301, in which each name follows its length. */
const ONLY_HTTP_1 = Buffer.from("\x08http/1.1");

/** Servers that are closing, by data folder. When Vite restarts, the new server must wait for the folder's lock. */
const closing = new Map<string, Promise<void>>();

/**
 * A plugin that runs your `app` on Vite's port. Without `app`, it starts a server that introduces tabs and phones to
 * each other, and prints the invite link. With `keep: true`, that server also keeps the data.
 *
 * Throws an `InvalidArgumentError` for an invalid option. If the server cannot start, Vite logs the error and keeps
 * running.
 *
 * ```ts
 * import tabring from "tabring/vite";
 *
 * export default { plugins: [tabring({ keep: true })] };
 * ```
 */
export default function tabring(options?: PluginOptions): Plugin {
  const kinds = Object.fromEntries(
    Object.entries({ ...SERVER_OPTIONS, app: FUNCTION }).filter(
      ([name]) => !NOT_FOR_PLUGIN.some((other) => other === name),
    ),
  ) as Kinds<PluginOptions>;
  const own = parseOptions<PluginOptions>("the plugin tabring", options, kinds, NOTHING_STARTED, "refused");
  checkMemberOptions(own);
  const ignored = own.app && Object.keys(own).find((name) => name !== "app" && name !== "dataFolder");
  if (ignored !== undefined)
    throw new InvalidArgumentError(
      `With \`app\`, the plugin starts no server of its own, so \`${ignored}\` would have no effect. ` +
        `${NOTHING_STARTED} Pass it to \`startServer\` in \`app\`.`,
    );
  return {
    name: "tabring",
    ...(own.app === undefined && { apply: "serve" }),
    config: ({ server }) => ({
      ...(server?.watch !== null && { server: { watch: { ignored: [DATA_FILE] } } }),
      // Routes must share the server's copy of the package, or `instanceof` would not recognize its errors.
      ...(own.app && { ssr: { external: ["tabring"] } }),
    }),
    // Vite can also load a file that no URL names, for example through a glob import or a symbolic link.
    load: {
      order: "pre",
      handler(id) {
        if (DATA_FILE.test(id)) this.error("Tabring's data folder holds the secret, so its files cannot be imported.");
      },
    },
    configureServer: (vite) => attach(vite, own),
    configurePreviewServer: (vite) => attach(vite, own),
  };
}

function attach(vite: ViteDevServer | PreviewServer, options: PluginOptions): void {
  const { config, middlewares, httpServer } = vite;
  const { root, base, logger, publicDir, build } = config;
  const named = resolve(root, options.dataFolder ?? DEFAULT_DATA_FOLDER);
  for (const folder of [publicDir, build.outDir])
    if (folder !== "" && (named + sep).startsWith(resolve(root, folder) + sep))
      throw new InvalidArgumentError(
        `The data folder holds the secret, but is inside ${folder}, which is published with the pages. ` +
          `${NOTHING_STARTED} Choose another \`dataFolder\`.`,
      );
  // Vite would otherwise serve every file in the project, including a data folder there.
  middlewares.use((request, response, next) => {
    if (DATA_FILE.test(unescape(unescape(request.url ?? "")))) answerText(response, 404, "There is no such file.");
    else next();
  });
  guardedFolders.add(named);
  // Vite has no HTTP server in middleware mode or under Vitest.
  const http = httpServer as Server | null;
  // With HTTPS, Vite's server also speaks HTTP/2, whose requests crash Express. The configuration is the wrong place
  // to prevent that, because a certificate plugin may enable HTTPS after every hook of this plugin.
  if (options.app && http instanceof TlsServer) Object.assign(http, { ALPNProtocols: ONLY_HTTP_1 });
  // Vite's own addresses lack the invite, so a page that is opened by one of them would be in another cluster.
  let printLinks = (): void => undefined;
  const printAddresses = vite.printUrls.bind(vite);
  if (!options.app) vite.printUrls = () => printLinks();
  http?.once("listening", () => {
    const report = (error: unknown): undefined => void logger.error(`Tabring: ${String(error)}`);
    const onNotice = (text: string): void => logger.warn(`Tabring: ${text}`);
    const startOwn = async (dataFolder: string) => {
      const server = await startServer({ ...options, dataFolder, http, onNotice }).catch((error: unknown) => {
        printLinks = printAddresses;
        if (vite.resolvedUrls) printLinks();
        throw error;
      });
      printLinks = () => inviteLines(server, base).forEach((line) => logger.info(`  ➜  ${line}`));
      printLinks();
      for (const line of server.dynamodb ? await dynamoDbLines(server.dynamodb, dataFolder) : []) logger.info(line);
      return server;
    };
    const placed = Promise.resolve(closing.get(named)).then(() => placeDataFolder(options.dataFolder, onNotice, root));
    const { app } = options;
    const starting = (app ? startInFront(app, http, placed) : placed.then(startOwn)).catch(report);
    http.once("close", () => closing.set(named, starting.then((server) => server?.close()).catch(report)));
  });
}

/** Gives Vite's requests to the application. They wait while it starts, because pages reload once Vite listens. */
function startInFront(app: App, http: Server, placed: Promise<string>): ReturnType<App> {
  const ofVite = http.listeners("request") as RequestListener[];
  const pages: RequestListener = (request, response) => ofVite.forEach((listener) => listener(request, response));
  const starting = placed.then((dataFolder) => runApp(app, { http, dataFolder, pages }));
  const hold: RequestListener = (request, response) => {
    if (http.listenerCount("request") === 1) void settled.then(() => http.emit("request", request, response));
  };
  http.removeAllListeners("request").on("request", hold);
  const settled = starting.then(
    () => http.off("request", hold).listenerCount("request") > 0 || http.on("request", pages),
    () =>
      http
        .removeAllListeners("request")
        .on("request", (_, response) => answerText(response, 500, "The application failed to start. See Vite's log.")),
  );
  return starting;
}
