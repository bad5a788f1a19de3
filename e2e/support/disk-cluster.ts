/**
 * What the published fixture (`devices.ts`) cannot provide: a browser profile on disk, and a server in a child process
 * that a test can kill. The server runs the same code as `npm start`.
 */

import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type BrowserContext, chromium } from "@playwright/test";
import { ChildServer } from "../../src/server/testing/child-server.ts";
import { briefLaunch } from "./browser.ts";
import { TEST_PAGES } from "./store-page/build.ts";
import { Tabs } from "./tabs.ts";

/** A running server that serves the test pages, and can be killed and restarted on the same port. */
export class ServerProcess {
  readonly port: number;
  /** The address without an invite: `http://localhost:port/`. */
  readonly address: string;
  /** The invite link of the server's own cluster. */
  readonly invite: string;
  /** Starts a new process on the same port, by default with the same data folder. Kill this process first. */
  readonly restart: (data?: string) => Promise<ServerProcess>;
  readonly #child: ChildServer;

  private constructor(child: ChildServer, address: string, invite: string, restart: ServerProcess["restart"]) {
    this.#child = child;
    this.address = address;
    this.invite = invite;
    this.port = Number(new URL(address).port);
    this.restart = restart;
  }

  /** Starts a server that serves the folder `pages`. Resolves when it has printed its address and its invite link. */
  static async start(
    port: number,
    data: string,
    pages = TEST_PAGES,
    flags: readonly string[] = [],
  ): Promise<ServerProcess> {
    const child = await ChildServer.launch(["--port", String(port), "--data", data, "--static", pages, ...flags]);
    const address = await child.printed(/Tabring is at (\S+)\s/);
    const restart = (folder = data) => ServerProcess.start(Number(new URL(address).port), folder, pages, flags);
    return new ServerProcess(child, address, await child.invite(), restart);
  }

  /** The server's standard output so far, followed by its standard error. */
  get output(): string {
    return this.#child.output + this.#child.errors;
  }

  /** Ends the server with SIGKILL, so that it cannot shut down cleanly. */
  async kill(): Promise<void> {
    await this.#child.ended("SIGKILL");
  }
}

/** The tabs of one browser profile, and a server. */
export class DiskCluster extends Tabs {
  server: ServerProcess;
  readonly #folders: readonly string[];

  constructor(server: ServerProcess, context: BrowserContext, folders: readonly string[], invite = server.invite) {
    super(context, invite);
    this.server = server;
    this.#folders = folders;
  }

  override async settled(options: { members?: number; relayed?: boolean; timeoutMs?: number } = {}): Promise<void> {
    try {
      await super.settled(options);
    } catch (error) {
      throw new Error(`${String(error)}\nThe server's output:\n${this.server.output}`, { cause: error });
    }
  }

  /** Ends the browser and the server, and removes their folders. */
  override async close(): Promise<void> {
    await super.close();
    await this.server.kill();
    for (const folder of this.#folders) await rm(folder, { recursive: true, force: true, maxRetries: 5 });
  }
}

/** Starts a server, and a browser with a fresh profile and a settled cluster of tabs that run only a store. */
export async function openDiskCluster(tabs: number): Promise<DiskCluster> {
  const data = await mkdtemp(join(tmpdir(), "tabring-data-"));
  const profile = await mkdtemp(join(tmpdir(), "tabring-profile-"));
  const server = await ServerProcess.start(0, data);
  // The initial blank page stays open, because the browser exits when its last page closes.
  const context = await chromium.launchPersistentContext(profile, briefLaunch());
  const cluster = new DiskCluster(server, context, [data, profile], server.invite.replace("/#", "/store/#"));
  try {
    await cluster.growTo(tabs);
  } catch (error) {
    await cluster.close();
    throw error;
  }
  return cluster;
}
