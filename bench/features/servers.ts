/** Starts a new server for a trial, on loopback. */

import { join } from "node:path";
import { pathToFileURL } from "node:url";
import type * as Server from "../../src/server/store-server.ts";
import { startLibraryServer } from "../compare/start-server.ts";
import { startFileServer } from "./file-server.ts";
import type { Rig } from "./trial.ts";

/** Resolves with what the next page needs in order to connect. */
export type Admit = () => Promise<unknown>;

/** The default rates would hide the cost of the code behind a wait. */
const RATES = { requestsPerSecond: 10_000, bytesPerSecond: 64 * 2 ** 20 };

export async function startTabring({ scope, checkout }: Rig, options: { capacity?: number; mailbox?: boolean }) {
  const module = pathToFileURL(join(checkout, "dist/src/server/store-server.js"));
  const { startServer } = (await import(module.href)) as typeof Server;
  const dataFolder = await scope.folder("data");
  const server = await startServer({ ...options, host: "127.0.0.1", port: 0, dataFolder });
  scope.defer(() => server.close());
  return { server, dataFolder };
}

async function keeping(rig: Rig) {
  const { server } = await startTabring(rig, { capacity: 1 });
  await server.store.ready();
  await server.store.setTable("cards", { partition: "board", sort: "id" });
  return server;
}

const always =
  (address: unknown): Admit =>
  () =>
    Promise.resolve(address);

export const SERVERS = {
  member: async (rig) => always((await startTabring(rig, {})).server.invite),
  "member, mailbox": async (rig) => always((await startTabring(rig, { mailbox: true })).server.invite),
  "member, keeping server": async (rig) => always((await keeping(rig)).invite),
  "light client": async (rig) => always({ ...(await keeping(rig)).invite, light: true }),
  async guest(rig) {
    const { store } = await keeping(rig);
    const [write, presence, documents] = [["/"], ["board"], { write: ["minutes"] }];
    await store.setRole("writer", { write, presence, documents, tables: { write }, limits: RATES });
    return () => store.grant({ role: "writer", expiresMs: 3_600_000 });
  },
  async "y-webrtc"({ scope }) {
    const server = startLibraryServer("y-webrtc", await scope.folder("data"));
    scope.defer(() => server.stop());
    return always(await server.address);
  },
  http: async ({ scope }) => always(await startFileServer(scope)),
} satisfies Record<string, (rig: Rig) => Promise<Admit>>;

export type ServerName = keyof typeof SERVERS;
