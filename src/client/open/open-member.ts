/**
 * Creates a member's parts in a page: claims an identity for this tab, and creates its IndexedDB storage and its links.
 * This is a lazy chunk, which only members load.
 */

import type { OpenStoreOptions } from "../api.ts";
import { cacheLimits } from "../../host/browser/cache-limits.ts";
import { closedTabs } from "../../host/browser/closed-tabs.ts";
import { DeviceDatabase } from "../../host/browser/device-database.ts";
import { type Identity, claimFounding, claimIdentity, discardIdentity } from "../../host/browser/identity.ts";
import { IndexedDbStorage } from "../../host/browser/indexeddb-storage.ts";
import { openNeighbour } from "../../host/browser/neighbour-replica.ts";
import { pageClock } from "../../host/browser/page-clock.ts";
import { roomLockName } from "../../host/browser/signaling.ts";
import { DatedJournal } from "../../host/browser/slot-dates.ts";
import { profileZone } from "../../host/browser/slots.ts";
import { claimSlotOf } from "../../host/browser/spare-slots.ts";
import { inTurnOfTabs } from "../../host/browser/turn-of-tabs.ts";
import type { ClusterParameters } from "../../core/dynamo/protocol/config.ts";
import type { NodeId } from "../../core/dynamo/protocol/identifiers.ts";
import { cutKeeperOf } from "../../host/driver/cut-keeper.ts";
import { ABSENCE_MS_MAX, GuardedClock } from "../../host/driver/guarded-clock.ts";
import { onDemand } from "../../host/driver/on-demand.ts";
import { storedHistory } from "../../host/driver/stored-history.ts";
import type { StoreParts } from "../store/parts.ts";
import { inviteOf, transportOf } from "./page-parts.ts";
import { persistence } from "./persistence.ts";
import { type CloseBecause, type Opening, PageStore } from "./page-store.ts";
import { type Reopener, reopeners } from "./reopeners.ts";
import { random } from "../store/access/secret.ts";

export { isMember } from "../../host/browser/identity.ts";

const spareCode = onDemand("spare seats", () => import("../store/tables/spare-tabs.ts"));

type Cluster = [options: OpenStoreOptions, namespace: string, secret: Uint8Array, parameters: ClusterParameters];

/** A spare node closes permanently with its page's own node, so it never reopens on a slot that it has released. */
function spareOpener(...[options, ...rest]: Cluster): (slot: Identity) => Promise<PageStore> {
  const ofSpare = { ...options, found: false, persist: false };
  return (slot) => PageStore.open((close) => memberOpening(ofSpare, ...rest, close, undefined, slot), undefined);
}

export function reopenerOf(...cluster: Cluster): Reopener {
  const [, namespace] = cluster;
  return () => claimSlotOf(namespace, "any").then((slot) => slot && spareOpener(...cluster)(slot));
}

export async function memberOpening(
  options: OpenStoreOptions,
  namespace: string,
  secret: Uint8Array,
  parameters: ClusterParameters,
  closeBecause: CloseBecause,
  before: NodeId | undefined,
  spare?: Identity,
): Promise<Opening> {
  const mayClaim = (node: NodeId): boolean => cutKeeperOf(options)?.mayClaim(node, false) ?? true;
  // The zone is in another database, which opens meanwhile. An error is thrown below, and releases the identity.
  const zone = Promise.resolve(options.zone ?? profileZone());
  zone.catch(() => undefined);
  const identity = spare ?? (await claimIdentity({ cluster: namespace, mayClaim }));
  const openSpare = spareOpener(options, namespace, secret, parameters);
  if (spare === undefined) reopeners.set(namespace, reopenerOf(options, namespace, secret, parameters));
  // No data may cross a simulated partition, and the other tab could be on its far side.
  const mayShowNeighbour = identity.origin === "new" && cutKeeperOf(options)?.mayClaim(identity.node, true) !== false;
  const hasCache = options.cache !== false && spare === undefined;
  // The other tab's disk opens beside this one's. Later, each of its steps would queue behind the work of joining.
  const neighbour = mayShowNeighbour && hasCache ? openNeighbour(namespace, identity.slot) : undefined;
  const closeNeighbour = (): void => void neighbour?.then((replica) => replica?.close());
  let storage: DatedJournal | undefined;
  try {
    // The frozen tab that ran this node also has its place in the browser's room.
    if (identity.hasFormerHolder)
      await navigator.locks.request(roomLockName(options.cluster, identity.node), { steal: true }, () => {});
    if (spare !== undefined) void spare.stolen.then(() => closeBecause("another tab has taken over its node"));
    const database = new IndexedDbStorage({
      databaseName: identity.databaseName,
      storeId: identity.storeId,
      fence: identity.fence,
      onClosed: (why) =>
        closeBecause(`another tab ${why} its database; reload this tab`, why === "deleted" ? "lost" : why),
      onWiped: () =>
        closeBecause("the browser has deleted its database; reload this tab to start as a new node", "lost"),
    });
    storage = new DatedJournal(database, pageClock);
    await storage.open();
    const { history, deleteEnded } = await storedHistory(storage, options.history, Date.now());
    // A tab must also open on a full disk. The next start with this option tries again.
    await deleteEnded().catch(() => undefined);
    const parts: StoreParts = {
      ...options,
      node: identity.node,
      invite: inviteOf(options),
      ...cacheLimits(),
      history,
      storage,
      neighbour: neighbour && (() => neighbour),
      persistent: persistence(options.persist !== false),
      device: hasCache ? new DeviceDatabase(namespace) : undefined,
      transport: transportOf(identity.node, options, secret, identity.nodeKey),
      // A member may expire items and admit guests. A page cannot measure sleep, so it doubts only very large jumps.
      clock: new GuardedClock(pageClock, { toleranceMs: ABSENCE_MS_MAX }),
      random,
      zone: await zone,
      expects: options.quorum,
      // Without seeds, nodes cannot meet, so each node creates its own cluster and needs no claim.
      ...(options.seeds.length > 0 && { claimFounding: () => claimFounding(namespace, identity) }),
      inTurnOfTabs,
      isSpare: spare !== undefined,
      spares: spare ? undefined : async (host) => (await spareCode()).spareTabs(host, namespace, openSpare),
      closedTabs: spare ? undefined : () => closedTabs(namespace, identity.slot, mayClaim),
      discard: () => discardIdentity(identity),
      abandon: () => {
        database.abandon();
        void identity.release();
      },
      onClosed: () => {
        // A store that could not be created has not closed the storage.
        void storage?.close();
        closeNeighbour();
        return identity.release();
      },
    };
    // If another tab took this page's node while the page was away, the new node joins the existing cluster.
    const mayCreate = options.found === true && (before === undefined || before === identity.node);
    return { parts, found: mayCreate ? parameters : undefined, displaced: spare ? undefined : identity.stolen };
  } catch (error) {
    closeNeighbour();
    await storage?.close();
    await identity.release();
    throw error;
  }
}
