/**
 * Starts real tabs and a real server for tests. The server is a child process that runs the same code as `npm start`.
 * The tabs share one browser profile on disk, so they use the browser's own IndexedDB, Web Locks and WebRTC. Every wait
 * in this file is for a condition, never for a fixed time.
 */

import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as pause } from "node:timers/promises";
import { type BrowserContext, chromium, expect, type Page } from "@playwright/test";
import { crashPages } from "../../playwright/renderer.ts";
import { ChildServer } from "../../signaling/testing/child-server.ts";
import type { GetOptions, NodeInfo, PreferenceEntry, PutOptions, Store, StoreStatus } from "../../src/api.ts";
import type { NodeId } from "../../src/core/protocol/identifiers.ts";
import type { RequestReport } from "../../src/core/protocol/message.ts";
import { briefLaunch } from "./browser.ts";
import { TEST_PAGES } from "./store-page/build.ts";

const READY_MS = 30_000;
/** This is long because data transfer to a new member yields to the shop's reads, which is slow on a busy machine. */
const SETTLED_MS = 150_000;

declare global {
  interface Window {
    /** Set by the shop while a store is open. */
    tabring?: { readonly store: Store } | undefined;
    /** Set by the examples, and by tests that open a store themselves. */
    store: Store;
    /** The `refused` events that the store has emitted since {@link Tab.listenForRefusals}. */
    refusals?: Refusal[];
  }
}

/**
 * Polls until `condition` returns true. Instead of false, the condition may return a string that describes the current
 * state. The timeout error includes `what` and the last such description.
 */
export async function waitUntil(
  condition: () => boolean | string | Promise<boolean | string>,
  { what, timeoutMs = READY_MS }: { readonly what: string; readonly timeoutMs?: number },
): Promise<void> {
  // `expect.poll` is avoided here, because it builds an error with a source-mapped stack for every attempt.
  const deadline = performance.now() + timeoutMs;
  for (let pauseMs = 50; ; pauseMs = Math.min(2 * pauseMs, 250)) {
    const state = await condition();
    if (state === true) return;
    if (performance.now() > deadline) {
      const details = state === false ? "" : ` The last state was:\n${state}`;
      throw new Error(`Timed out after ${timeoutMs} ms while waiting until ${what}.${details}`);
    }
    await pause(pauseMs);
  }
}

// ---- The server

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

  get running(): boolean {
    return this.#child.running;
  }

  /** Ends the server with SIGKILL, so that it cannot shut down cleanly. */
  async kill(): Promise<void> {
    await this.#child.ended("SIGKILL");
  }
}

/** Extracts the cluster name and the secret from an invite link. */
export function inviteParts(invite: string): { readonly cluster: string; readonly secret: string } {
  const fields = new URLSearchParams(new URL(invite).hash.replace(/^#([^?]*\?)?/, ""));
  return { cluster: fields.get("cluster") ?? "", secret: fields.get("secret") ?? "" };
}

// ---- Tabs

/** A store's error, copied out of the page as plain data. */
export interface Refusal {
  readonly name: string;
  readonly code: string;
  readonly message: string;
  readonly peer?: string | undefined;
}

/** Thrown in the test process when the store in the page throws. */
export class StoreRefusal extends Error {
  readonly refusal: Refusal;
  constructor(refusal: Refusal) {
    super(`${refusal.name} (${refusal.code}): ${refusal.message}`);
    this.refusal = refusal;
  }
}

/** Bytes as a plain array, which can be passed into and out of the page. */
export type Bytes = readonly number[];

export interface TabGet {
  /** The values that are not deleted, as sorted strings. */
  readonly values: readonly string[];
  /** The sorted operation ids of all siblings, including deletes. */
  readonly operations: readonly string[];
  readonly context: Bytes;
  readonly report: RequestReport;
}

export interface TabPut {
  readonly context: Bytes;
  readonly siblings: number;
  readonly report: RequestReport;
}

type Answer<Result> = { readonly result: Result } | { readonly refusal: Refusal };

function unwrap<Result>(answer: Answer<Result>): Result {
  if ("refusal" in answer) throw new StoreRefusal(answer.refusal);
  return answer.result;
}

/** Returns the error with which the store rejects the request. Throws if the request succeeds. */
export async function refusalOf(attempt: Promise<unknown>): Promise<Refusal> {
  try {
    await attempt;
  } catch (error) {
    if (error instanceof StoreRefusal) return error.refusal;
    throw error;
  }
  throw new Error("The store accepted a request that it should have refused.");
}

/** One page and the store that it has opened. */
export class Tab {
  readonly page: Page;
  /** Uncaught errors in the page. */
  readonly uncaught: string[] = [];

  constructor(page: Page) {
    this.page = page;
    page.on("pageerror", (error) => this.uncaught.push(error.stack ?? String(error)));
  }

  /** Undefined until the page has opened a store. */
  status(): Promise<StoreStatus | undefined> {
    return this.page.evaluate(() => window.tabring?.store.status);
  }

  /** Waits until the store is open and returns its node id, which does not change while it is open. */
  async node(): Promise<NodeId> {
    await this.opened();
    return this.page.evaluate(() => window.tabring!.store.status.node);
  }

  /** Waits until the page has opened its store. The store may still be waiting for its cluster. */
  async opened(): Promise<void> {
    await this.page.waitForFunction(() => window.tabring !== undefined, undefined, { timeout: READY_MS });
  }

  /** Waits until the shop has written its catalogue. A tab that joins earlier receives its data slowly. */
  async stocked(): Promise<void> {
    await expect(this.page.getByTestId("catalogue")).toHaveAttribute("data-phase", "ready", { timeout: SETTLED_MS });
  }

  nodes(): Promise<readonly NodeInfo[]> {
    return this.page.evaluate(() => window.tabring!.store.nodes());
  }

  /** The kind of link between this tab and `node`. */
  async linkTo(node: NodeId): Promise<NodeInfo["link"]> {
    return (await this.nodes()).find((info) => info.node === node)?.link;
  }

  preferenceList(key: string): Promise<readonly PreferenceEntry[]> {
    return this.page.evaluate((name) => window.tabring!.store.preferenceList(name), key);
  }

  async get(key: string, options: Pick<GetOptions, "r" | "timeoutMs"> = {}): Promise<TabGet> {
    const answer = await this.page.evaluate(
      async ({ key, options }): Promise<Answer<TabGet>> => {
        try {
          const { values, siblings, context, report } = await window.tabring!.store.get(key, options);
          const texts = values.map((value) => new TextDecoder().decode(value)).sort();
          const operations = siblings.map((sibling) => sibling.operation).sort();
          return { result: { values: texts, operations, context: Array.from(context), report } };
        } catch (error) {
          const { name, code, message } = error as Refusal;
          return { refusal: { name, code, message } };
        }
      },
      { key, options },
    );
    return unwrap(answer);
  }

  /** `context` comes from an earlier get or put. */
  async put(
    key: string,
    text: string,
    options: Pick<PutOptions, "w" | "timeoutMs" | "operation"> & { readonly context?: Bytes } = {},
  ): Promise<TabPut> {
    const answer = await this.page.evaluate(
      async ({ key, text, options: { context, ...rest } }): Promise<Answer<TabPut>> => {
        try {
          const seen = context === undefined ? undefined : Uint8Array.from(context);
          const value = new TextEncoder().encode(text);
          const result = await window.tabring!.store.put(key, value, { ...rest, context: seen });
          return {
            result: { context: Array.from(result.context), siblings: result.siblings, report: result.report },
          };
        } catch (error) {
          const { name, code, message } = error as Refusal;
          return { refusal: { name, code, message } };
        }
      },
      { key, text, options },
    );
    return unwrap(answer);
  }

  cutOff(): Promise<void> {
    return this.page.evaluate(() => window.tabring!.store.faults.cutOff());
  }

  cut(nodes: readonly NodeId[]): Promise<void> {
    return this.page.evaluate((others) => window.tabring!.store.faults.cut(others), nodes);
  }

  heal(): Promise<void> {
    return this.page.evaluate(() => window.tabring!.store.faults.heal());
  }

  /** The number of hints that this tab stores for other nodes. */
  async hints(): Promise<number> {
    return (await this.status())?.hintsOwed ?? 0;
  }

  /** Starts recording the store's `refused` events for {@link refusals}. */
  async listenForRefusals(): Promise<void> {
    await this.page.evaluate(() => {
      const refusals: Refusal[] = [];
      window.refusals = refusals;
      window.tabring!.store.on("refused", ({ error, peer }) => {
        const { name, code, message } = error as Error & { code?: string };
        refusals.push({ name, code: code ?? "", message, peer });
      });
    });
  }

  refusals(): Promise<readonly Refusal[]> {
    return this.page.evaluate(() => window.refusals ?? []);
  }

  /** Closes the tab as a user would. */
  close(): Promise<void> {
    return this.page.close({ runBeforeUnload: false });
  }

  /** Crashes the renderer, so that the store cannot shut down cleanly, and then closes the page. */
  kill(): Promise<void> {
    return crashPages([this.page]);
  }

  async reload(): Promise<void> {
    await this.page.reload();
  }
}

// ---- Clusters

/** The tabs of one browser profile. */
export class Tabs {
  readonly tabs: Tab[] = [];
  readonly context: BrowserContext;
  readonly #folders: readonly string[];

  constructor(context: BrowserContext, folders: readonly string[]) {
    this.context = context;
    this.#folders = folders;
  }

  /** Opens a tab at an address, without waiting for its store. */
  async openTab(address: string): Promise<Tab> {
    const tab = new Tab(await this.context.newPage());
    this.tabs.push(tab);
    await tab.page.goto(address);
    return tab;
  }

  /** Adds a page that the browser opened itself. */
  adopt(page: Page): Tab {
    const tab = new Tab(page);
    this.tabs.push(tab);
    return tab;
  }

  async killTab(tab: Tab): Promise<void> {
    await tab.kill();
    this.#forget(tab);
  }

  async closeTab(tab: Tab): Promise<void> {
    await tab.close();
    this.#forget(tab);
  }

  #forget(tab: Tab): void {
    this.tabs.splice(this.tabs.indexOf(tab), 1);
  }

  /** Finds the tab that runs `node`. */
  async tabOf(node: NodeId): Promise<Tab> {
    for (const tab of this.tabs) if ((await tab.node()) === node) return tab;
    throw new Error(`No tab runs node ${node}.`);
  }

  /**
   * Waits until the tabs form a settled cluster: each tab is a member with all of its data, all tabs see each other as
   * up, and all see the same, even distribution of tokens. Tabs that join simultaneously claim the same tokens, and
   * correct this only after their membership views have settled.
   *
   * `members` is the number of members that store data. It defaults to the number of open tabs.
   */
  async settled({ members = this.tabs.length, timeoutMs = SETTLED_MS } = {}): Promise<void> {
    const isSettled = async (): Promise<true | string> => {
      const views = await Promise.all(
        this.tabs.map(({ page }) =>
          page.evaluate(() => {
            const store = window.tabring?.store;
            return store && { status: store.status, nodes: store.nodes() };
          }),
        ),
      );
      const tokensOf = (view: (typeof views)[number]): readonly number[] =>
        (view?.nodes ?? []).filter((info) => info.capacity > 0).map((info) => info.tokens);
      const agreed = tokensOf(views[0]);
      const share = agreed.reduce((sum, tokens) => sum + tokens, 0) / agreed.length;
      const even = agreed.every((tokens) => tokens >= Math.floor(share) && tokens <= Math.ceil(share));
      const description = views
        .map((view) =>
          view === undefined
            ? "no store"
            : `${view.status.node.slice(0, 6)} ${view.status.reason} Tokens: ${tokensOf(view).join(" ")}`,
        )
        .join("\n");
      const allAgree = views.every((view) => {
        if (view === undefined || !even) return false;
        const withData = view.nodes.filter((info) => info.capacity > 0);
        return (
          tokensOf(view).join() === agreed.join() &&
          (view.status.state === "online" || view.status.state === "degraded") &&
          view.status.partitionsJoining === 0 &&
          withData.length === members &&
          withData.filter((info) => info.self || info.reachability === "up").length >= this.tabs.length
        );
      });
      return allAgree || description;
    };
    await waitUntil(isSettled, { what: `${this.tabs.length} tabs form one cluster of ${members}`, timeoutMs });
  }

  /** Creates a network partition between the two groups of tabs, in both directions. */
  async partition(first: readonly Tab[], second: readonly Tab[]): Promise<void> {
    const idsOf = (tabs: readonly Tab[]): Promise<NodeId[]> => Promise.all(tabs.map((tab) => tab.node()));
    const [left, right] = [await idsOf(first), await idsOf(second)];
    await Promise.all([...first.map((tab) => tab.cut(right)), ...second.map((tab) => tab.cut(left))]);
  }

  async heal(): Promise<void> {
    await Promise.all(this.tabs.map((tab) => tab.heal()));
  }

  /** The total number of hints in all open tabs. */
  async hints(): Promise<number> {
    return (await Promise.all(this.tabs.map((tab) => tab.hints()))).reduce((sum, hints) => sum + hints, 0);
  }

  /** Closes the browser and removes its temporary folders. */
  async close(): Promise<void> {
    await this.context.close();
    for (const folder of this.#folders) await rm(folder, { recursive: true, force: true, maxRetries: 5 });
  }
}

/** What a cluster's tabs load: a page with only a store, which is faster, or the shop. */
export type TabKind = "store" | "shop";

/** The tabs of one browser profile, and a server. */
export class Cluster extends Tabs {
  server: ServerProcess;
  readonly #kind: TabKind;

  constructor(server: ServerProcess, context: BrowserContext, folders: readonly string[], kind: TabKind = "shop") {
    super(context, folders);
    this.server = server;
    this.#kind = kind;
  }

  /** The server's invite link, pointing to the page that this cluster's tabs load. */
  get invite(): string {
    const { invite } = this.server;
    return this.#kind === "shop" ? invite : invite.replace("/#", "/store/#");
  }

  /** Opens a tab at the invite link, or at another address. */
  override openTab(address = this.invite): Promise<Tab> {
    return super.openTab(address);
  }

  override async settled(options: { members?: number; timeoutMs?: number } = {}): Promise<void> {
    try {
      await super.settled(options);
    } catch (error) {
      throw new Error(`${String(error)}\nThe server's output:\n${this.server.output}`, { cause: error });
    }
  }

  override async close(): Promise<void> {
    await this.context.close();
    await this.server.kill();
    await super.close();
  }
}

/**
 * Starts a browser with a fresh profile and no server. The initial blank page stays open, because the browser exits
 * when its last page closes.
 */
export async function openTabs(): Promise<Tabs> {
  const profile = await mkdtemp(join(tmpdir(), "tabring-profile-"));
  return new Tabs(await chromium.launchPersistentContext(profile, briefLaunch()), [profile]);
}

/** Starts a server on a free port and a browser with a fresh profile, but opens no tabs yet. */
export async function openBrowser(kind: TabKind = "shop"): Promise<Cluster> {
  const data = await mkdtemp(join(tmpdir(), "tabring-data-"));
  const profile = await mkdtemp(join(tmpdir(), "tabring-profile-"));
  const server = await ServerProcess.start(0, data);
  const context = await chromium.launchPersistentContext(profile, briefLaunch());
  // The initial blank page stays open, because the browser exits when its last page closes.
  return new Cluster(server, context, [data, profile], kind);
}

/**
 * Opens a browser with a settled cluster of `tabs` tabs. By default the tabs run only a store. With `shop` they show
 * the shop with a complete catalogue, and with `cart` they also share that cart.
 */
export async function openCluster({ tabs, shop = false, cart }: ClusterOptions): Promise<Cluster> {
  const cluster = await openBrowser(shop ? "shop" : "store");
  const address = cart === undefined ? cluster.invite : `${cluster.invite}&cart=${cart}`;
  try {
    // Open the tabs one at a time, because tabs that join together claim the same tokens and need time to correct that.
    // The first tab writes the catalogue while it is alone and otherwise idle.
    for (let i = 0; i < tabs; i++) {
      const tab = await cluster.openTab(address);
      if (shop) await tab.stocked();
      await cluster.settled();
    }
  } catch (error) {
    await cluster.close();
    throw error;
  }
  return cluster;
}

interface ClusterOptions {
  readonly tabs: number;
  readonly shop?: boolean;
  readonly cart?: string;
}

/** Finds `count` keys that `node` owns, according to the preference lists in `tab`. */
export async function keysOwnedBy(tab: Tab, node: NodeId, count: number, prefix = "keys/"): Promise<string[]> {
  return tab.page.evaluate(
    ({ node, count, prefix }) => {
      const keys: string[] = [];
      for (let i = 0; keys.length < count && i < 100_000; i++) {
        const key = `${prefix}${i}`;
        const owners = window.tabring!.store.preferenceList(key).filter((entry) => entry.role === "owner");
        if (owners.some((entry) => entry.node === node)) keys.push(key);
      }
      if (keys.length < count) {
        const { store } = window.tabring!;
        const seen = { status: store.status, nodes: store.nodes(), list: store.preferenceList(`${prefix}0`) };
        throw new Error(`${node} owns only ${keys.length} of 100,000 keys: ${JSON.stringify(seen)}`);
      }
      return keys;
    },
    { node, count, prefix },
  );
}

/** The ids of these tabs, sorted. */
export async function idsOf(tabs: readonly Tab[]): Promise<NodeId[]> {
  return (await Promise.all(tabs.map((tab) => tab.node()))).sort();
}
