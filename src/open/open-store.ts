/**
 * Opens a store in a page: claims an identity for this tab, and creates its IndexedDB storage and its links.
 * `page-store.ts` runs a node on them. If a step fails, everything opened before it is closed again.
 */

import type { GuestStoreOptions, Invite, LocalStoreOptions, OpenStoreOptions } from "../api.ts";
import { toHex } from "../base/bytes.ts";
import {
  type Identity,
  claimFounding,
  claimIdentity,
  assertCluster,
  assertPage,
  discardIdentity,
  localSecret,
  profileZone,
} from "../browser/identity.ts";
import { cacheLimits } from "../browser/cache-limits.ts";
import { DeviceDatabase } from "../browser/device-database.ts";
import { IndexedDbStorage, SCHEMA_BEFORE } from "../browser/indexeddb-storage.ts";
import { LateTransport } from "../browser/late-transport.ts";
import { lightId } from "../browser/light-ids.ts";
import { pageClock } from "../browser/page-clock.ts";
import { SAME_BROWSER } from "../browser/same-browser-room.ts";
import { inTurnOfTabs } from "../browser/turn-of-tabs.ts";
import { LIGHT_CANARY, validateCanaryInterval } from "../store/canary.ts";
import {
  type ClusterParameters,
  configFault,
  defaultConfig,
  graceFault,
  profileFault,
  parametersFault,
  parametersFrom,
} from "../core/protocol/config.ts";
import { WrongSecretError } from "../base/errors.ts";
import type { NodeId } from "../core/protocol/identifiers.ts";
import { Journal } from "../driver/journal.ts";
import { onDemand } from "../driver/on-demand.ts";
import { InvalidClusterOptionsError, openOptions } from "../store/open-options.ts";
import { type CloseBecause, type MakeOpening, type Opening, PageStore } from "./page-store.ts";
import { WATCHED_LOGIN, loginListeners } from "./page-logins.ts";
import { addCourier } from "./couriers.ts";
import { lightParts } from "./light-parts.ts";
import { newCluster, parseSecret, random } from "./secret.ts";
import { SharedStores, untilAborted } from "./shared-stores.ts";
import { announce } from "./store-observers.ts";
import type { StoreParts } from "../store/parts.ts";
import type { TabringStore } from "../store.ts";

export { newCluster, parseSecret };

const guestCode = onDemand("guests", () => import("./open-guest.ts"));
const spareCode = onDemand("spare seats", () => import("../store/tables/spare-tabs.ts"));

const stores = new SharedStores<TabringStore>();

/** Runs a node on a slot that is already claimed, and releases the slot on failure. */
export type Reopener = (slot: Identity) => Promise<TabringStore>;
/** One reopener per cluster, with the options of this page's last member. The secret is kept only in memory. */
const reopeners = new Map<string, Reopener>();

/** Removes and returns the function that reopens the nodes of a cluster that this page has had open. */
export function takeReopener(cluster: string): Reopener | undefined {
  const reopener = reopeners.get(cluster);
  reopeners.delete(cluster);
  return reopener;
}

/**
 * Opens this tab's node of a cluster.
 *
 * ```ts
 * const store = await openStore({ cluster: "my-app" });
 * const notes = store.bucket<string>("notes");
 * await notes.put("today", "buy milk");
 * ```
 *
 * Resolves when the storage is open and the node has started looking for its cluster. Use `ready()` to wait until the
 * node can serve requests.
 *
 * In Node, it opens a light client or a guest that stores nothing, and resolves only when that is ready. It then also
 * rejects like `ready()`, for example with a `NobodyThereError` if no server can be reached.
 *
 * Rejects with:
 * - an `InvalidArgumentError`, `InvalidClusterOptionsError`, `InvalidClusterError` or `WrongSecretError` if an option
 *   is invalid;
 * - an `InsecureContextError` or `StorageError` if this page cannot run a node, for example over plain HTTP;
 * - an `AccessError` if `grant` yields no grant, or the login's own error if this browser has no earlier grant;
 * - a `NotReadyError` if the code for a light client or a guest cannot be loaded;
 * - the abort reason if `signal` aborts.
 */
export function openStore(options: OpenStoreOptions | LocalStoreOptions | GuestStoreOptions): Promise<TabringStore>;
// Programs that use `Parameters<typeof openStore>` get the last signature, and rely on its `secret` and `seeds`.
export function openStore(options: OpenStoreOptions): Promise<TabringStore>;
export async function openStore(
  options: OpenStoreOptions | LocalStoreOptions | GuestStoreOptions,
): Promise<TabringStore> {
  const own = openOptions(options);
  if ("grant" in own) return openGuest(own);
  const { cluster, light = false, signal } = own;
  const isLocal = own.secret === undefined && own.seeds === undefined;
  const withDefaults = isLocal
    ? { found: !light, shared: true, ...own, secret: newCluster().secret, seeds: [SAME_BROWSER] }
    : own;
  assertSecret(withDefaults.secret);
  const parameters = parseParameters(withDefaults);
  assertPage();
  const full = isLocal
    ? { ...withDefaults, secret: await localSecret(cluster, () => withDefaults.secret) }
    : withDefaults;
  const name = JSON.stringify([cluster, full.secret, light, full.seal]);
  return stores.open(name, () => openOwn(full, parameters).then(announce), full.shared === true, signal);
}

async function openGuest(options: GuestStoreOptions): Promise<TabringStore> {
  const { signal, shared = false } = options;
  parseParameters({ ...options, light: true });
  assertPage();
  signal?.throwIfAborted();
  const identifying = guestCode().then((code) => code.identifyGuest(options, loginListeners));
  const identified = untilAborted(identifying, signal);
  if (typeof options.grant === "function" && !(WATCHED_LOGIN in options.grant))
    for (const listener of loginListeners) listener(options.cluster, identified);
  const { name, open } = await identified;
  // Even without a cache, eviction would cost the guest of a shared link its key, which is its identity.
  if (options.persist !== false) void askToPersist();
  return stores.open(name, () => open().then(announce), shared, signal);
}

export function assertSecret(secret: string): void {
  if (parseSecret(secret) === undefined)
    throw new WrongSecretError(
      "The cluster's secret is missing or is not 32 bytes in base64url. Nothing was opened or sent. " +
        "Ask for the whole invite link again.",
    );
}

/** Throws if an option is out of range or contradicts another. Returns the parameters for creating the cluster. */
export function parseParameters(options: Omit<OpenStoreOptions, "secret">): ClusterParameters {
  const { seeds } = options;
  const parameters = parametersFrom(options.quorum ?? {});
  const fault =
    parametersFault(parameters) ??
    configFault({ capacity: options.capacity ?? 1, zone: options.zone ?? "default" }) ??
    profileFault(options) ??
    graceFault({
      removeAfterMs: options.removeAfterMs ?? defaultConfig.removeAfterMs,
      reapAfterMs: options.reapAfterMs ?? defaultConfig.reapAfterMs,
    });
  if (fault !== undefined)
    throw new InvalidClusterOptionsError(`The options cannot be used: ${fault}. Nothing was opened.`);
  if (options.light === true && (options.found === true || options.canaryMs !== undefined))
    throw new InvalidClusterOptionsError(
      options.found === true
        ? "A light client stores nothing and cannot create a cluster. Nothing was opened. Omit `light` or `found`."
        : `${LIGHT_CANARY}, so it cannot have a canary. Nothing was opened. Omit \`light\` or \`canaryMs\`.`,
    );
  if (seeds.includes(SAME_BROWSER) && seeds.length > 1)
    throw new InvalidClusterOptionsError(
      `"${SAME_BROWSER}" means that no server is used, but \`seeds\` has other entries. Nothing was opened. ` +
        "Use it alone, or list only server addresses.",
    );
  const canaryFault = options.canaryMs === undefined ? undefined : validateCanaryInterval(options.canaryMs);
  if (canaryFault !== undefined) throw new InvalidClusterOptionsError(`${canaryFault}. Nothing was opened.`);
  assertCluster(options.cluster);
  return parameters;
}

function openOwn(options: OpenStoreOptions, parameters: ClusterParameters): Promise<TabringStore> {
  const secret = parseSecret(options.secret)!;
  if (options.light === true && options.cache === true && options.persist !== false) void askToPersist();
  if (options.cache ?? options.light !== true)
    addCourier(options.cluster, "secret", {
      open: () => PageStore.open(() => lightOpening({ ...options, cache: true }, secret), undefined),
    });
  const make: MakeOpening = (closeBecause, before) =>
    options.light === true
      ? lightOpening(options, secret)
      : memberOpening(options, secret, parameters, closeBecause, before);
  return PageStore.open(make, options.canaryMs);
}

function inviteOf({ cluster, secret, seeds, seal }: OpenStoreOptions): Invite {
  return { cluster, secret, seeds, ...(seal && { seal }) };
}

function transportOf(
  self: NodeId,
  { cluster, seeds, iceServers }: OpenStoreOptions,
  secret: Uint8Array,
  nodeKey?: Identity["nodeKey"],
): LateTransport {
  return new LateTransport({ self, cluster, secret, nodeKey, seeds: [...seeds], iceServers, random, clock: pageClock });
}

async function memberOpening(
  options: OpenStoreOptions,
  secret: Uint8Array,
  parameters: ClusterParameters,
  closeBecause: CloseBecause,
  before: NodeId | undefined,
  spare?: Identity,
): Promise<Opening> {
  // Builds before protocol version 3 cannot open a database with a journal.
  const version = (options.writesProtocol ?? Infinity) < 3 ? SCHEMA_BEFORE : undefined;
  const identity = spare ?? (await claimIdentity({ cluster: options.cluster, version }));
  // A spare node closes permanently with its page's own node, so it never reopens on a slot that it has released.
  const openSpare = (slot: Identity) =>
    PageStore.open(
      (close) =>
        memberOpening({ ...options, found: false, persist: false }, secret, parameters, close, undefined, slot),
      undefined,
    );
  if (spare === undefined) reopeners.set(options.cluster, openSpare);
  try {
    const database = new IndexedDbStorage({
      databaseName: identity.databaseName,
      storeId: identity.storeId,
      version,
      onClosed: (why) =>
        closeBecause(`another tab ${why} its database; reload this tab`, why === "deleted" ? "lost" : "kept"),
      onWiped: () =>
        closeBecause("the browser has deleted its database; reload this tab to start as a new node", "lost"),
    });
    const parts: StoreParts = {
      ...options,
      node: identity.node,
      invite: inviteOf(options),
      ...cacheLimits(),
      storage: new Journal(database, pageClock),
      device: options.cache === false || spare ? undefined : new DeviceDatabase(options.cluster),
      transport: transportOf(identity.node, options, secret, identity.nodeKey),
      clock: pageClock,
      random,
      zone: options.zone ?? (await profileZone()),
      expects: options.quorum,
      // Without seeds, nodes cannot meet, so each node creates its own cluster and needs no claim.
      ...(options.seeds.length > 0 && { claimFounding: () => claimFounding(options.cluster, identity) }),
      inTurnOfTabs,
      isSpare: spare !== undefined,
      spares: spare ? undefined : async (host) => (await spareCode()).spareTabs(host, openSpare),
      discard: () => discardIdentity(identity),
      abandon: () => {
        database.abandon();
        void identity.release();
      },
      onClosed: () => identity.release(),
    };
    if (options.persist !== false) void askToPersist();
    // If another tab took this page's node while the page was away, the new node joins the existing cluster.
    const mayCreate = options.found === true && (before === undefined || before === identity.node);
    return { parts, found: mayCreate ? parameters : undefined };
  } catch (error) {
    await identity.release();
    throw error;
  }
}

async function askToPersist(): Promise<void> {
  try {
    await navigator.storage.persist();
  } catch {
    // This browser or frame does not allow persistent storage. The store works without it.
  }
}

/** A light client gets a new node id each time it opens. */
async function lightOpening(options: OpenStoreOptions, secret: Uint8Array): Promise<Opening> {
  const node = lightId(toHex(random(16)));
  const parts: StoreParts = {
    ...(await lightParts(options)),
    node,
    invite: inviteOf(options),
    [options.cache === true ? "device" : "unusedDevice"]: new DeviceDatabase(options.cluster),
    transport: transportOf(node, options, secret),
  };
  return { parts, found: undefined };
}
