/** A static file server for tests and benchmarks. It provides no signaling, no relay and no seed node. */

import { once } from "node:events";
import { readFile } from "node:fs/promises";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { extname, join } from "node:path";
import { TEST_PAGES } from "./store-page/build.ts";

const TYPES: Readonly<Record<string, string>> = {
  ".html": "text/html; charset=utf-8",
  ".js": "text/javascript; charset=utf-8",
  ".css": "text/css; charset=utf-8",
  ".wasm": "application/wasm",
};

export interface StaticFiles {
  /** `http://localhost:port/`. */
  readonly address: string;
  close(): Promise<void>;
}

/** Serves `folder` on a free port, and adds `headers` to each successful response. */
export async function serveStaticFiles(
  folder = TEST_PAGES,
  headers: Readonly<Record<string, string>> = {},
): Promise<StaticFiles> {
  const server = createServer((request, response) => {
    const { pathname } = new URL(request.url ?? "/", "http://localhost");
    const file = pathname === "/" ? "/index.html" : pathname;
    readFile(join(folder, file)).then(
      (content) => {
        response.writeHead(200, {
          "content-type": TYPES[extname(file)] ?? "application/octet-stream",
          "cache-control": file.startsWith("/assets/") ? "max-age=31536000, immutable" : "no-cache",
          ...headers,
        });
        response.end(content);
      },
      () => response.writeHead(404).end(),
    );
  });
  await once(server.listen(0, "localhost"), "listening");
  return {
    address: `http://localhost:${(server.address() as AddressInfo).port}/`,
    close: async () => {
      server.closeAllConnections();
      await once(server.close(), "close");
    },
  };
}
