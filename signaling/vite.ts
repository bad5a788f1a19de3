/** `tabring/vite`: runs the server inside Vite's HTTP server, for `vite` and `vite preview`. Builds are unaffected. */

import type { Server } from "node:http";
import { resolve, sep } from "node:path";
import { unescape } from "node:querystring";
import type { Plugin, PreviewServer, ViteDevServer } from "vite";
import { InvalidArgumentError, type Kinds, parseOptions } from "../src/driver/arguments.ts";
import { dynamoDbLines } from "./dynamodb-lines.ts";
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
export type PluginOptions = Omit<ServerOptions, (typeof NOT_FOR_PLUGIN)[number]>;

/** Servers that are closing, by data folder. When Vite restarts, the new server must wait for the folder's lock. */
const closing = new Map<string, Promise<void>>();

/**
 * A plugin that makes Vite's server also introduce tabs and phones to each other, and print the invite link. With
 * `capacity: 1`, the server also keeps the data.
 *
 * Throws an `InvalidArgumentError` for an invalid option. If the server cannot start, Vite logs the error and keeps
 * running.
 *
 * ```ts
 * import tabring from "tabring/vite";
 *
 * export default { plugins: [tabring({ capacity: 1 })] };
 * ```
 */
export default function tabring(options?: PluginOptions): Plugin {
  const kinds = Object.fromEntries(
    Object.entries(SERVER_OPTIONS).filter(([name]) => !NOT_FOR_PLUGIN.some((other) => other === name)),
  ) as Kinds<PluginOptions>;
  const own = parseOptions<PluginOptions>("the plugin tabring", options, kinds, NOTHING_STARTED, "refused");
  checkMemberOptions(own);
  return {
    name: "tabring",
    apply: "serve",
    config: ({ server }) => (server?.watch === null ? {} : { server: { watch: { ignored: [DATA_FILE] } } }),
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

function attach({ config, middlewares, httpServer }: ViteDevServer | PreviewServer, options: PluginOptions): void {
  const { root, base, logger, publicDir, build } = config;
  const dataFolder = resolve(root, options.dataFolder ?? DEFAULT_DATA_FOLDER);
  for (const folder of [publicDir, build.outDir])
    if (folder !== "" && (dataFolder + sep).startsWith(resolve(root, folder) + sep))
      throw new InvalidArgumentError(
        `The data folder holds the secret, but is inside ${folder}, which is published with the pages. ` +
          `${NOTHING_STARTED} Choose another \`dataFolder\`.`,
      );
  // Vite would otherwise serve every file in the project, including the data folder.
  middlewares.use((request, response, next) => {
    if (DATA_FILE.test(unescape(unescape(request.url ?? "")))) answerText(response, 404, "There is no such file.");
    else next();
  });
  // Vite has no HTTP server in middleware mode or under Vitest.
  const http = httpServer as Server | null;
  http?.once("listening", () => {
    const report = (error: unknown): undefined => void logger.error(`Tabring: ${String(error)}`);
    const onNotice = (text: string): void => logger.warn(`Tabring: ${text}`);
    const starting = Promise.resolve(closing.get(dataFolder))
      .then(() => startServer({ ...options, dataFolder, http, onNotice }))
      .then(async (server) => {
        for (const line of inviteLines(server, base)) logger.info(`  ➜  ${line}`);
        for (const line of server.dynamodb ? await dynamoDbLines(server.dynamodb, dataFolder) : []) logger.info(line);
        return server;
      }, report);
    http.once("close", () => closing.set(dataFolder, starting.then((server) => server?.close()).catch(report)));
  });
}
