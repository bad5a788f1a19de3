/** Real servers, and stores in Node that behave like tabs without WebRTC. Each store acts as a separate browser. */

import { randomBytes } from "node:crypto";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type TestContext, vi } from "vitest";
import { WebSocket } from "ws";
import { hasAllData } from "../../src/server/node/keeping-notices.ts";
import { type ServerOptions, startServer } from "../../src/server/store-server.ts";
import type { GuestInvite, Invite, Store } from "../../src/client/api.ts";
import { pageClock } from "../../src/host/browser/page-clock.ts";
import { WebRtcTransport, type WebRtcTransportOptions } from "../../src/host/browser/webrtc-transport.ts";
import type { NodeId } from "../../src/core/dynamo/protocol/identifiers.ts";
import { MemoryStorage } from "../../src/host/driver/memory-storage.ts";
import { TabringStore } from "../../src/client/store/store.ts";
import { Credentials } from "../../src/client/store/access/credentials.ts";
import { Guest } from "../../src/client/store/access/guest.ts";
import { MemoryKeyring } from "../../src/client/store/access/keyring.ts";
import type { StoreParts } from "../../src/client/store/parts.ts";

const random = (count: number) => new Uint8Array(randomBytes(count));
export const until = (holds: () => boolean) => vi.waitUntil(holds, { timeout: 90_000, interval: 50 });
export const linked = (from: Store, to: Store) =>
  until(() =>
    from
      .nodes()
      .some(({ node, link, reachability }) => node === to.status.node && link !== undefined && reachability === "up"),
  );
export const notes = (store: Store) => store.bucket<string>("notes");
export const holdsAll = (store: Store) => until(() => hasAllData(store));

export async function world(onTestFinished: TestContext["onTestFinished"]) {
  const folder = await mkdtemp(join(tmpdir(), "tabring-servers-"));
  onTestFinished(() => rm(folder, { recursive: true }));
  const hosts = {
    folder,
    server: async (name: string, options: ServerOptions = {}) => {
      const server = await startServer({ port: 0, dataFolder: join(folder, name), capacity: 1, ...options });
      onTestFinished(() => server.close());
      return server;
    },
    tab: async (
      { cluster, secret, seeds }: Invite,
      options: Partial<WebRtcTransportOptions> = {},
      capacity: number | "light" = 0,
      parts: Partial<StoreParts> = {},
    ) => {
      const node = options.self ?? (randomBytes(16).toString("hex") as NodeId);
      const common = { cluster, random, clock: pageClock };
      const transport = new WebRtcTransport({
        ...common,
        self: node,
        secret: Buffer.from(secret, "base64url"),
        seeds,
        socket: WebSocket,
        makeConnection: () => {
          throw new Error("no WebRTC here");
        },
        scheduleTurn: queueMicrotask,
        ...options,
      });
      const store = new TabringStore({
        ...common,
        node,
        transport,
        storage: new MemoryStorage(),
        zone: node,
        ...(capacity === "light" ? { light: true } : { capacity }),
        ...parts,
      });
      onTestFinished(() => store.close());
      await store.open(undefined);
      return store;
    },
  };
  const guest = async (
    { cluster, seeds, grant }: GuestInvite,
    keyring = new MemoryKeyring(),
    options: Partial<WebRtcTransportOptions> = {},
    parts: Partial<StoreParts> = {},
  ) => {
    const own = new Guest(await Credentials.open({ grant, keyring, cache: false, random }));
    return hosts.tab(
      { cluster, seeds, secret: "" },
      { ...own.newNode(random), secret: undefined, ...options },
      "light",
      {
        guest: own,
        ...parts,
      },
    );
  };
  return { ...hosts, guest };
}
