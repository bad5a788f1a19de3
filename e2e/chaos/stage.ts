/**
 * The environment of a chaos run: a server, several browsers with their profiles, and the tabs of one cluster. It also
 * reads the keys for the checker once the cluster has settled.
 */

import { randomBytes } from "node:crypto";
import { mkdtempSync } from "node:fs";
import { rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as pause } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import { build } from "vite";
import { defaultConfig } from "../../src/core/dynamo/protocol/config.ts";
import type { NodeId } from "../../src/core/dynamo/protocol/identifiers.ts";
import { ServerProcess } from "../support/disk-cluster.ts";
import { type Tab, waitUntil } from "../support/tabs.ts";
import { BrowserProcess } from "./browser-process.ts";
import type { Read } from "./judge.ts";

/**
 * A page that has no store after this time is reloaded, as a user would do, because the server may have stopped while
 * the page was loading.
 */
const LOAD_MS = 30_000;
/** The timeout for steps that can be very slow on a busy machine. */
const TIMEOUT_MS = 300_000;
const POLL_MS = 250;
/** A read from two of three owners overlaps with every write that two of them have acknowledged. */
const STRICT = 2;
const OWNERS = 3;
/**
 * Members that return together claim some of the same tokens, and the ring evens that out only once its view has been
 * unchanged for `rebalanceAfterMs`. Every tab is online in between, but strict reads fail while the new owners copy.
 */
const BALANCED_MS = 3 * defaultConfig.rebalanceAfterMs;

interface StageOptions {
  readonly browsers: number;
  readonly tabsEach: number;
  /** The tabs of the last browser become dormant after a very short absence. */
  readonly hasBriefTabs?: boolean;
}

export class Stage {
  readonly browsers: readonly BrowserProcess[];
  /** Tabs whose store is open and that no fault has removed. */
  tabs: readonly Tab[] = [];
  #server: ServerProcess | undefined;
  readonly #folder: string;
  readonly #cluster = randomBytes(8).toString("hex");
  readonly #secret = randomBytes(32).toString("base64url");
  readonly #tabsEach: number;
  readonly #hasBriefTabs: boolean;
  #visitor: BrowserProcess | undefined;
  #visitors = 0;
  #servers = 0;

  constructor({ browsers, tabsEach, hasBriefTabs = false }: StageOptions) {
    this.#hasBriefTabs = hasBriefTabs;
    this.#tabsEach = tabsEach;
    this.#folder = mkdtempSync(join(tmpdir(), "tabring-chaos-"));
    this.browsers = Array.from({ length: browsers }, (_, i) => new BrowserProcess(join(this.#folder, `profile-${i}`)));
  }

  /** Resolves when all tabs form one cluster. */
  async open(): Promise<void> {
    const pages = join(this.#folder, "pages");
    await build({
      root: fileURLToPath(new URL(".", import.meta.url)),
      configFile: false,
      logLevel: "warn",
      build: { outDir: pages, emptyOutDir: true, target: "es2022", modulePreload: { polyfill: false } },
    });
    this.#server = await ServerProcess.start(0, join(this.#folder, "data"), pages);
    for (const browser of this.browsers) await browser.start();
    await this.#openTab(this.browsers[0]!, "&found");
    await this.fill();
    await this.rest();
  }

  /** Stops all browsers and the server, and removes their files. */
  async close(): Promise<void> {
    for (const browser of this.browsers) await browser.close();
    await this.#visitor?.close();
    await this.#server?.kill();
    await rm(this.#folder, { recursive: true, force: true, maxRetries: 5 });
  }

  /** Starts browsers that are not running, and opens tabs up to the planned number. */
  async fill(tabsEach = this.#tabsEach): Promise<void> {
    for (const browser of this.browsers) {
      if (!browser.runs) await browser.start();
      const more = this.#hasBriefTabs && browser === this.browsers.at(-1) ? "&brief" : "";
      while (browser.tabs.length < tabsEach) await this.#openTab(browser, more);
    }
  }

  /** A new browser joins, serves callers until `hold` resolves, and is killed. It never returns. */
  async visit(hold: () => Promise<void>): Promise<void> {
    const visitor = (this.#visitor = new BrowserProcess(join(this.#folder, `visitor-${++this.#visitors}`)));
    await visitor.start();
    await this.#openTab(visitor, "&brief");
    await visitor.tabs[0]!.page.evaluate(() => window.tabring!.store.ready());
    await hold();
    this.leave(visitor.tabs);
    await visitor.kill();
  }

  async #openTab(browser: BrowserProcess, more = ""): Promise<void> {
    const tab = await browser.newTab();
    const deadline = performance.now() + TIMEOUT_MS;
    for (;;)
      try {
        // Otherwise a second attempt at the same address would load nothing.
        await tab.page.goto("about:blank");
        await tab.page.goto(`${this.#server!.address}#cluster=${this.#cluster}&secret=${this.#secret}${more}`);
        await tab.page.waitForFunction(() => window.tabring !== undefined, undefined, { timeout: LOAD_MS });
        this.tabs = [...this.tabs, tab];
        return;
      } catch (error) {
        if (tab.page.isClosed() || performance.now() > deadline)
          throw new Error(`A tab could not be opened. ${tab.uncaught.join("\n")}`, { cause: error });
        await pause(POLL_MS);
      }
  }

  browserOf(tab: Tab): BrowserProcess {
    return this.browsers.find(({ tabs }) => tabs.includes(tab))!;
  }

  /** Stops callers from sending requests to these tabs. */
  leave(tabs: readonly Tab[]): void {
    this.tabs = this.tabs.filter((tab) => !tabs.includes(tab));
  }

  stopServer(): Promise<void> {
    return this.#server!.kill();
  }

  /** With `forgets`, the server starts with an empty data folder. The tabs still use it for signaling. */
  async startServer(forgets: boolean): Promise<void> {
    this.#server = await this.#server!.restart(forgets ? join(this.#folder, `data-${++this.#servers}`) : undefined);
  }

  /**
   * Kills a tab, deletes its database, and lets the cluster replace the lost copies. The next tab in that
   * browser is a new node.
   */
  async wipe(victim: Tab): Promise<void> {
    const node = await victim.node();
    const database = await victim.page.evaluate(
      (cluster) => `tabring/${cluster}/${sessionStorage.getItem(`tabring/${cluster}/slot`)}`,
      this.#cluster,
    );
    const browser = this.browserOf(victim);
    this.leave([victim]);
    await browser.crashTab(victim);
    await browser.tabs[0]!.page.evaluate(
      (name) =>
        new Promise<void>((resolve, reject) => {
          const request = indexedDB.deleteDatabase(name);
          request.onsuccess = () => resolve();
          request.onerror = () => reject(request.error ?? new Error("the database was not deleted"));
        }),
      database,
    );
    await this.fill();
    await until("the node without a disk is removed", async () => (await this.#remove(node)) ?? true);
  }

  /** Tries to remove the node. Returns the reason if that fails, undefined if it worked. */
  #remove(node: NodeId): Promise<string | undefined> {
    return this.tabs[0]!.page.evaluate(async (node) => {
      try {
        await window.tabring!.store.remove(node);
        return undefined;
      } catch (error) {
        return String(error);
      }
    }, node);
  }

  /**
   * Ends all faults. Resolves when every tab sees every other one, no tab has hints or partitions left to hand over,
   * and tokens have stopped moving.
   */
  async rest(): Promise<void> {
    await Promise.all(this.tabs.map(({ page }) => page.evaluate(() => window.tabring!.store.faults.endAll())));
    let [shares, unchangedSince] = ["", 0];
    await until("the cluster settles", async () => {
      const states = await Promise.all(this.tabs.map((tab) => tab.status()));
      const unsettled = states.filter(
        (status) =>
          status?.state !== "online" ||
          status.members !== this.tabs.length ||
          status.partitionsJoining > 0 ||
          status.hintsOwed > 0,
      );
      const current = states.map((status) => `${status?.partitionsOwned}/${status?.partitionsHeld}`).join(" ");
      if (unsettled.length > 0 || current !== shares) [shares, unchangedSince] = [current, performance.now()];
      if (unsettled.length > 0) return unsettled.map((status) => `${status?.node}: ${status?.reason}`).join("\n");
      return performance.now() - unchangedSince >= BALANCED_MS || `partitions owned and held still change: ${shares}`;
    });
  }

  /** Reads these keys by strict quorums of owners. Each key is read by one tab, or by all. */
  async read(keys: readonly string[], by: "one" | "all"): Promise<Read[]> {
    const reads = this.tabs.map((tab, i) =>
      readIn(tab, by === "all" ? keys : keys.filter((_, n) => n % this.tabs.length === i), STRICT),
    );
    return (await Promise.all(reads)).flat();
  }

  /** Resolves when each of these keys is the same on the disks of all its owners. */
  async repaired(keys: readonly string[]): Promise<void> {
    await until("every key is on all of its owners' disks", async () => {
      const disks = new Map(
        await Promise.all(
          this.tabs.map(
            async (tab) =>
              [await tab.node(), await tab.page.evaluate((keys) => window.chaos.onDisk(keys), keys)] as const,
          ),
        ),
      );
      const owners = await this.tabs[0]!.page.evaluate((keys) => window.chaos.ownersOf(keys), keys);
      const behind = keys.filter((_, i) => new Set(owners[i]!.map((node) => disks.get(node)?.[i] ?? "")).size > 1);
      if (behind.length === 0) return true;
      // Read repair on all owners updates outdated copies sooner than the next round of anti-entropy would.
      await readIn(this.tabs[0]!, behind, OWNERS);
      return `${behind.length} keys differ, including ${behind[0]}`;
    });
  }
}

export const until = (what: string, condition: () => Promise<true | string>): Promise<void> =>
  waitUntil(condition, { what, timeoutMs: TIMEOUT_MS });

function readIn({ page }: Tab, keys: readonly string[], r: number): Promise<Read[]> {
  return page.evaluate(([keys, r]) => window.chaos.readAll(keys, r), [keys, r] as const);
}
