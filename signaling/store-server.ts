/**
 * A server with a store: it serves pages, introduces tabs to each other, and runs a node of its cluster on its own disk.
 * With a capacity that node holds data like a tab, and everything is still there when all tabs were closed. Without one
 * it only introduces newcomers.
 */

import { randomBytes } from "node:crypto";
import type { Invite, Store } from "../src/api.ts";
import { defaultParameters } from "../src/core/protocol/config.ts";
import type { Clock } from "../src/driver/ports.ts";
import { TabringStore } from "../src/store.ts";
import { FileStorage } from "./file-storage.ts";
import type { Reach } from "./listening.ts";
import { seedIdentity } from "./seed-identity.ts";
import { SeedTransport } from "./seed-transport.ts";
import { startServer as startSignaling } from "./server.ts";

export interface ServerOptions {
  /** 8787 by default; 0 takes any that is free. */
  readonly port?: number;
  /** "127.0.0.1" by default, which only this computer can reach; "0.0.0.0" lets in everybody on its network. */
  readonly host?: string;
  /** A folder with the pages to serve. Without it the server only introduces tabs. */
  readonly staticFolder?: string;
  /** Where the cluster's identity and the data are kept; ".tabring" by default. One server at a time can use it. */
  readonly dataFolder?: string;
  /** Holds data like a tab of this capacity; 0, the default, holds none. */
  readonly capacity?: number;
  /** Is told what the server had to repair and whom it has refused. */
  readonly onNotice?: (text: string) => void;
}

export interface TabringServer {
  /** For a browser on this computer. */
  readonly address: URL;
  /** The addresses at which the pages can be opened, here and on the network. */
  readonly reach: Reach;
  /** For `openStore` and `inviteLink`. */
  readonly invite: Invite;
  /** The server's own node: a script reads, writes and follows the data with it, like a tab. */
  readonly store: Store;
  /** Ends every connection. The data stays in its folder. */
  close(): Promise<void>;
}

const clock: Clock = {
  now: () => performance.now(),
  wall: () => Date.now(),
  after(delayMs, callback) {
    const timer = setTimeout(callback, delayMs);
    return () => clearTimeout(timer);
  },
};

/**
 * Starts a server.
 *
 * ```ts
 * const { invite, store } = await startServer({ staticFolder: "dist", capacity: 1 });
 * ```
 *
 * Rejects with a named error if the port is taken, or if the data folder is in use or damaged.
 */
export async function startServer(options: ServerOptions = {}): Promise<TabringServer> {
  const { port = 8787, host, staticFolder, dataFolder = ".tabring", capacity = 0 } = options;
  const notice = options.onNotice ?? (() => undefined);
  const server = await startSignaling({
    port,
    ...(host === undefined ? {} : { host }),
    ...(staticFolder === undefined ? {} : { staticFolder }),
  });
  const storage = new FileStorage({ folder: dataFolder, onNotice: notice });
  try {
    await storage.open();
    const { node, cluster, secret } = await seedIdentity(storage);
    const random = (bytes: number) => new Uint8Array(randomBytes(bytes));
    const room = server.attachSeed(cluster, node);
    const invite = { cluster, secret, seeds: [server.signalAddress] };
    const store = new TabringStore({
      node,
      cluster,
      invite,
      storage,
      transport: new SeedTransport({
        self: node,
        cluster,
        secret: Buffer.from(secret, "base64url"),
        room,
        clock,
        random,
      }),
      clock,
      random,
      zone: "seed",
      capacity,
    });
    store.on("refused", ({ error, peer }) => notice(`Refused ${peer?.slice(0, 6) ?? "somebody"}: ${error.message}`));
    // A node that knows its cluster ignores that it might found one.
    await store.open(defaultParameters);
    return {
      address: new URL(server.address),
      reach: server.reach,
      invite,
      store,
      close: async () => {
        await store.close();
        await server.close();
      },
    };
  } catch (error) {
    await storage.close();
    await server.close();
    throw error;
  }
}
