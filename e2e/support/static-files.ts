/** Serves the built pages as plain files: no signaling, no relay, no seed. */

import { once } from "node:events";
import { readFile } from "node:fs/promises";
import { createServer, type Server } from "node:http";
import type { AddressInfo } from "node:net";
import { extname, join, normalize } from "node:path";
import { TEST_PAGES } from "./store-page/build.ts";

const TYPES: Readonly<Record<string, string>> = {
  ".html": "text/html; charset=utf-8",
  ".js": "text/javascript; charset=utf-8",
  ".css": "text/css; charset=utf-8",
};

export interface StaticFiles {
  /** `http://localhost:port/`. */
  readonly address: string;
  /** The requested files, in the order of the requests. */
  readonly asked: readonly string[];
  close(): Promise<void>;
}

export async function serveStaticFiles(): Promise<StaticFiles> {
  const asked: string[] = [];
  const server: Server = createServer((request, response) => {
    const path = normalize(new URL(request.url ?? "/", "http://localhost").pathname);
    const file = path === "/" ? "/index.html" : path;
    asked.push(file);
    readFile(join(TEST_PAGES, file)).then(
      (content) => {
        response.writeHead(200, {
          "content-type": TYPES[extname(file)] ?? "application/octet-stream",
          "cache-control": file.startsWith("/assets/") ? "max-age=31536000, immutable" : "no-cache",
        });
        response.end(content);
      },
      () => {
        response.writeHead(404);
        response.end();
      },
    );
  });
  server.listen(0, "localhost");
  await once(server, "listening");
  const { port } = server.address() as AddressInfo;
  return {
    address: `http://localhost:${port}/`,
    asked,
    close: async () => {
      server.closeAllConnections();
      server.close();
      await once(server, "close");
    },
  };
}
