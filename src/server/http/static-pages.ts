/** Serves a folder of built pages from an application's own HTTP server. */

import type { IncomingMessage, RequestListener, ServerResponse } from "node:http";
import { resolve } from "node:path";
import { kind, parseArgument } from "../../host/driver/arguments.ts";
import { NOTHING_STARTED } from "../option-kinds.ts";
import { isFolder } from "../server-options.ts";
import { type Site, answerText, requestedPath, serveFallback, serveStatic } from "./static-files.ts";

const BUILT = kind("the path of a folder that exists; build the pages first", isFolder);

/**
 * Returns a request listener that serves a folder, like the options `staticFolder` and `spa`: a route without a file
 * gets `index.html`, as it does in Vite. Throws an `InvalidArgumentError` if the folder does not exist.
 *
 * ```ts
 * import { createServer } from "node:http";
 *
 * createServer(staticPages("dist")).listen(8787);
 * ```
 */
export function staticPages(folder: string): RequestListener {
  parseArgument("The folder of staticPages", folder, BUILT, NOTHING_STARTED);
  const site = { folder: resolve(folder), dataFolder: undefined, isDemo: false, spa: true };
  return (request, response) =>
    void answer(site, request, response).catch(() => {
      if (response.headersSent) response.destroy();
      else answerText(response, 500, "The file could not be read.");
    });
}

async function answer(site: Site, request: IncomingMessage, response: ServerResponse): Promise<void> {
  const path = request.method === "GET" || request.method === "HEAD" ? requestedPath(request.url ?? "/") : undefined;
  if (path !== undefined)
    for (const serve of [serveStatic, serveFallback]) if (await serve(site, path, request, response)) return;
  answerText(response, 404, "There is no such file.");
}
