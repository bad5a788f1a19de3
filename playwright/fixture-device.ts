/** One device of a test: a browser context, its tabs, and the calls into the agent that runs in each of them. */

import type { BrowserContext, Frame, JSHandle, Page } from "@playwright/test";
import type { Store } from "../src/client/api.ts";
import { NotReadyError } from "../src/base/errors.ts";
import { FLAG, FUNCTION, kind, parseArgument } from "../src/host/driver/arguments.ts";
import type { Sample } from "./agreement.ts";
import type { Direction } from "./device-line.ts";
import { DeviceLogin } from "./device-login.ts";
import type { DeviceProxy } from "./device-proxy.ts";
import type { Device, Throttle, Traffic } from "./fixture-api.ts";
import { throttleOf } from "./fixture-options.ts";
import type { ServerHost } from "./fixture-server.ts";
import { HttpGate } from "./http-gate.ts";
import type { Network } from "./network.ts";
import { type AgentGlobal, type AgentHost, BINDING, agentScript } from "./page-agent.ts";
import { type PausedPage, crashPages, pausePage } from "./renderer.ts";
import type { Waits } from "./waits.ts";

const ERRORS_MAX = 100;
/** A page that is stuck must not keep the test from crashing it, or from attaching the trace of the other pages. */
const FLUSH_MS_MAX = 2_000;
export const NOTHING_CHANGED = "Nothing was changed.";

export interface DeviceHost extends ServerHost {
  readonly network: Network;
  readonly waits: Waits;
  readonly timeoutMs: number;
  readonly cutsHttp: boolean;
  serverPort(): string;
  /** Resolves a link that a test has passed. */
  resolve(link: unknown): string;
  /** Tells all pages of all devices what they can reach now. */
  announceNetwork(): Promise<void>;
}

interface DeviceSetup {
  readonly name: string;
  readonly context: BrowserContext;
  readonly link: string;
  readonly proxy: DeviceProxy | undefined;
  readonly isSignedOut: boolean;
}

export class FixtureDevice implements Device {
  readonly name: string;
  readonly context: BrowserContext;
  readonly errors: Error[] = [];
  readonly #host: DeviceHost;
  readonly #link: string;
  readonly #login: DeviceLogin;
  readonly #http: HttpGate | undefined;
  /** The tabs that the test has opened. Unlike a popup, each of them is expected to open a store. */
  readonly #own = new WeakSet<Page>();
  #paused: PausedPage[] | undefined;

  private constructor({ name, context, link, proxy, isSignedOut }: DeviceSetup, host: DeviceHost) {
    this.name = name;
    this.context = context;
    this.#link = link;
    this.#host = host;
    this.#http = host.cutsHttp ? new HttpGate(context, host.serverPort(), proxy) : undefined;
    this.#login = new DeviceLogin(context, isSignedOut);
  }

  static async attach(setup: DeviceSetup, host: DeviceHost): Promise<FixtureDevice> {
    const device = new FixtureDevice(setup, host);
    const { name, context } = setup;
    const { network, trace } = host;
    const calls: AgentHost = {
      reach: async () => network.reachOf(name),
      claim: async (fingerprint) => network.claim(fingerprint, name),
      ownerOf: async (fingerprint) => network.ownerOf(fingerprint),
      carry: (direction, bytes) => network.lineOf(name).carry(direction, bytes),
      login: async (event) => device.#login.onEvent(event),
      trace: async (lines) => trace?.add(lines),
    };
    await context.exposeFunction(BINDING, (call: keyof AgentHost, first: never, second: never) =>
      calls[call](first, second),
    );
    await context.addInitScript(agentScript(name, trace !== undefined));
    context.on("weberror", (event) => {
      if (device.errors.length < ERRORS_MAX) device.errors.push(event.error());
    });
    return device;
  }

  get tabs(): readonly Page[] {
    return this.context.pages();
  }

  get page(): Page {
    const [page] = this.tabs;
    if (page === undefined) throw new NotReadyError(`The device ${this.name} has no open tab. Call \`reopen\` first.`);
    return page;
  }

  get traffic(): Traffic {
    return { ...this.#host.network.lineOf(this.name).traffic };
  }

  get isFrozen(): boolean {
    return this.#paused !== undefined;
  }

  async newTab(link?: string | URL): Promise<Page> {
    const address = this.#addressOf(link);
    this.#assertAwake();
    return this.#host.act(`Open a tab on ${this.name}`, async () => {
      const page = await this.context.newPage();
      this.#own.add(page);
      await page.goto(address);
      return page;
    });
  }

  async store(tab: Page = this.page): Promise<JSHandle<Store>> {
    const own = kind(`an open tab of ${this.name}`, (given) => this.tabs.includes(given as Page));
    parseArgument("The argument of store", tab, own, NOTHING_CHANGED);
    this.#assertAwake();
    let store: JSHandle<Store> | undefined;
    await this.#host.waits.until(`${this.name} has a store`, this.#host.timeoutMs, async () => {
      if (tab.isClosed())
        throw new NotReadyError(`A tab closed on ${this.name} before it had opened a store. Use an open tab.`);
      for (const frame of tab.frames())
        try {
          if (!(await frame.evaluate(() => (globalThis as AgentGlobal).__tabring?.stores().length))) continue;
          store = await frame.evaluateHandle(() => (globalThis as AgentGlobal).__tabring!.stores()[0]!);
          return [];
        } catch {
          // The frame is navigating or was removed.
        }
      return [noStore(this.name, tab, this.#login.failure)];
    });
    return store!;
  }

  async evaluate<Result, Argument>(
    run: (store: Store, argument: Argument) => Result | Promise<Result>,
    argument?: Argument,
  ): Promise<Result> {
    parseArgument("The first argument of evaluate", run, FUNCTION, "Nothing was run.");
    const store = await this.store();
    try {
      return await store.evaluate<Result, unknown>(run as never, argument);
    } finally {
      await store.dispose();
    }
  }

  async setOffline(offline: boolean): Promise<void> {
    parseArgument("The argument of setOffline", offline, FLAG, NOTHING_CHANGED);
    await this.#host.act(offline ? `Take ${this.name} offline` : `Bring ${this.name} online`, () => {
      this.#host.network.setOffline(this.name, offline);
      return this.#host.announceNetwork();
    });
  }

  async throttle(given: Throttle | null): Promise<void> {
    const speed = given === null ? null : throttleOf(given, NOTHING_CHANGED);
    await this.#host.act(speed === null ? `Stop throttling ${this.name}` : `Throttle ${this.name}`, () => {
      this.#host.network.throttle(this.name, speed);
      return this.#host.announceNetwork();
    });
  }

  /** Holds Tabring's messages in these directions. The pages get no event, as in a tunnel. */
  stall(directions: readonly Direction[]): Promise<void> {
    return this.#host.act(`Hold the messages ${directions.join(" and ")} by ${this.name}`, () => {
      this.#host.network.stall(this.name, directions, "deliver");
      return this.announceNetwork();
    });
  }

  endStall(held: "deliver" | "drop"): Promise<void> {
    return this.#host.act(`${held === "drop" ? "Drop" : "Deliver"} the held messages of ${this.name}`, () => {
      this.#host.network.stall(this.name, [], held);
      return this.announceNetwork();
    });
  }

  async reload(): Promise<void> {
    await this.#host.act(`Reload ${this.name}`, () => Promise.all(this.tabs.map((tab) => tab.reload())));
  }

  async freeze(): Promise<void> {
    this.assertChromiumTabs("freeze");
    if (this.isFrozen) return;
    await this.#host.act(`Freeze ${this.name}`, async () => {
      await this.flushTrace();
      const paused: PausedPage[] = [];
      for (const tab of this.tabs) paused.push(await pausePage(tab));
      this.#paused = paused;
    });
  }

  async thaw(): Promise<void> {
    if (this.isFrozen) await this.#host.act(`Thaw ${this.name}`, () => this.#resume());
  }

  async crash(): Promise<void> {
    this.assertChromiumTabs("crash");
    await this.#host.act(`Crash ${this.name}`, async () => {
      await this.flushTrace();
      await crashPages(this.tabs);
      this.#paused = undefined;
    });
  }

  async close(): Promise<void> {
    if (this.tabs.length === 0) return void (this.#paused = undefined);
    await this.#host.act(`Close ${this.name}`, async () => {
      await this.#resume();
      await this.flushTrace();
      await Promise.all(this.tabs.map((tab) => tab.close()));
    });
  }

  async reopen(link?: string | URL): Promise<Page> {
    const address = this.#addressOf(link);
    await this.close();
    return this.newTab(address);
  }

  /** Resolves once every page enforces the current network. A page that loads later asks for it by itself. */
  async announceNetwork(): Promise<void> {
    const reach = this.#host.network.reachOf(this.name);
    // HTTP comes first, because a page may fetch as soon as it gets the event "online".
    await this.#http?.update(reach);
    const script = `globalThis.__tabring?.update(${JSON.stringify(reach)})`;
    if (this.#paused !== undefined) await Promise.all(this.#paused.map((page) => page.run(script)));
    // A call fails if its document is gone, and with it the document's connections.
    else await Promise.allSettled(this.#frames.map((frame) => frame.evaluate(script)));
  }

  /**
   * Returns the state of each store, and a reason for each tab that should have a store but has none. A wait that
   * excuses signed-out tabs passes the time at which it began.
   */
  async sample(excusesSince?: number): Promise<(Sample | string)[]> {
    const { name, tabs } = this;
    if (tabs.length === 0) return [`${name} has no open tab.`];
    if (this.isFrozen) return [`${name} is frozen.`];
    const ofTab = async (tab: Page, i: number): Promise<(Sample | string)[]> => {
      const label = tabs.length === 1 ? name : `${name} (tab ${i + 1})`;
      const samples = (await Promise.all(tab.frames().map((frame) => samplesOf(frame, label)))).flat();
      if (samples.length > 0 || !this.#own.has(tab)) return samples;
      const isExcused = excusesSince !== undefined && (await this.#login.isSignedOut(tab, excusesSince));
      return isExcused ? [] : [noStore(label, tab, this.#login.failure)];
    };
    return (await Promise.all(tabs.map(ofTab))).flat();
  }

  async flushTrace(): Promise<void> {
    if (this.#host.trace === undefined) return;
    const script = "globalThis.__tabring?.flush()";
    const flushes =
      this.#paused?.map((page) => page.run(script)) ?? this.#frames.map((frame) => frame.evaluate(script));
    let timer: NodeJS.Timeout | undefined;
    await Promise.race([Promise.allSettled(flushes), new Promise((late) => (timer = setTimeout(late, FLUSH_MS_MAX)))]);
    clearTimeout(timer);
  }

  async dispose(): Promise<void> {
    // Playwright takes its screenshots of a failed test while the context closes, which a paused page would block.
    await this.#resume().catch(() => undefined);
    await this.context.close();
    // Queued messages would keep their timers running after the test.
    this.#host.network.throttle(this.name, null);
  }

  /** A frame that has not begun to load, such as a lazy iframe, has no script to talk to, and a call would hang. */
  get #frames(): Frame[] {
    return this.tabs.flatMap((tab) => tab.frames()).filter((frame) => frame.url() !== "");
  }

  async #resume(): Promise<void> {
    const paused = this.#paused ?? [];
    this.#paused = undefined;
    await Promise.all(paused.map((page) => page.resume()));
    // This reaches frames in other processes, which were not paused.
    if (paused.length > 0) await this.announceNetwork();
  }

  #addressOf(link: unknown): string {
    return link === undefined ? this.#link : this.#host.resolve(link);
  }

  #assertAwake(): void {
    if (this.isFrozen) throw new NotReadyError(`The device ${this.name} is frozen. Call \`thaw\` first.`);
  }

  assertChromiumTabs(call: string): void {
    const browser = this.page.context().browser()?.browserType().name();
    if (browser !== "chromium")
      throw new NotReadyError(
        `\`${call}\` needs Chromium, but this test runs in ${browser}. ${NOTHING_CHANGED} ` +
          'Skip the test with `test.skip(browserName !== "chromium")`.',
      );
  }
}

/** Omits the address's fragment, which holds the secret. */
function noStore(name: string, tab: Page, failure: string | undefined): string {
  const why = failure === undefined ? "" : `, and \`openStore\` failed with ${failure}`;
  return `${name} has no open store. Its page is ${tab.url().split("#")[0]}${why}`;
}

async function samplesOf(frame: Frame, name: string): Promise<Sample[]> {
  if (frame.url() === "") return [];
  const states = await frame
    .evaluate(() => {
      const agent = (globalThis as AgentGlobal).__tabring;
      return agent?.stores().map((store) => agent.probe(store.status.node).state()) ?? [];
    })
    // The frame is navigating or was removed.
    .catch(() => []);
  return states.map((state) => {
    const { node } = state.status;
    return {
      ...state,
      name,
      leaves: (range) =>
        frame.evaluate((to) => (globalThis as AgentGlobal).__tabring!.probe(to.node).leaves(to.range), { node, range }),
      clocks: (range) =>
        frame.evaluate((to) => (globalThis as AgentGlobal).__tabring!.probe(to.node).clocks(to.range), { node, range }),
    };
  });
}
