/**
 * Real tabs and a real server for the tests. The server is a process, with the code that `npm start` runs. The
 * tabs are pages of one browser profile on disk, so that IndexedDB, Web Locks and WebRTC are the browser's
 * own. Nothing here waits a fixed time.
 */

import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { setTimeout as pause } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import { type BrowserContext, chromium, expect, type Page } from "@playwright/test";
import type { GetOptions, NodeInfo, PreferenceEntry, PutOptions, Store, StoreStatus } from "../../src/api.ts";
import type { NodeId } from "../../src/core/protocol/identifiers.ts";
import type { RequestReport } from "../../src/core/protocol/message.ts";
import { briefLaunch } from "./browser.ts";
import { TEST_PAGES, TEST_SERVER } from "./store-page/build.ts";

const ROOT = fileURLToPath(new URL("../..", import.meta.url));
const READY_MS = 30_000;
/** On a busy machine, copying to a new member gives way to the reads of the shop. */
const SETTLED_MS = 150_000;

declare global {
  interface Window {
    /** Set by the shop while a store is open. */
    tabring?: { readonly store: Store } | undefined;
    /** Refusals that the store has reported since {@link Tab.listenForRefusals}. */
    refusals?: Refusal[];
  }
}

/** Polls until the condition holds. The error names `what` it waited for. */
export async function waitUntil(
  condition: () => boolean | Promise<boolean>,
  { what, timeoutMs = READY_MS }: { readonly what: string; readonly timeoutMs?: number },
): Promise<void> {
  // `expect.poll` would build an error with a mapped stack for each attempt.
  const deadline = performance.now() + timeoutMs;
  for (let pauseMs = 50; !(await condition()); pauseMs = Math.min(2 * pauseMs, 250)) {
    if (performance.now() > deadline) throw new Error(`Gave up after ${timeoutMs} ms of waiting until ${what}.`);
    await pause(pauseMs);
  }
}

// ---- The server

export class ServerProcess {
  readonly port: number;
  /** The plain address: `http://localhost:port/`. */
  readonly address: string;
  /** The invite link of the server's own cluster. */
  readonly invite: string;
  readonly #given: readonly [data: string, pages: string, flags: readonly string[]];
  readonly #process: ChildProcess;
  readonly #output: string[];

  private constructor(
    process: ChildProcess,
    given: readonly [data: string, pages: string, flags: readonly string[]],
    output: string[],
    address: string,
    invite: string,
  ) {
    this.#process = process;
    this.#given = given;
    this.#output = output;
    this.address = address;
    this.invite = invite;
    this.port = Number(new URL(address).port);
  }

  /** Resolves when the server has printed its address and its invite link. It serves the folder `pages`. */
  static async start(
    port: number,
    data: string,
    pages = TEST_PAGES,
    flags: readonly string[] = [],
  ): Promise<ServerProcess> {
    const process = spawn(
      globalThis.process.execPath,
      [TEST_SERVER, "--port", String(port), "--data", data, "--static", pages, ...flags],
      { cwd: ROOT, stdio: ["ignore", "pipe", "pipe"] },
    );
    // An interrupted run does not reach its `close`.
    const kill = (): void => void process.kill("SIGKILL");
    globalThis.process.once("exit", kill);
    process.once("exit", () => globalThis.process.off("exit", kill));
    const output: string[] = [];
    process.stderr.setEncoding("utf8").on("data", (text: string) => output.push(text));
    const found = await new Promise<{ address: string; invite: string }>((resolve, reject) => {
      let address: string | undefined;
      createInterface({ input: process.stdout }).on("line", (line) => {
        output.push(`${line}\n`);
        const invite = /Invite: (\S+)/.exec(line)?.[1];
        address ??= /Tabring is at (\S+)/.exec(line)?.[1];
        if (address !== undefined && invite !== undefined) resolve({ address, invite });
      });
      process.once("exit", (code) =>
        reject(new Error(`The server ended with code ${code} before it was up. It said:\n${output.join("")}`)),
      );
    });
    return new ServerProcess(process, [data, pages, flags], output, found.address, found.invite);
  }

  /** Everything that the server has printed so far. */
  get output(): string {
    return this.#output.join("");
  }

  get running(): boolean {
    return this.#process.exitCode === null && this.#process.signalCode === null;
  }

  /** Ends the server by SIGKILL, so that it cannot say goodbye. */
  async kill(): Promise<void> {
    if (!this.running) return;
    const exit = once(this.#process, "exit");
    this.#process.kill("SIGKILL");
    await exit;
  }

  /** Starts a new process on the same port, with the same or other data. This one must have been killed. */
  restart(data = this.#given[0]): Promise<ServerProcess> {
    return ServerProcess.start(this.port, data, this.#given[1], this.#given[2]);
  }
}

/** The cluster and secret in an invite link. */
export function inviteParts(invite: string): { readonly cluster: string; readonly secret: string } {
  const fields = new URLSearchParams(new URL(invite).hash.replace(/^#([^?]*\?)?/, ""));
  return { cluster: fields.get("cluster") ?? "", secret: fields.get("secret") ?? "" };
}

// ---- Tabs

/** A named error of the store, as it came out of the page. */
export interface Refusal {
  readonly name: string;
  readonly code: string;
  readonly message: string;
  readonly peer?: string | undefined;
}

/** Thrown here when the store in the page has thrown. */
export class StoreRefusal extends Error {
  readonly refusal: Refusal;
  constructor(refusal: Refusal) {
    super(`${refusal.name} (${refusal.code}): ${refusal.message}`);
    this.refusal = refusal;
  }
}

/** Bytes as they pass into and out of the page. */
export type Bytes = readonly number[];

export interface TabGet {
  /** Values that are not deleted, as text, sorted. */
  readonly values: readonly string[];
  /** The operation id of each sibling, sorted, deletes included. */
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

/** Returns the named error with which the store refuses. Throws if the store accepts. */
export async function refusalOf(attempt: Promise<unknown>): Promise<Refusal> {
  try {
    await attempt;
  } catch (error) {
    if (error instanceof StoreRefusal) return error.refusal;
    throw error;
  }
  throw new Error("The store accepted what it should have refused.");
}

/** One page of the shop, and the store in it. */
export class Tab {
  readonly page: Page;
  /** Errors that nothing in the page caught. */
  readonly uncaught: string[] = [];

  constructor(page: Page) {
    this.page = page;
    page.on("pageerror", (error) => this.uncaught.push(error.stack ?? String(error)));
  }

  /** Undefined until the shop has opened a store. */
  status(): Promise<StoreStatus | undefined> {
    return this.page.evaluate(() => window.tabring?.store.status);
  }

  /** Waits until the store is open. The id does not change while it is. */
  async node(): Promise<NodeId> {
    await this.opened();
    return this.page.evaluate(() => window.tabring!.store.status.node);
  }

  /** Waits until the shop has opened its store, which may still wait for its cluster. */
  async opened(): Promise<void> {
    await this.page.waitForFunction(() => window.tabring !== undefined, undefined, { timeout: READY_MS });
  }

  /** Waits until the shop's shelves are full. A tab that joins before that gets its data slowly. */
  async stocked(): Promise<void> {
    await expect(this.page.getByTestId("catalogue")).toHaveAttribute("data-phase", "ready", { timeout: SETTLED_MS });
  }

  nodes(): Promise<readonly NodeInfo[]> {
    return this.page.evaluate(() => window.tabring!.store.nodes());
  }

  /** The kind of link from this tab to that node. */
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

  /** `context` comes from a get or a put. */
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

  /** How many hints this tab keeps for others. */
  async hints(): Promise<number> {
    return (await this.status())?.hintsOwed ?? 0;
  }

  /** From now on, {@link refusals} returns what the store refuses. */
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

  /** Closes the tab as a user does. */
  close(): Promise<void> {
    return this.page.close({ runBeforeUnload: false });
  }

  /** Crashes the renderer, so that the page cannot say goodbye, and closes the page. */
  async kill(): Promise<void> {
    const session = await this.page.context().newCDPSession(this.page);
    const crashed = this.page.waitForEvent("crash");
    // The answer dies with the page.
    void session.send("Page.crash").catch(() => undefined);
    await crashed;
    await this.page.close();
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

  /** The tab of this node. */
  async tabOf(node: NodeId): Promise<Tab> {
    for (const tab of this.tabs) if ((await tab.node()) === node) return tab;
    throw new Error(`No tab is ${node}.`);
  }

  /**
   * Waits until the tabs form a settled cluster: each is a member with all of its data, all see each other as
   * up, and all see the same, evenly shared tokens. Tabs that join at the same moment claim the same tokens,
   * and correct this only when their views have settled.
   *
   * `members` is the number of members with data, by default the number of open tabs.
   */
  async settled({ members = this.tabs.length, timeoutMs = SETTLED_MS } = {}): Promise<void> {
    let last = "";
    const isSettled = async (): Promise<boolean> => {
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
      last = views
        .map((view) =>
          view === undefined
            ? "no store"
            : `${view.status.node.slice(0, 6)} ${view.status.reason} Tokens: ${tokensOf(view).join(" ")}`,
        )
        .join("\n  ");
      return views.every((view) => {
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
    };
    try {
      await waitUntil(isSettled, { what: `${this.tabs.length} tabs form one cluster of ${members}`, timeoutMs });
    } catch (error) {
      throw new Error(`${String(error)}\nThe tabs said last:\n  ${last}`, { cause: error });
    }
  }

  /** Cuts every tab of the first group off from every tab of the second, both ways. */
  async partition(first: readonly Tab[], second: readonly Tab[]): Promise<void> {
    const idsOf = (tabs: readonly Tab[]): Promise<NodeId[]> => Promise.all(tabs.map((tab) => tab.node()));
    const [left, right] = [await idsOf(first), await idsOf(second)];
    await Promise.all([...first.map((tab) => tab.cut(right)), ...second.map((tab) => tab.cut(left))]);
  }

  async heal(): Promise<void> {
    await Promise.all(this.tabs.map((tab) => tab.heal()));
  }

  /** How many hints all open tabs keep together. */
  async hints(): Promise<number> {
    return (await Promise.all(this.tabs.map((tab) => tab.hints()))).reduce((sum, hints) => sum + hints, 0);
  }

  /** Ends everything and removes its files. */
  async close(): Promise<void> {
    await this.context.close();
    for (const folder of this.#folders) await rm(folder, { recursive: true, force: true, maxRetries: 5 });
  }
}

/** What the tabs of a cluster show: only a store, which is quicker, or the shop. */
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

  /** The server's invite link, for tabs of this cluster's kind. */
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
      throw new Error(`${String(error)}\nThe server said:\n${this.server.output}`, { cause: error });
    }
  }

  override async close(): Promise<void> {
    await this.context.close();
    await this.server.kill();
    await super.close();
  }
}

/**
 * Starts a browser with a fresh profile, without a server. Its first, empty page stays open, because the
 * browser ends with its last page.
 */
export async function openTabs(): Promise<Tabs> {
  const profile = await mkdtemp(join(tmpdir(), "tabring-profile-"));
  return new Tabs(await chromium.launchPersistentContext(profile, briefLaunch()), [profile]);
}

/** Starts a server on a free port, and a browser with a fresh profile and no tab of the cluster yet. */
export async function openBrowser(kind: TabKind = "shop"): Promise<Cluster> {
  const data = await mkdtemp(join(tmpdir(), "tabring-data-"));
  const profile = await mkdtemp(join(tmpdir(), "tabring-profile-"));
  const server = await ServerProcess.start(0, data);
  const context = await chromium.launchPersistentContext(profile, briefLaunch());
  // The first, empty page stays open, because the browser ends with its last page.
  return new Cluster(server, context, [data, profile], kind);
}

/**
 * Opens a browser with a settled cluster of this many tabs, which show only a store. With `shop` they show the shop,
 * and its shelves are full; with `cart`, also a shared cart.
 */
export async function openCluster({ tabs, shop = false, cart }: ClusterOptions): Promise<Cluster> {
  const cluster = await openBrowser(shop ? "shop" : "store");
  const address = cart === undefined ? cluster.invite : `${cluster.invite}&cart=${cart}`;
  try {
    // One after another, because tabs that join together claim the same tokens and correct that later. The first tab
    // fills the shelves while it is alone, and has nothing else to do.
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

/** Finds `count` keys that `node` owns, by the preference lists that `tab` sees. */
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
