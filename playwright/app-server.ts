/**
 * Starts an application's own server for a test. The fixture owns the HTTP server, so that it can choose the port, keep
 * it across a restart, and end every connection at a stop.
 */

import { readdir } from "node:fs/promises";
import { createServer } from "node:http";
import type { AddressInfo, Socket } from "node:net";
import { InvalidArgumentError } from "../src/host/driver/arguments.ts";
import { DEFAULT_HOST, listen } from "../src/server/http/listening.ts";
import type { RunningApp, StartApp } from "./fixture-api.ts";

export interface Started extends RunningApp {
  readonly address: URL;
}

export async function startApp(app: StartApp, port: number, dataFolder: string): Promise<Started> {
  const http = createServer();
  // `closeAllConnections` does not end WebSockets.
  const sockets = new Set<Socket>();
  http.on("connection", (socket) => sockets.add(socket.on("close", () => sockets.delete(socket))));
  await listen(http, port, DEFAULT_HOST);
  const address = new URL(`http://localhost:${(http.address() as AddressInfo).port}/`);
  let running: Partial<RunningApp> | undefined;
  const close = async (): Promise<void> => {
    try {
      await running?.close?.();
    } finally {
      const closed = new Promise((resolve) => http.close(resolve));
      for (const socket of sockets) socket.destroy();
      await closed;
    }
  };
  const refusal = (fault: string, advice: string) =>
    new InvalidArgumentError(`\`tabringOptions.app\` ${fault}. The test has no server. ${advice}.`);
  try {
    running = await app({ http, dataFolder });
    if (running?.store?.inspector === undefined || typeof running.close !== "function")
      throw refusal("did not return a `store` and a `close` function", "Return the result of `startServer`");
    if (http.listenerCount("upgrade") === 0)
      throw refusal("did not start Tabring on the `http` that it was given", "Pass `http` to `startServer`");
    // Tests would otherwise share one cluster, and write to the data of the developer's own server.
    if ((await readdir(dataFolder)).length === 0)
      throw refusal("did not use the `dataFolder` that it was given", "Pass `dataFolder` to `startServer`");
    // A request that arrived before the application had added its listener would never be answered.
    http.closeAllConnections();
    return { address, store: running.store, close };
  } catch (error) {
    await Promise.allSettled([close()]);
    throw error;
  }
}
