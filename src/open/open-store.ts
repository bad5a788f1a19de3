/**
 * Opens a store in a page: claims an identity for this tab, and creates its IndexedDB storage and its links.
 * `page-store.ts` runs a node on them. If a step fails, everything opened before it is closed again.
 */

import type { Invite, LocalStoreOptions, OpenStoreOptions } from "../api.ts";
import { toHex } from "../base/bytes.ts";
import {
  type Identity,
  claimFounding,
  claimIdentity,
  assertCluster,
  assertLocks,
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
import { StorageError, WrongSecretError } from "../base/errors.ts";
import type { NodeId } from "../core/protocol/identifiers.ts";
import { Journal } from "../driver/journal.ts";
import { onDemand } from "../driver/on-demand.ts";
import type { Storage } from "../driver/ports.ts";
import { InvalidClusterOptionsError, openOptions } from "../store/open-options.ts";
import { type CloseBecause, type MakeOpening, type Opening, PageStore } from "./page-store.ts";
import { SharedStores } from "./shared-stores.ts";
import type { StoreParts } from "../store/parts.ts";
import type { TabringStore } from "../store.ts";

const spareCode = onDemand("spare seats", () => import("../store/tables/spare-tabs.ts"));

/** Each put needs 16 random bytes, and a call for them costs as much as one for thousands. */
const RANDOM_BYTES = 4_096;
let unused = new Uint8Array();

function random(bytes: number): Uint8Array<ArrayBuffer> {
  if (unused.length < bytes) unused = crypto.getRandomValues(new Uint8Array(Math.max(bytes, RANDOM_BYTES)));
  const taken = unused.slice(0, bytes);
  unused = unused.fill(0, 0, bytes).subarray(bytes);
  return taken;
}

/**
 * Returns the 32 bytes of a secret in base64url, or undefined if the text is not one. Never throws.
 *
 * ```ts
 * const isValid = parseSecret(newCluster().secret) !== undefined;
 * ```
 */
export function parseSecret(text: string): Uint8Array | undefined {
  if (typeof text !== "string" || !/^[A-Za-z0-9_-]{43}$/.test(text)) return undefined;
  const binary = atob(text.replaceAll("-", "+").replaceAll("_", "/"));
  return Uint8Array.from(binary, (character) => character.charCodeAt(0));
}

/**
 * Makes the id and the secret of a new cluster, for its invite link. Never throws.
 *
 * ```ts
 * const store = await openStore({ ...newCluster(), seeds: ["wss://example.org/signal"], found: true });
 * ```
 */
export function newCluster(): { cluster: string; secret: string } {
  const secret = btoa(String.fromCharCode(...random(32)))
    .replaceAll("+", "-")
    .replaceAll("/", "_")
    .replace(/=+$/, "");
  return { cluster: toHex(random(8)), secret };
}

const stores = new SharedStores<TabringStore>();

/** Runs a node on a slot that is claimed already, and frees the slot if that fails. */
export type Reopener = (slot: Identity) => Promise<TabringStore>;
/** By cluster, with the options of this page's last member. The secret is kept in memory only. */
const reopeners = new Map<string, Reopener>();

/** How to open the nodes of a cluster that this page has had open. It can be taken only once. */
export function takeReopener(cluster: string): Reopener | undefined {
  const reopener = reopeners.get(cluster);
  reopeners.delete(cluster);
  return reopener;
}

/** By cluster: opens a light client on the outbox, with the invite of this page's last store that had one. */
const couriers = new Map<string, () => Promise<TabringStore>>();

/** How to deliver the outbox of a cluster that this page has had open. It can be taken only once. */
export function takeCourier(cluster: string): (() => Promise<TabringStore>) | undefined {
  const courier = couriers.get(cluster);
  couriers.delete(cluster);
  return courier;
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
 * Resolves when the storage is open and the node looks for its cluster; `ready()` resolves when it answers
 * requests. Rejects with an `InvalidArgumentError`, `InvalidClusterOptionsError`, `InvalidClusterError` or
 * `WrongSecretError` for a wrong option; with an `InsecureContextError` or `StorageError` if this page cannot run a
 * node, for instance because it came by plain http; with a `NotReadyError` if the code of a light client cannot be
 * loaded; and with the reason of `signal` if that aborts.
 */
export function openStore(options: OpenStoreOptions | LocalStoreOptions): Promise<TabringStore>;
// Programs that use `Parameters<typeof openStore>` get the last signature, and rely on its `secret` and `seeds`.
export function openStore(options: OpenStoreOptions): Promise<TabringStore>;
export async function openStore(options: OpenStoreOptions | LocalStoreOptions): Promise<TabringStore> {
  const own = openOptions(options);
  const { cluster, light = false, signal } = own;
  const isLocal = own.secret === undefined && own.seeds === undefined;
  const drawn = isLocal
    ? { found: !light, shared: true, ...own, secret: newCluster().secret, seeds: [SAME_BROWSER] }
    : own;
  const parameters = assertSound(drawn);
  assertPage();
  const full = isLocal ? { ...drawn, secret: await localSecret(cluster, () => drawn.secret) } : drawn;
  const name = JSON.stringify([cluster, full.secret, light]);
  return stores.open(name, () => openOwn(full, parameters), full.shared === true, signal);
}

/** Throws a named error if an option is out of range or contradicts another. Returns the parameters for a founder. */
function assertSound(options: OpenStoreOptions): ClusterParameters {
  const { seeds } = options;
  if (parseSecret(options.secret) === undefined)
    throw new WrongSecretError(
      "The cluster's secret is missing or is not 32 bytes in base64url. Nothing was opened or sent. " +
        "Ask for the whole invite link again.",
    );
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
        ? "A light client stores nothing and cannot found a cluster. Nothing was opened. Leave out `light` or `found`."
        : `${LIGHT_CANARY}, so it cannot have a canary. Nothing was opened. Leave out \`light\` or \`canaryMs\`.`,
    );
  if (seeds.includes(SAME_BROWSER) && seeds.length > 1)
    throw new InvalidClusterOptionsError(
      `"${SAME_BROWSER}" stands for no server at all, but \`seeds\` contains others too. Nothing was opened. ` +
        "Use it alone, or only addresses.",
    );
  const canaryWrong = options.canaryMs === undefined ? undefined : validateCanaryInterval(options.canaryMs);
  if (canaryWrong !== undefined) throw new InvalidClusterOptionsError(`${canaryWrong}. Nothing was opened.`);
  assertCluster(options.cluster);
  return parameters;
}

function openOwn(options: OpenStoreOptions, parameters: ClusterParameters): Promise<TabringStore> {
  const secret = parseSecret(options.secret)!;
  if (options.cache ?? options.light !== true)
    couriers.set(options.cluster, () =>
      PageStore.open(() => lightOpening({ ...options, cache: true }, secret), undefined),
    );
  const make: MakeOpening = (closeBecause, before) =>
    options.light === true
      ? lightOpening(options, secret)
      : memberOpening(options, secret, parameters, closeBecause, before);
  return PageStore.open(make, options.canaryMs);
}

function inviteOf({ cluster, secret, seeds }: OpenStoreOptions): Invite {
  return { cluster, secret, seeds };
}

function transportOf(
  self: NodeId,
  { cluster, seeds, iceServers }: OpenStoreOptions,
  secret: Uint8Array,
): LateTransport {
  return new LateTransport({ self, cluster, secret, seeds: [...seeds], iceServers, random, clock: pageClock });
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
  // A spare closes for good with its page's own node, so it never opens again on a slot that it has freed.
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
      transport: transportOf(identity.node, options, secret),
      clock: pageClock,
      random,
      zone: options.zone ?? (await profileZone()),
      expects: options.quorum,
      // Without a server no other node can be met, and each node founds its own cluster.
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
    const founds = options.found === true && (before === undefined || before === identity.node);
    return { parts, found: founds ? parameters : undefined };
  } catch (error) {
    await identity.release();
    throw error;
  }
}

async function askToPersist(): Promise<void> {
  try {
    await navigator.storage.persist();
  } catch {
    // This browser or frame has no such right. The store works without it.
  }
}

const NO_DISK: Storage = {
  open: () => Promise.resolve(),
  read: (reads) => Promise.resolve(reads.map(() => undefined)),
  commit: () => Promise.reject(new StorageError("A light client has no disk. Nothing was written.")),
  scan: () => Promise.resolve({ entries: [], done: true }),
  close: () => Promise.resolve(),
};

/** A light client has a new node id at each opening, and no replica, lock or zone. */
async function lightOpening(options: OpenStoreOptions, secret: Uint8Array): Promise<Opening> {
  // The tabs of one browser find each other by Web Locks.
  if (options.seeds.includes(SAME_BROWSER)) await assertLocks();
  const node = lightId(toHex(random(16)));
  const parts: StoreParts = {
    node,
    cluster: options.cluster,
    invite: inviteOf(options),
    storage: NO_DISK,
    device: options.cache === true ? new DeviceDatabase(options.cluster) : undefined,
    transport: transportOf(node, options, secret),
    clock: pageClock,
    random,
    zone: "light",
    expects: options.quorum,
    inTurnOfTabs,
    light: true,
  };
  return { parts, found: undefined };
}
