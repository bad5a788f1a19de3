/** The servers that are running in this process, for code that did not start them. */

import type { Server } from "node:http";
import { NotReadyError } from "../base/errors.ts";

/** The map is global, because a framework may bundle a second copy of this package with its routes. */
const RUNNING = Symbol.for("tabring.running-servers");

interface Running {
  close(): Promise<void>;
}

/** Maps each server to its `http` option. */
export function runningServers(): Map<Running, Server | undefined> {
  return ((globalThis as { [RUNNING]?: Map<Running, Server | undefined> })[RUNNING] ??= new Map());
}

/** @throws NotReadyError */
export function onlyServer(): Running {
  const servers = [...runningServers().keys()];
  if (servers.length === 1) return servers[0]!;
  throw new NotReadyError(
    servers.length === 0
      ? "No Tabring server is running in this process. Call `runningServer` while handling a request, and start " +
          "the application with `serveApp` or the Vite plugin."
      : `${servers.length} Tabring servers are running in this process, so \`runningServer\` cannot choose one. ` +
          "Use the result of `startServer` instead.",
  );
}
