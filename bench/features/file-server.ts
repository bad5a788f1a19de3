/** The baseline for files: an HTTP server that stores uploads in a folder. It has no access control. */

import { EventEmitter, once } from "node:events";
import { createReadStream, createWriteStream } from "node:fs";
import { type IncomingMessage, type ServerResponse, createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { pipeline } from "node:stream/promises";
import type { Scope } from "../scope.ts";

/** Resolves with the server's address. It answers `/?count=N` once N files have been uploaded. */
export async function startFileServer(scope: Scope): Promise<string> {
  const [folder, uploads] = [await scope.folder("files"), new EventEmitter()];
  let count = 0;
  async function answer(request: IncomingMessage, response: ServerResponse): Promise<unknown> {
    const { pathname, searchParams } = new URL(request.url!, "http://localhost");
    response.setHeader("access-control-allow-origin", "*").setHeader("access-control-allow-methods", "PUT");
    if (request.method === "GET" && pathname !== "/")
      return pipeline(createReadStream(join(folder, pathname)), response);
    if (request.method === "PUT") {
      await pipeline(request, createWriteStream(join(folder, pathname), { flush: true }));
      count++;
      uploads.emit("stored");
    }
    while (count < Number(searchParams.get("count"))) await once(uploads, "stored");
    return response.end();
  }
  const server = createServer((request, response) => void answer(request, response).catch(() => response.destroy()));
  await once(server.listen(0, "127.0.0.1"), "listening");
  scope.defer(() => (server.closeAllConnections(), once(server.close(), "close")));
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}/`;
}
