/** One interface to real servers and to those of `testCluster`, so that the same tests run against both. */

import { onTestFinished, vi } from "vitest";
import type { ServerOptions, TabringServer } from "../../src/server/store-server.ts";
import type { GuestInvite, Store } from "../../src/client/api.ts";
import { MemoryDevice } from "../../src/host/driver/device-disk.ts";
import { testCluster } from "../../src/testing.ts";
import { holdsAll, until, world } from "./server-world.ts";

export interface Site {
  server(index?: number): Store;
  /** A page with a cache and an outbox. */
  guest(grant: GuestInvite): Promise<Store>;
  stop(index: number): Promise<void>;
  start(index: number): Promise<unknown>;
  /** Lets the site's time pass until the assertion holds. */
  eventually(assertion: () => unknown): Promise<unknown>;
}

export type SiteOptions = Pick<ServerOptions, "checks" | "history" | "forgetAfterMs">;

const PATIENCE_MS = 90_000;
const STEP_MS = 100;

export async function realSite(count: number, options: SiteOptions = {}): Promise<Site> {
  const hosts = await world(onTestFinished);
  const servers: TabringServer[] = [];
  const start = async (index: number) => {
    const [port, invite] = [Number(servers[index]?.address.port ?? 0), index > 0 ? servers[0]!.invite : undefined];
    servers[index] = await hosts.server(`${index}`, { ...options, port, invite, onNotice: () => undefined });
    await servers[index].store.ready();
  };
  for (let index = 0; index < count; index++) await start(index);
  await Promise.all(servers.map(({ store }) => holdsAll(store)));
  await until(() => servers.every((server) => server.health().missing.length === 0));
  return {
    server: (index = 0) => servers[index]!.store,
    async guest(grant) {
      const store = await hosts.guest(grant, undefined, {}, { device: new MemoryDevice().disk() });
      await store.ready();
      return store;
    },
    stop: (index) => servers[index]!.close(),
    start,
    eventually: (assertion) => vi.waitFor(assertion, { timeout: PATIENCE_MS, interval: STEP_MS }),
  };
}

export async function testSite(count: number, options: SiteOptions = {}): Promise<Site> {
  const cluster = await testCluster(count, { ...options, servers: count });
  onTestFinished(() => cluster.close());
  return {
    server: (index = 0) => cluster.stores[index]!,
    async guest(grant) {
      const store = await cluster.add({ grant });
      await store.ready();
      return store;
    },
    stop: (index) => cluster.stores[index]!.close(),
    start: (index) => cluster.restart(index),
    async eventually(assertion) {
      for (let passedMs = 0; ; passedMs += STEP_MS)
        try {
          return await assertion();
        } catch (error) {
          if (passedMs >= PATIENCE_MS) throw error;
          await cluster.pass(STEP_MS);
        }
    },
  };
}
