/** Starts `server.js` for one library. */

import { fork } from "node:child_process";
import { once } from "node:events";

export interface LibraryServer {
  /** What a page needs to reach it. */
  readonly address: Promise<unknown>;
  /** Throws if it has ended by itself. */
  demand(): void;
  stop(): Promise<unknown>;
}

export function startLibraryServer(name: string, folder: string, origin = ""): LibraryServer {
  const server = fork(new URL("./server.js", import.meta.url), [name, origin], {
    cwd: folder,
    execArgv: [],
    stdio: ["ignore", "ignore", "inherit", "ipc"],
  });
  const ended = once(server, "exit");
  const demand = (): void => {
    if (server.exitCode !== null) throw new Error(`The server of ${name} has ended; see above.`);
  };
  return {
    address: Promise.race([once(server, "message"), ended]).then(([address]: unknown[]) => {
      demand();
      return address;
    }),
    demand,
    stop: () => {
      server.kill();
      return ended;
    },
  };
}
