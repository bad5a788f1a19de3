/** One browser with a new profile on disk. Each tab has its own origin, and so its own process and database. */

import { setTimeout as pause } from "node:timers/promises";
import type { BrowserContext, CDPSession, Page } from "@playwright/test";
import { NO_ICE_SERVERS, openDevice } from "./compare/devices.ts";
import { chromiumLaunch } from "../e2e/support/browser.ts";
import { sum } from "./figures.ts";
import type { BenchPage } from "./page.ts";
import type { Scope } from "./scope.ts";
import { serve } from "./site.ts";

/** The browser is quiet if, for QUIET_MS, it uses less than this share of a core times the number of tabs plus two. */
const QUIET_SHARE = 0.05;
const QUIET_MS = 300;
const REST_MS_MAX = 90_000;
const ERRORS_SHOWN = 5;

/** CPU seconds. `browser` includes IndexedDB and all other helper processes. */
export type Cpu = Readonly<Record<"renderers" | "browser" | "network", number>>;

export const totalOf = (cpu: Cpu): number => sum(Object.values(cpu));

type Methods = { [Name in keyof BenchPage]: Extract<BenchPage[Name], (...given: never[]) => unknown> };
type Answer<Name extends keyof Methods> = Awaited<ReturnType<Methods[Name]>>;

/** Calls a method of the page. For long arrays, JSON costs the tab far less than Playwright's own serialization. */
export async function call<Name extends keyof Methods>(
  page: Page,
  name: Name,
  ...given: Parameters<Methods[Name]>
): Promise<Answer<Name>> {
  const text = await page.evaluate<string>(
    `(async () => JSON.stringify([await bench.${name}(...${JSON.stringify(given)})]))()`,
  );
  return (JSON.parse(text) as [Answer<Name>])[0];
}

export class Tabs {
  readonly pages: Page[] = [];
  readonly scope: Scope;
  /** The folder of the built page and its source maps. */
  readonly builtFolder: string;
  browserVersion: string | undefined;
  /** Overrides `navigator.deviceMemory`. Must be set before the first tab opens. */
  deviceGiB: number | undefined;
  /** Whether Chromium keeps IndexedDB in SQLite. Must be set before the first tab opens. */
  usesSqlite = false;
  #browser: { readonly context: BrowserContext; readonly inspector: CDPSession } | undefined;
  #closedAddress: string | undefined;
  #errors = 0;

  constructor(scope: Scope, builtFolder: string) {
    this.scope = scope;
    this.builtFolder = builtFolder;
  }

  /** Returns an empty set of tabs whose CPU time is measured separately. Both sets close together. */
  inAnotherBrowser(): Tabs {
    return Object.assign(new Tabs(this.scope, this.builtFolder), { usesSqlite: this.usesSqlite });
  }

  /** Opens tabs until there are this many. */
  async grow(tabs: number): Promise<void> {
    while (this.pages.length < tabs) await this.add();
  }

  /** Opens one more tab, at this address relative to a new origin. */
  async add(path = ""): Promise<Page> {
    const site = await serve(this.builtFolder);
    this.scope.defer(() => site.close());
    return this.addAt(site.address + path);
  }

  async addAt(address: string): Promise<Page> {
    if (this.#browser === undefined) await this.#launch();
    this.pages.push(await this.#open(address));
    return this.pages.at(-1)!;
  }

  /** Closes all tabs as a user does, without a call of `store.close`. */
  async clear(): Promise<void> {
    await Promise.all(this.pages.splice(0).map((page) => page.close()));
  }

  /** Closes the last tab as a user does. */
  async closeLast(): Promise<void> {
    const page = this.pages.pop()!;
    this.#closedAddress = page.url();
    await page.close();
  }

  /** Opens the tab that `closeLast` closed again, with the same origin and so the same database. */
  async reopenLast(): Promise<Page> {
    this.pages.push(await this.#open(this.#closedAddress!));
    return this.pages.at(-1)!;
  }

  /** Closes all tabs, and opens the address of the first again. */
  async reopen(): Promise<Page> {
    const address = this.pages[0]!.url();
    await this.clear();
    await this.quiet();
    this.pages.push(await this.#open(address));
    return this.pages[0]!;
  }

  all<Name extends keyof Methods>(name: Name, ...given: Parameters<Methods[Name]>): Promise<Answer<Name>[]> {
    return Promise.all(this.pages.map((page) => call(page, name, ...given)));
  }

  /** Measures the CPU time of all browser processes while `work` runs. */
  async timed<Result>(work: () => Promise<Result>): Promise<{ result: Result; cpu: Cpu }> {
    const processes = async () => (await this.#browser!.inspector.send("SystemInfo.getProcessInfo")).processInfo;
    const before = new Map((await processes()).map(({ id, cpuTime }) => [id, cpuTime]));
    const result = await work();
    const cpu = { renderers: 0, browser: 0, network: 0 };
    for (const { id, type, cpuTime } of await processes())
      cpu[type === "renderer" ? "renderers" : /network/i.test(type) ? "network" : "browser"] +=
        cpuTime - (before.get(id) ?? 0);
    return { result, cpu };
  }

  async quiet(): Promise<void> {
    const until = performance.now() + REST_MS_MAX;
    while (
      totalOf((await this.timed(() => pause(QUIET_MS))).cpu) * 1_000 >
      (this.pages.length + 2) * QUIET_SHARE * QUIET_MS
    )
      if (performance.now() > until)
        throw new Error(`The browser is still busy ${REST_MS_MAX / 1_000} s after its load.`);
  }

  /** Waits until deferred work is done, so that it is not charged to the next system. */
  async rest(): Promise<void> {
    await this.all("finishDeferredWork");
    await this.quiet();
  }

  /** The JavaScript heap and the buffers of a tab, after garbage collection. */
  async memoryBytes(page = this.pages[0]!): Promise<number> {
    const inspector = await this.#browser!.context.newCDPSession(page);
    // The second collection frees the buffers that the first one found.
    for (let i = 0; i < 2; i++) await inspector.send("HeapProfiler.collectGarbage");
    const { usedSize, backingStorageSize } = await inspector.send("Runtime.getHeapUsage");
    await inspector.detach();
    return usedSize + backingStorageSize;
  }

  async #launch(): Promise<void> {
    const launch = { ...chromiumLaunch("whole"), handleSIGINT: false, handleSIGTERM: false };
    if (this.usesSqlite) launch.args = [...(launch.args ?? []), "--enable-features=IdbSqliteBackingStore"];
    const context = await openDevice(await this.scope.folder("profile"), launch);
    this.scope.defer(() => context.close());
    await context.addInitScript(NO_ICE_SERVERS);
    if (this.deviceGiB !== undefined)
      await context.addInitScript(`Object.defineProperty(navigator, "deviceMemory", { value: ${this.deviceGiB} })`);
    this.browserVersion = context.browser()!.version() + (this.usesSqlite ? " with SQLite" : "");
    this.#browser = { context, inspector: await context.browser()!.newBrowserCDPSession() };
  }

  async #open(address: string): Promise<Page> {
    const page = await this.#browser!.context.newPage();
    page.on("pageerror", (error) => {
      if (this.#errors++ < ERRORS_SHOWN) process.stderr.write(`In a tab: ${String(error).slice(0, 300)}\n`);
    });
    await page.goto(address);
    return page;
  }
}
