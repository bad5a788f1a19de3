/** The public types of `tabring/playwright`. */

import type { Server } from "node:http";
import type { BrowserContext, BrowserContextOptions, JSHandle, Page } from "@playwright/test";
import type { GrantOptions, Invite, Store } from "../src/client/api.ts";
import type { ServerOptions } from "../src/server/server-options.ts";

/**
 * The option `tabringOptions`. It also takes the options of `startServer`, with the same defaults, except those that
 * concern the server's address and data folder. `staticFolder` is relative to Playwright's configuration file.
 *
 * A later value in `test.use` replaces an earlier one as a whole.
 */
export interface TabringOptions extends Omit<
  ServerOptions,
  "port" | "host" | "http" | "https" | "address" | "dataFolder"
> {
  /**
   * Starts your application's server instead of the fixture's. It is called in the test's process, for each test and
   * each restart. Devices then open their page without the secret. It excludes the options of `startServer`.
   *
   * The server's address is the `baseURL` of each device, so relative URLs work.
   */
  readonly app?: StartApp;
  /**
   * The data folder of a stopped server, or a snapshot, relative to Playwright's configuration file. Each test's server
   * starts on its own copy, and contacts no other server. The original is never changed.
   */
  readonly dataFrom?: string;
  /** Signs a new device in, once its first tab has loaded. `user` is {@link DeviceOptions.user}. */
  readonly signIn?: (page: Page, user: string) => Promise<unknown>;
  /**
   * Whether a cut also ends the device's other connections: all of them if it is offline, and those to the server
   * across a partition. That covers page loads, workers, WebSockets, event streams, `page.request` and `route.fetch`,
   * whatever routes the test has. The default is true with `app`, and otherwise false.
   *
   * The device connects through a local proxy for this. That is not possible with Playwright's `proxy` or
   * `connectOptions`, or with `--proxy-*` or `--host-*` among the browser's arguments. Then only those HTTP requests of
   * the browser fail that the test's routes do not handle, and the first cut prints a warning. So it does in
   * WebKit on macOS 26 or later, which may bypass the proxy.
   */
  readonly cutHttp?: boolean;
  /**
   * The page that devices open, relative to the server of `app` or `staticFolder`, and otherwise to Playwright's
   * `baseURL`. It may also be an absolute URL.
   */
  readonly path?: string;
  /** The default time limit of all waits; 20,000 by default. */
  readonly timeoutMs?: number;
  /**
   * When the trace of the nodes is attached to a test; "retain-on-failure" by default. "off" records nothing.
   *
   * The file is `tabring-trace.jsonl` in the test's output folder. It has up to 4 KiB of each value, and keeps the last
   * 32 million characters. `npx tabring trace FILE` shows it.
   */
  readonly trace?: "on" | "off" | "retain-on-failure";
}

/** What the fixture gives to {@link TabringOptions.app}. Pass both to `startServer`. */
export interface AppSetup {
  /** Listens on a free loopback port, the same after a restart. Add your routes to it. The fixture closes it. */
  readonly http: Server;
  /** Empty at first, or a copy of `dataFrom`. It is kept across restarts, and your own files may go here too. */
  readonly dataFolder: string;
}

/** What {@link TabringOptions.app} returns. The result of `startServer` fits. */
export interface RunningApp {
  /** The store of the application's Tabring server. */
  readonly store: Store;
  /** Closes the Tabring server, and whatever else the application has opened. */
  close(): Promise<void>;
}

/** The type of {@link TabringOptions.app}. */
export type StartApp = (setup: AppSetup) => Promise<RunningApp>;

/** The options of {@link Tabring.device}. */
export interface DeviceOptions {
  /** Who signs in with {@link TabringOptions.signIn}; the device's name by default. With `null`, nobody does. */
  readonly user?: string | null;
  /** The address to open instead of the usual page, such as a guest link. It may be relative to that page. */
  readonly link?: string | URL;
  /** Opens the invite link as a light client. It cannot be combined with `link`. */
  readonly light?: boolean;
  /** Options for the device's browser context, such as `devices["Pixel 7"]`. They override those of `test.use`. */
  readonly context?: BrowserContextOptions;
  /** Starts the device on a slow line; see {@link Device.throttle}. */
  readonly throttle?: Throttle;
}

/** The speed of a device's line. */
export interface Throttle {
  /** Kilobits a second in each direction; at least 1. Unlimited if omitted. */
  readonly kbps?: number;
  /** Added to every round trip, half in each direction. */
  readonly latencyMs?: number;
}

/** The bytes of the messages that have crossed a device's line, without the headers of the network. */
export interface Traffic {
  /** From the device to the server and to other devices. */
  readonly sent: number;
  /** From the server and other devices to the device. */
  readonly received: number;
}

/** The options of a wait. */
export interface WaitOptions {
  /** The time limit. It defaults to {@link TabringOptions.timeoutMs}. */
  readonly timeoutMs?: number;
}

/** A device or the server. */
export type Party = Device | TestServer;

/**
 * The fixture `tabring`: one test's server, devices and network.
 *
 * It controls only the stores in its devices' pages: not those in workers, or in Playwright's own `page`. Network
 * faults affect Tabring's data channels, WebSockets whose path ends in `/signal`, and what `cutHttp` adds.
 */
export interface Tabring {
  /** The test's own server. It has a free port, a temporary data folder and a new cluster. */
  readonly server: TestServer;
  /** The invite link, with the secret. It points to the application's page, or to the server if there is no page. */
  readonly link: string;
  /** The devices in the order of their creation, including closed ones. */
  readonly devices: readonly Device[];
  /**
   * Creates a device with an empty disk, opens its first tab, and signs in if the options have `signIn`. The page may
   * open its store later. The name must be unique: 1 to 32 letters, digits, "-" or "_", and not "server".
   */
  device(name: string, options?: DeviceOptions): Promise<Device>;
  /** Returns a guest link that the server grants. `expiresMs` defaults to one hour. The role must exist. */
  guestLink(options: Omit<GrantOptions, "expiresMs"> & { readonly expiresMs?: number }): Promise<string>;
  /**
   * Waits until every tab of these parties has a store that serves requests and reaches all members among them. The
   * default is all devices with an open tab, and the server if it is running. Rejects with a `NotReadyError` that lists
   * what is missing.
   *
   * The default leaves out a tab without a store if its device is signed out: it has `user: null`, its store or login
   * has reported that, or a cookie or `localStorage` item has gone since its store opened. A device counts again as
   * soon as it calls `openStore`, so a store that fails to open is reported.
   */
  online(parties?: readonly Party[], options?: WaitOptions): Promise<void>;
  /**
   * Waits until these parties are online, their replicas are identical, and they have no requests in progress, no
   * writes in their outboxes and no hints for each other. The default is the same as for `online`. Rejects with a
   * `NotReadyError` that says who is behind.
   *
   * It cannot read the disk of a server that runs outside the fixture. Pass the devices to compare only those.
   */
  converged(parties?: readonly Party[], options?: WaitOptions): Promise<void>;
  /**
   * Splits the network into these groups, and one more group of everything that is not listed, including the server and
   * later devices. Nothing passes between groups, also after a reload or in a new tab. Replaces an earlier partition.
   *
   * `server` also stands for a server that runs outside the fixture.
   */
  partition(...groups: readonly (readonly Party[])[]): Promise<void>;
  /** Ends the partition, and brings offline devices back online. Throttled devices stay throttled. */
  heal(): Promise<void>;
  /**
   * Runs random actions on the devices under random faults, two at a time. Then it heals the network, waits until the
   * devices have converged, and calls `check`. Any failure lists the schedule of the faults and how to repeat the run.
   */
  randomFaults(options: RandomFaultsOptions): Promise<RandomFaultsReport>;
}

/** A browser context with its own storage. Its tabs share that storage, as the tabs of one browser do. */
export interface Device {
  /** The name that was passed to {@link Tabring.device}. */
  readonly name: string;
  /** The device's browser context. */
  readonly context: BrowserContext;
  /** The oldest open tab. Throws a `NotReadyError` if the device has none. */
  readonly page: Page;
  /** The open tabs, oldest first, including those that a page has opened. */
  readonly tabs: readonly Page[];
  /** The first 100 uncaught errors in the device's pages. They do not fail the test. */
  readonly errors: readonly Error[];
  /** What the device has sent and received so far while it was throttled. `throttle({})` counts without a limit. */
  readonly traffic: Traffic;
  /** Opens another tab, by default at the address with which the device was created. */
  newTab(link?: string | URL): Promise<Page>;
  /**
   * Waits until a tab, by default `page`, has opened a store, and returns a handle to it. If the tab has several open
   * stores, this is the oldest.
   */
  store(tab?: Page): Promise<JSHandle<Store>>;
  /**
   * Runs a function in `page`, with that page's store as its first argument. As in `page.evaluate`, the function cannot
   * use the test's variables, and `argument` and the result must be serializable.
   */
  evaluate<Result, Argument = undefined>(
    run: (store: Store, argument: Argument) => Result | Promise<Result>,
    argument?: Argument,
  ): Promise<Result>;
  /**
   * Disconnects the device from the server and from all other devices, including WebRTC, or reconnects it. Its tabs
   * still reach each other over their existing links. Its pages still load, unless `cutHttp` applies.
   */
  setOffline(offline: boolean): Promise<void>;
  /**
   * Puts the device on a slow line, or with `null` takes it off. All its tabs share the line, for the WebSocket and for
   * WebRTC. The speed also applies to messages that are already queued, and after a reload. Pages load at full speed.
   */
  throttle(speed: Throttle | null): Promise<void>;
  /**
   * Pauses all scripts in all tabs, as when a laptop's lid is closed. Connections stay open, but nothing answers.
   * Playwright's calls on these pages wait until `thaw`. Needs Chromium.
   */
  freeze(): Promise<void>;
  /** Ends a freeze. Does nothing if the device is not frozen. */
  thaw(): Promise<void>;
  /** Crashes all tabs, so that they cannot say goodbye or finish their writes. The disk is kept. Needs Chromium. */
  crash(): Promise<void>;
  /** Closes all tabs as a user would. The disk is kept. */
  close(): Promise<void>;
  /** Closes any open tabs, and opens one tab with the same disk. It becomes the new `page`. */
  reopen(link?: string | URL): Promise<Page>;
}

/** The server of one test: the fixture's own, or that of `app`. It runs in the test's process. */
export interface TestServer {
  /** The server's name in messages and traces. */
  readonly name: "server";
  /** The server's address, such as `http://localhost:41234/`. A restart does not change it. */
  readonly address: URL;
  /** The invite for `openStore` and `inviteLink`. */
  readonly invite: Invite;
  /** The temporary data folder. It is removed after the test. */
  readonly dataFolder: string;
  /** The store of the server's node. Each start has a new one. Throws a `NotReadyError` while the server is stopped. */
  readonly store: Store;
  /**
   * Stops the server and keeps its data folder. The pages that it serves cannot load until it starts again. Does
   * nothing if the server is stopped.
   */
  stop(): Promise<void>;
  /** Starts the server again, with the same port and data folder. Does nothing if the server is running. */
  start(): Promise<void>;
  /** Stops the server and starts it again. */
  restart(): Promise<void>;
}

/**
 * The built-in faults of {@link Tabring.randomFaults}.
 *
 * - "offline": as {@link Device.setOffline}.
 * - "partition": separates some devices from the server and the other devices.
 * - "silent link": a device's Tabring connections stay open, but their messages wait until the fault ends.
 * - "lost replies": a device's Tabring messages leave, but none arrive. Connections that lost a message then close.
 * - "reload": reloads a device's tabs.
 * - "crash": as {@link Device.crash}. The tabs later reopen at the same addresses.
 * - "server restart": stops the server in an orderly way, and later starts it.
 */
export type FaultName =
  | "offline"
  | "partition"
  | "silent link"
  | "lost replies"
  | "reload"
  | "crash"
  | "server restart";

/** The options of {@link Tabring.randomFaults}. */
export interface RandomFaultsOptions {
  /** A non-negative integer. It fixes the order of the faults and of each device's actions, but not their timing. */
  readonly seed: number;
  /**
   * What users do, by name. Each device runs one random action after another, also while it is cut off. An error fails
   * the run, unless it comes from a page that a fault has ended during that action.
   */
  readonly actions: Readonly<Record<string, (device: Device, context: ActionContext) => Promise<unknown>>>;
  /** The final assertion. It runs once the faults have ended and the devices have converged, and throws to fail. */
  readonly check: (report: RandomFaultsReport) => void | Promise<void>;
  /** The devices that act and have faults; by default, all that have an open tab. */
  readonly devices?: readonly Device[];
  /** For how long new faults begin; 10,000 by default. The run goes on until each kind of fault has occurred. */
  readonly durationMs?: number;
  /** A fault lasts between a quarter of this time and all of it; 4,000 by default. */
  readonly faultMsMax?: number;
  /** The built-in faults to inject; all by default. */
  readonly faults?: readonly FaultName[];
  /**
   * Your own faults, by name. Each gets a random device, and must undo its effect before it resolves. They take turns
   * with reloads, crashes and server restarts.
   */
  readonly customFaults?: Readonly<Record<string, (device: Device, context: FaultContext) => Promise<unknown>>>;
}

/** The second argument of an action. */
export interface ActionContext {
  /** Unique within the run, such as "ada-7". It makes a good name for what the action creates. */
  readonly id: string;
  /** Aborts when a fault is about to end the device's pages. */
  readonly signal: AbortSignal;
  /** Like `Math.random`, but determined by the seed. */
  readonly random: () => number;
}

/** The second argument of a custom fault. */
export interface FaultContext {
  /** Waits for as long as the fault should last. */
  readonly hold: () => Promise<void>;
  /** Call this before ending the device's pages. It interrupts the device's action, and defers the next one. */
  readonly interrupt: () => void;
  /** Like `Math.random`, but determined by the seed. */
  readonly random: () => number;
}

/** What happened during {@link Tabring.randomFaults}. Times count from the start of the run. */
export interface RandomFaultsReport {
  /** The seed of the run. */
  readonly seed: number;
  /** The faults, in the order in which they began. */
  readonly faults: readonly FaultRecord[];
  /** The actions, in the order in which they ended. */
  readonly actions: readonly ActionRecord[];
}

/** One fault in a {@link RandomFaultsReport}. */
export interface FaultRecord {
  /** A {@link FaultName}, or the name of a custom fault. */
  readonly name: string;
  /** Whom the fault affected, such as "ada". */
  readonly target: string;
  /** When the fault began. */
  readonly startMs: number;
  /** When the fault ended; undefined while it is active. */
  readonly endMs: number | undefined;
}

/** One action in a {@link RandomFaultsReport}. */
export interface ActionRecord {
  /** The same as {@link ActionContext.id}. */
  readonly id: string;
  /** The action's name in {@link RandomFaultsOptions.actions}. */
  readonly name: string;
  /** The device on which the action ran. */
  readonly device: Device;
  /** "interrupted" if a fault ended the device's pages meanwhile. Such an action may or may not have taken effect. */
  readonly outcome: "completed" | "interrupted";
  /** What the action returned. */
  readonly result: unknown;
  /** What an interrupted action threw, if anything. */
  readonly error: unknown;
  /** When the action began. */
  readonly startMs: number;
  /** When the action ended. */
  readonly endMs: number;
}
