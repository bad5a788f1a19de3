/** Serves a prebuilt page and its data to this computer alone. */

import { type RequestListener, createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { DEFAULT_HOST, listen } from "../src/server/http/listening.ts";
import { answerText, requestedPath, serveStatic } from "../src/server/http/static-files.ts";

export interface LocalPage {
  readonly address: string;
  close(): void;
}

/** @throws ListenError */
export async function serveLocalPage(
  folder: string,
  port: number,
  routes: Readonly<Record<string, RequestListener>>,
): Promise<LocalPage> {
  // The page is a part of the demo, and gets its policy against foreign scripts.
  const site = { folder, dataFolder: undefined, isDemo: true, spa: false };
  const http = createServer((request, response) => {
    const { host = "", origin = `http://${host}` } = request.headers;
    // A web page could read the data by pointing its own host name at this computer.
    if (!/^(localhost|127\.0\.0\.1)(:\d+)?$/.test(host) || origin !== `http://${host}`)
      return answerText(response, 403, "This is served only to its own page, at localhost or 127.0.0.1.");
    const path = requestedPath(request.url ?? "/") ?? "/";
    if (Object.hasOwn(routes, path)) return routes[path]!(request, response.setHeader("Cache-Control", "no-store"));
    serveStatic(site, path, request, response).then(
      (isServed) => isServed || answerText(response, 404, "There is no such file."),
      () => response.destroy(),
    );
  });
  await listen(http, port, DEFAULT_HOST);
  return {
    address: `http://${DEFAULT_HOST}:${(http.address() as AddressInfo).port}/`,
    close: () => http.close().closeAllConnections(),
  };
}
