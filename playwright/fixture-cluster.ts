/** The fixture `tabring`. It owns one test's server, devices, network and trace. */

import type { Browser } from "@playwright/test";
import { InvalidArgumentError, OBJECT, kind, parseArgument } from "../src/host/driver/arguments.ts";
import { inviteLink } from "../src/client/open/invite.ts";
import { startServer } from "../src/server/store-server.ts";
import { type Sample, obstaclesToOnline, replicaDifferences, unfinishedWork, unobservedMembers } from "./agreement.ts";
import { startApp } from "./app-server.ts";
import { DeviceProxy } from "./device-proxy.ts";
import type { FaultName, RandomFaultsOptions, RandomFaultsReport } from "./fixture-api.ts";
import type { Device, DeviceOptions, Party, Tabring, TabringOptions, WaitOptions } from "./fixture-api.ts";
import { type DeviceHost, FixtureDevice, NOTHING_CHANGED } from "./fixture-device.ts";
import { FAULTS } from "./fixture-faults.ts";
import {
  DEVICE_NAME,
  LINK,
  NOTHING_RUN,
  NO_DEVICE,
  deviceOptionsOf,
  faultPlanOf,
  waitOptionsOf,
} from "./fixture-options.ts";
import { FixtureServer, type Start } from "./fixture-server.ts";
import { Network } from "./network.ts";
import { RandomFaults } from "./random-faults.ts";
import { type Outcome, TraceFile } from "./trace-file.ts";
import { Waits } from "./waits.ts";

/** Below Playwright's default of 30 s for a whole test, so that the wait's own error is reported. */
const TIMEOUT_MS = 20_000;
const GUEST_MS = 3_600_000;

type OwnParty = FixtureDevice | FixtureServer;

/** What the fixture needs from Playwright. */
export interface Surroundings {
  readonly browser: Browser;
  readonly baseURL: string | undefined;
  /** Whether the browser is remote, or has network settings that a proxy of the fixture would override. */
  readonly hasOwnNetwork?: boolean;
  step<Result>(title: string, body: () => Promise<Result>): Promise<Result>;
}

export class FixtureCluster implements Tabring {
  #server!: FixtureServer;
  readonly #options: TabringOptions;
  readonly #surroundings: Surroundings;
  readonly #devices: FixtureDevice[] = [];
  /** Also has the names of devices that are still being created. */
  readonly #names = new Set<string>();
  readonly #host: DeviceHost;
  readonly #proxies: DeviceProxy[] = [];
  #faultRun: RandomFaults | undefined;

  private constructor(options: TabringOptions, surroundings: Surroundings) {
    this.#options = options;
    this.#surroundings = surroundings;
    this.#host = {
      network: new Network(),
      waits: new Waits(),
      trace: options.trace === "off" ? undefined : new TraceFile(),
      timeoutMs: options.timeoutMs ?? TIMEOUT_MS,
      act: (label, action) => this.#act(label, action),
      cutsHttp: options.cutHttp ?? options.app !== undefined,
      serverPort: () => this.#server.address.port,
      resolve: (link) => this.#resolve(link),
      announceNetwork: () => this.#announceNetwork(),
    };
  }

  static async open(options: TabringOptions, surroundings: Surroundings): Promise<FixtureCluster> {
    const cluster = new FixtureCluster(options, surroundings);
    const { app, dataFrom, signIn: _in, cutHttp: _cut, path: _path, timeoutMs: _ms, trace: _t, ...forServer } = options;
    const start: Start = (port, dataFolder) =>
      app === undefined ? startServer({ ...forServer, port, dataFolder }) : startApp(app, port, dataFolder);
    cluster.#server = await FixtureServer.open(start, cluster.#host, dataFrom);
    return cluster;
  }

  get server(): FixtureServer {
    return this.#server;
  }

  get devices(): readonly Device[] {
    return [...this.#devices];
  }

  get link(): string {
    return inviteLink(this.#server.invite, this.#page ?? this.#server.address).href;
  }

  async device(name: string, options?: DeviceOptions): Promise<Device> {
    parseArgument("The name of a device", name, DEVICE_NAME, NO_DEVICE);
    const { user, link, light = false, context, throttle = null } = deviceOptionsOf(options);
    const { app, staticFolder, signIn } = this.#options;
    if (typeof user === "string" && signIn === undefined)
      throw new InvalidArgumentError(
        `The fixture does not know how to sign ${user} in. ${NO_DEVICE} Set \`tabringOptions.signIn\`.`,
      );
    if (this.#names.has(name))
      throw new InvalidArgumentError(
        `This test already has a device named ${name}. ${NO_DEVICE} Call its \`newTab\` or \`reopen\` instead.`,
      );
    if (link !== undefined && light)
      throw new InvalidArgumentError(
        `The link decides whether a device is a light client. ${NO_DEVICE} Omit \`light\` or \`link\`.`,
      );
    const address = link === undefined ? this.#entryTo(this.#knownPage(), light) : this.#resolve(link);
    this.#names.add(name);
    const { browser, baseURL, hasOwnNetwork = false } = this.#surroundings;
    const isProxied = this.#host.cutsHttp && !hasOwnNetwork && !context?.proxy;
    const proxy = isProxied ? await DeviceProxy.open(browser.browserType().name()) : undefined;
    if (proxy !== undefined) this.#proxies.push(proxy);
    // With `staticFolder`, a configured `baseURL` may name another server, such as the application's API.
    const isBase = app !== undefined || (staticFolder !== undefined && baseURL === undefined);
    const settings = {
      ...(isBase && { baseURL: this.#server.address.href }),
      ...context,
      ...(proxy && { proxy: proxy.settings }),
    };
    const browserContext = await browser.newContext(settings).catch((cause: unknown) => {
      this.#names.delete(name);
      if (context === undefined) throw cause;
      throw new InvalidArgumentError(`Playwright rejected \`context\`. ${NO_DEVICE} ${String(cause)}`);
    });
    const setup = { name, context: browserContext, link: address, proxy, isSignedOut: user === null };
    const device = await FixtureDevice.attach(setup, this.#host);
    this.#devices.push(device);
    this.#host.network.add(name);
    this.#host.network.throttle(name, throttle);
    await this.#announceNetwork();
    const page = await device.newTab();
    if (signIn !== undefined && user !== null)
      await this.#act(user === undefined ? `Sign ${name} in` : `Sign ${user} in on ${name}`, () =>
        signIn(page, user ?? name),
      );
    return device;
  }

  async guestLink(options: Parameters<Tabring["guestLink"]>[0]): Promise<string> {
    parseArgument("The argument of guestLink", options, OBJECT, "No link was created.");
    const grant = await this.#server.store.grant({ ...options, expiresMs: options.expiresMs ?? GUEST_MS });
    return inviteLink(grant, this.#page ?? this.#server.address).href;
  }

  online(parties?: readonly Party[], options?: WaitOptions): Promise<void> {
    return this.#wait("online", parties, options, async () => []);
  }

  converged(parties?: readonly Party[], options?: WaitOptions): Promise<void> {
    return this.#wait("converged", parties, options, async (samples) => [
      ...unfinishedWork(samples),
      ...(await replicaDifferences(samples).catch((error: unknown) => [`A disk could not be read: ${String(error)}`])),
      ...(parties === undefined ? unobservedMembers(samples) : []),
    ]);
  }

  async partition(...groups: readonly (readonly Party[])[]): Promise<void> {
    const names = groups.map((group) => this.#partiesIn("A group of partition", group).map(({ name }) => name));
    const listed = names.flat();
    const twice = listed.find((name, i) => listed.indexOf(name) !== i);
    if (twice !== undefined || names.length === 0)
      throw new InvalidArgumentError(
        `${twice === undefined ? "partition needs at least one group" : `partition lists ${twice} twice`}. ` +
          `${NOTHING_CHANGED} Pass one array for each side, as in \`partition([ada], [bob, tabring.server])\`.`,
      );
    await this.#act(`Partition ${names.map((group) => group.join(", ")).join(" | ")}`, () => {
      this.#host.network.partition(names);
      return this.#announceNetwork();
    });
  }

  heal(): Promise<void> {
    return this.#act("Heal the network", () => {
      this.#host.network.heal();
      return this.#announceNetwork();
    });
  }

  async randomFaults(options: RandomFaultsOptions): Promise<RandomFaultsReport> {
    const plan = faultPlanOf(options, Object.keys(FAULTS) as FaultName[]);
    const open = this.#devices.filter(({ tabs }) => tabs.length > 0);
    if (open.length === 0)
      throw new InvalidArgumentError(`randomFaults has no open device. ${NOTHING_RUN} Call \`tabring.device\` first.`);
    if (this.#faultRun !== undefined)
      throw new InvalidArgumentError(`randomFaults is running already. ${NOTHING_RUN} Await the earlier call.`);
    const some = kind(
      "a non-empty array of this test's open devices, each listed once",
      (list) => Array.isArray(list) && list.length > 0 && list.length === open.filter((d) => list.includes(d)).length,
    );
    const what = "The option `devices` of randomFaults";
    const devices = parseArgument<FixtureDevice[]>(what, plan.devices ?? open, some, NOTHING_RUN);
    this.#faultRun = new RandomFaults(this, [...devices], plan, this.#host);
    return this.#faultRun.run().finally(() => (this.#faultRun = undefined));
  }

  /** Ends the waits and the random faults, and returns an error if one was still running. */
  endWaits(): Error | undefined {
    const unfinished = this.#host.waits.end();
    return this.#faultRun?.abandon(unfinished) ?? unfinished;
  }

  /** Returns undefined if nothing was recorded. */
  async traceText(outcome: Outcome): Promise<string | undefined> {
    const { trace } = this.#host;
    if (trace === undefined) return undefined;
    trace.addEnd();
    await Promise.all(this.#devices.map((device) => device.flushTrace()));
    this.#server.flushTrace();
    return trace.text(outcome);
  }

  async dispose(): Promise<void> {
    try {
      await Promise.all(this.#devices.map((device) => device.dispose()));
    } finally {
      for (const proxy of this.#proxies) proxy.close();
      await this.#server.dispose();
    }
  }

  /** The application's page, or undefined if the options name none. */
  get #page(): URL | undefined {
    const { app, staticFolder, path = "" } = this.#options;
    const base = (app ?? staticFolder) === undefined ? this.#surroundings.baseURL : this.#server.address.href;
    return URL.canParse(path, base) ? new URL(path, base) : undefined;
  }

  #knownPage(): URL {
    const page = this.#page;
    if (page !== undefined) return page;
    throw new InvalidArgumentError(
      "The fixture does not know where the application is. Nothing was opened. " +
        "Set `app` or `staticFolder` in `tabringOptions`, or Playwright's `baseURL`, or pass an absolute `link`.",
    );
  }

  #resolve(given: unknown): string {
    const link = String(parseArgument<string | URL>("The link", given, LINK, "Nothing was opened."));
    if (URL.canParse(link)) return link;
    const url = new URL(link, this.#knownPage());
    // A relative link without an invite of its own is another page of the same application and cluster.
    return /\b(secret|grant)=/.test(url.hash) ? url.href : this.#entryTo(url);
  }

  /** An application with its own server decides who gets in, so its pages get the secret only if the test asks. */
  #entryTo(page: URL, light = false): string {
    if (this.#options.app !== undefined && !light) return page.href;
    return inviteLink({ ...this.#server.invite, light }, page).href;
  }

  #partiesIn(what: string, given: unknown): OwnParty[] {
    const known: readonly unknown[] = [this.#server, ...this.#devices];
    const parties = kind(
      "a non-empty array of this test's devices or `tabring.server`",
      (list) => Array.isArray(list) && list.length > 0 && list.every((party) => known.includes(party)),
    );
    return [...parseArgument<OwnParty[]>(what, given, parties, NOTHING_CHANGED)];
  }

  async #wait(
    call: "online" | "converged",
    given: readonly Party[] | undefined,
    options: WaitOptions | undefined,
    further: (samples: readonly Sample[]) => Promise<string[]>,
  ): Promise<void> {
    const listed = given === undefined ? undefined : this.#partiesIn(`The first argument of ${call}`, given);
    const { timeoutMs = this.#host.timeoutMs } = waitOptionsOf(call, options);
    // A device that the test names is expected to have a store.
    const excusesSince = listed === undefined ? performance.now() : undefined;
    const running = (): OwnParty[] => [
      ...this.#devices.filter(({ tabs }) => tabs.length > 0),
      ...(this.#server.isRunning ? [this.#server] : []),
    ];
    const obstacles = async (): Promise<string[]> => {
      const parties = listed === undefined ? running() : [...new Set(listed)];
      const found = (await Promise.all(parties.map(async (party) => party.sample(excusesSince)))).flat();
      const samples = this.#relevant(found.filter((each) => typeof each !== "string"));
      return [
        ...this.#separations(parties),
        ...found.filter((each) => typeof each === "string"),
        ...(await further(samples)),
        ...obstaclesToOnline(samples),
        ...(listed === undefined ? this.#strangers(samples) : []),
      ];
    };
    const what = `${listed?.map(({ name }) => name).join(", ") ?? "all devices"} ${call === "online" ? "are" : "have"}`;
    // The stores are not read at the same instant, so a write may be between two of them during a single pass.
    const passes = call === "converged" ? 2 : 1;
    await this.#surroundings.step(`Wait until ${call}`, () =>
      this.#host.waits.until(`${what} ${call}`, timeoutMs, obstacles, passes),
    );
  }

  /** Omits the server's store if no device is in its cluster, as when the application's server runs elsewhere. */
  #relevant(samples: readonly Sample[]): readonly Sample[] {
    const own = samples.filter(({ status }) => status.cluster === this.#server.invite.cluster);
    return own.length === 1 && own[0]!.name === "the server" ? samples.filter((each) => each !== own[0]) : samples;
  }

  /** Devices that ignore the invite link each create a cluster of their own, and would seem to have converged. */
  #strangers(samples: readonly Sample[]): string[] {
    const names = (isAlone: boolean) =>
      new Set(samples.filter(({ status }) => isAlone === (status.seed === "same-browser")).map(({ name }) => name));
    const connected = names(false);
    if (this.#devices.filter(({ tabs }) => tabs.length > 0).length < 2) return [];
    return [...names(true)]
      .filter((name) => !connected.has(name))
      .map(
        (name) => `${name} has opened its store without a server. Does the page use \`parseInvite(location.href)\`?`,
      );
  }

  #separations(parties: readonly OwnParty[]): string[] {
    const { network } = this.#host;
    const offline = parties.filter(({ name }) => network.isOffline(name));
    const [first, ...others] = parties.filter((party) => !offline.includes(party));
    return [
      ...offline.map(({ name }) => `${name} is offline.`),
      ...others
        .filter(({ name }) => network.sideOf(name) !== network.sideOf(first!.name))
        .map(({ name }) => `The partition separates ${first!.name} from ${name}.`),
    ];
  }

  async #announceNetwork(): Promise<void> {
    await Promise.all(this.#devices.map((device) => device.announceNetwork()));
  }

  #act<Result>(label: string, action: () => Promise<Result>): Promise<Result> {
    return this.#surroundings.step(label, async () => {
      const result = await action();
      this.#host.trace?.addAction(label, {
        sides: this.#host.network.sides,
        frozen: this.#devices.filter(({ isFrozen }) => isFrozen).map(({ name }) => name),
      });
      return result;
    });
  }
}
