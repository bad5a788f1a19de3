/** Starts `server.js` for one library. */

import { fork } from "node:child_process";
import { once } from "node:events";

export interface LibraryServer {
  /** The details that a page needs to connect to the server. */
  readonly address: Promise<unknown>;
  /** Throws if the server has exited unexpectedly. */
  assertRunning(): void;
  stop(): Promise<unknown>;
}

export function startLibraryServer(name: string, folder: string, origin = ""): LibraryServer {
  const server = fork(new URL("./server.js", import.meta.url), [name, origin], {
    cwd: folder,
    execArgv: [],
    stdio: ["ignore", "ignore", "inherit", "ipc"],
  });
  const ended = once(server, "exit");
  const assertRunning = (): void => {
    if (server.exitCode !== null) throw new Error(`The server of ${name} has exited; see its output above.`);
  };
  return {
    address: Promise.race([once(server, "message"), ended]).then(([address]: unknown[]) => {
      assertRunning();
      return address;
    }),
    assertRunning,
    stop: () => {
      server.kill();
      return ended;
    },
  };
}
