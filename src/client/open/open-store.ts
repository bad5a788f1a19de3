/**
 * Opens a store in a page: checks the options, loads the code of its role, and creates the parts on which
 * `page-store.ts` runs a node. If a step fails, everything opened before it is closed again.
 */

import type { GuestStoreOptions, LocalStoreOptions, LoginStoreOptions, OpenStoreOptions } from "../api.ts";
import { toHex } from "../../base/bytes.ts";
import { DeviceDatabase } from "../../host/browser/device-database.ts";
import { preconnect } from "../../host/browser/late-transport.ts";
import { lightId } from "../../host/browser/light-ids.ts";
import { assertCluster, assertLocks, assertPage } from "../../host/browser/page-checks.ts";
import { SAME_BROWSER } from "../../host/browser/signaling.ts";
import { localSecret, storedLocalSecret } from "../../host/browser/profile.ts";
import { LIGHT_CANARY, validateCanaryInterval } from "../store/canary.ts";
import {
  type ClusterParameters,
  configFault,
  defaultConfig,
  graceFault,
  profileFault,
  parametersFault,
  parametersFrom,
} from "../../core/dynamo/protocol/config.ts";
import { WrongSecretError } from "../../base/errors.ts";
import { loadLightClient, loadMember } from "../../host/driver/driver.ts";
import { onDemand } from "../../host/driver/on-demand.ts";
import { InvalidClusterOptionsError, openOptions } from "../store/open-options.ts";
import { type MakeOpening, PageStore } from "./page-store.ts";
import { WATCHED_LOGIN, loginListeners } from "../store/access/page-logins.ts";
import { addCourier, couriers } from "./couriers.ts";
import { pageStores, reopeners } from "./reopeners.ts";
import { type Entry, changeEntries, entriesOf } from "../../host/browser/remembered.ts";
import { clusterSlots } from "../../host/browser/slots.ts";
import { EXTENSION_HOST } from "../store/extension-host.ts";
import { isSignedOut } from "../values/live.ts";
import { lightParts } from "./light-parts.ts";
import { claimNamespace, fingerprintInPage, recordedNamespace, unusableDisk, whileOwner } from "./own-namespace.ts";
import { inviteOf, transportOf } from "./page-parts.ts";
import { persistence } from "./persistence.ts";
import { newCluster } from "./new-cluster.ts";
import { parseSecret, random } from "../store/access/secret.ts";
import { SharedStores } from "./shared-stores.ts";
import { untilAborted } from "../../host/driver/until-aborted.ts";
import { announce, announceOpening } from "./store-observers.ts";
import type { StoreParts } from "../store/parts.ts";
import type { TabringStore } from "../store/store.ts";

export { newCluster, parseSecret };

const guestCode = onDemand("guests", () => import("./open-guest.ts"));
const rememberCode = onDemand("remembered clusters", () => import("./remember-cluster.ts"));
export const memberCode = onDemand("members", () => import("./open-member.ts"));

const stores = new SharedStores<TabringStore>();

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
 * - a `NotReadyError` if the code for a member, a light client or a guest cannot be loaded, or if this browser has data
 *   under another secret, and no server is reachable to say whether this one has replaced it;
 * - a `WrongSecretError` if this browser has data of an earlier release that is not of the link's cluster;
 * - the abort reason if `signal` aborts.
 */
export function openStore(
  options: OpenStoreOptions | LocalStoreOptions | GuestStoreOptions | LoginStoreOptions,
): Promise<TabringStore>;
// Programs that use `Parameters<typeof openStore>` get the last signature, and rely on its `secret` and `seeds`.
export function openStore(options: OpenStoreOptions): Promise<TabringStore>;
export async function openStore(
  options: OpenStoreOptions | LocalStoreOptions | GuestStoreOptions | LoginStoreOptions,
): Promise<TabringStore> {
  return await announceOpening(openAnyRole(options));
}

async function openAnyRole(
  options: OpenStoreOptions | LocalStoreOptions | GuestStoreOptions | LoginStoreOptions,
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
  const chunks = [...(light ? [loadLightClient] : [memberCode, loadMember]), ...(own.remember ? [rememberCode] : [])];
  return whilePreparing(withDefaults, chunks, async () => {
    const full = isLocal
      ? { ...withDefaults, secret: await localSecret(cluster, () => withDefaults.secret) }
      : withDefaults;
    const isNewSecret = isLocal && full.secret === withDefaults.secret;
    const name = JSON.stringify([cluster, full.secret, light, full.seal]);
    const list = own.remember ? await rememberCode() : undefined;
    const open = async () => {
      const mustFound = list !== undefined && !light && (await list.isUnfounded(full));
      return announce(await openOwn(mustFound ? { ...full, found: true } : full, parameters, isNewSecret));
    };
    const store = await stores.open(name, open, full.shared === true, signal);
    await list?.rememberCluster(store, full);
    return store;
  });
}

async function openGuest(given: GuestStoreOptions | LoginStoreOptions): Promise<TabringStore> {
  const { signal, shared = false } = given;
  // Until the login has named the cluster, any valid id will do.
  const provisional = { ...given, cluster: given.cluster ?? "-", seeds: given.seeds ?? [], light: true };
  parseParameters(provisional);
  assertPage();
  const seeds = given.seeds ?? [`${location.origin.replace("http", "ws")}/signal`];
  const options = { ...given, seeds };
  signal?.throwIfAborted();
  return whilePreparing({ ...provisional, seeds }, [guestCode, loadLightClient], async () => {
    const identifying = guestCode().then((code) => code.identifyGuest(options, loginListeners));
    const identified = untilAborted(identifying, signal);
    if (typeof options.grant === "function" && !(WATCHED_LOGIN in options.grant))
      for (const listener of loginListeners) listener(options.cluster, identified);
    const { name, open } = await identified;
    return stores.open(name, () => open().then(announce), shared, signal);
  });
}

/**
 * Starts everything that `open` needs from the network at once, so that it takes one step: the role's chunks, the code
 * for links, and the connections to the servers. Whoever needs a chunk later reports its failure.
 */
async function whilePreparing(
  { cluster, seeds, signal, light }: Pick<OpenStoreOptions, "cluster" | "seeds" | "signal" | "light">,
  chunks: readonly (() => Promise<unknown>)[],
  open: () => Promise<TabringStore>,
): Promise<TabringStore> {
  if (signal?.aborted === true) return open();
  for (const load of chunks) load().catch(() => {});
  const closers = preconnect(cluster, seeds, light !== true);
  try {
    return await open();
  } finally {
    for (const closeUnused of closers) closeUnused();
  }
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

async function openOwn(
  options: OpenStoreOptions,
  parameters: ClusterParameters,
  isNewSecret: boolean,
): Promise<TabringStore> {
  const { cluster, light = false, cache = !light } = options;
  const secret = parseSecret(options.secret)!;
  // This reports a page that cannot be a node before its storage is touched.
  if (!light) await assertLocks();
  const key = await fingerprintInPage(secret);
  const claiming = (light && !cache && options.remember !== true ? recordedNamespace : claimNamespace)({
    cluster,
    seeds: options.seeds,
    kind: "secret",
    key,
    isNew: isNewSecret,
    async earlierKeys() {
      const local = isNewSecret ? undefined : await storedLocalSecret(cluster);
      return local === undefined ? [] : [await fingerprintInPage(parseSecret(local)!)];
    },
    async probe() {
      const opening = await lightOpening(options, secret, {});
      const store = await PageStore.open(() => Promise.resolve(opening), undefined);
      return { store, transport: opening.transport };
    },
  });
  const place = light ? await claiming.catch(unusableDisk) : await claiming;
  const disk = () => (typeof place === "string" ? new DeviceDatabase(place) : place);
  if (cache && typeof place === "string") addSecretCourier(options, place);
  let store: PageStore | undefined;
  const make: MakeOpening = async (closeBecause, before) =>
    light || typeof place !== "string"
      ? lightOpening(options, secret, {
          [cache ? "device" : "unusedDevice"]: disk(),
          persistent: persistence(cache && options.persist !== false),
          // The next person at this browser must not find the secret in the list. `signOut` waits for this.
          async onClosed() {
            if (store === undefined || !isSignedOut(store[EXTENSION_HOST].over)) return;
            if ((await entriesOf(cluster).catch(() => [])).length > 0)
              await changeEntries(cluster, key, () => undefined);
          },
        })
      : (await memberCode()).memberOpening(options, place, secret, parameters, closeBecause, before);
  const isStored = typeof place === "string" && (cache || !light);
  const owned = isStored ? whileOwner({ kind: "secret", key, namespace: place }, make) : make;
  const opened = (store = await PageStore.open(owned, options.canaryMs));
  if (typeof place === "string" && !opened[EXTENSION_HOST].over.aborted) {
    pageStores.set(opened, place);
    const remove = (): boolean => pageStores.delete(opened);
    opened[EXTENSION_HOST].over.addEventListener("abort", () => void opened.close().then(remove, remove));
  }
  return opened;
}

function addSecretCourier(options: OpenStoreOptions, namespace: string): void {
  const opening = () => lightOpening(options, parseSecret(options.secret)!, { device: new DeviceDatabase(namespace) });
  addCourier(namespace, "secret", { open: () => PageStore.open(opening, undefined) });
}

/** Lets `forgetCluster` hand over the data of a remembered cluster that this page has not opened. */
export async function prepareToLeave({ cluster, secret, seeds, namespace }: Entry): Promise<void> {
  const options = { cluster, secret, seeds };
  if (!couriers.get(namespace)?.some(({ name }) => name === "secret")) addSecretCourier(options, namespace);
  if (reopeners.has(namespace) || !(await clusterSlots()).has(namespace)) return;
  const { reopenerOf } = await memberCode();
  reopeners.set(namespace, reopenerOf(options, namespace, parseSecret(secret)!, parseParameters(options)));
}

/** A light client gets a new node id each time it opens. */
async function lightOpening(
  options: OpenStoreOptions,
  secret: Uint8Array,
  disks: Pick<StoreParts, "device" | "unusedDevice" | "persistent" | "onClosed">,
) {
  const node = lightId(toHex(random(16)));
  const shared = await lightParts(options);
  const transport = transportOf(node, options, secret);
  const parts: StoreParts = { ...shared, ...disks, node, invite: inviteOf(options), transport };
  return { parts, found: undefined, transport };
}
