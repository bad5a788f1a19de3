/** Deletes this browser's data for a cluster, after its nodes have left the cluster if they can. */

import type { Store } from "../api.ts";
import { UnsentWritesError } from "../../base/errors.ts";
import type { IdentityHost } from "../../host/browser/page-checks.ts";
import { heldHere } from "../../host/browser/held-locks.ts";
import { forgetOwners, namespacesOf } from "../../host/browser/namespaces.ts";
import { pageClock } from "../../host/browser/page-clock.ts";
import { announceEntries, entriesOf } from "../../host/browser/remembered.ts";
import { serverMemory } from "../../host/browser/server-memory.ts";
import { HOST_OPTIONS, clusterSlots, deleteSlots, freeSlots, slotDatabaseName } from "../../host/browser/slots.ts";
import { FLAG, FUNCTION, TEXT, parseArgument, parseOptions } from "../../host/driver/arguments.ts";
import { couriers } from "./couriers.ts";
import { forgetGuests, guestsOf } from "./forget-guests.ts";
import { deleteInMailbox, isAskingServer, isLeftInMailbox, leaveInMailbox, until } from "./forget-in-mailbox.ts";
import { backlogOf, deliverOutbox } from "./last-delivery.ts";
import { memberCode, prepareToLeave } from "./open-store.ts";
import { pageStores, reopeners } from "./reopeners.ts";

/** The time limits for reaching another member (REACH_MS) and for transferring the nodes' data (LEAVE_MS). */
const REACH_MS = 8_000;
const LEAVE_MS = 15_000;
/** Each leaving node is a full node with its own links, so their number is limited. The rest become dormant. */
const LEAVERS_MAX = 8;
const NOTHING = "Nothing was deleted.";

/** The options of {@link forgetCluster}. An unknown option causes an error. */
export interface ForgetOptions extends IdentityHost {
  /** Also deletes what may exist only in this browser, instead of rejecting. Defaults to false. */
  readonly discardUnsent?: boolean | undefined;
  /**
   * Deletes the cluster instead of leaving it: nothing is handed over, and the server's mailbox drops its hints. Other
   * devices keep their copies, but learn from `store.safety` that the cluster is deleted. Defaults to false.
   */
  readonly everywhere?: boolean | undefined;
  /**
   * Asks the user, instead of rejecting with an `UnsentWritesError`. If it returns true, the data is deleted. Otherwise
   * the call resolves with `declined: true`.
   */
  readonly confirm?: ((loss: Loss) => boolean | Promise<boolean>) | undefined;
}

/** What may exist only in this browser, and how many other devices have at least an earlier state. */
type Loss = Pick<UnsentWritesError, "unsent" | "refused" | "replicas"> & Pick<Forgotten, "otherDevices">;

/** The result of {@link forgetCluster}. */
export interface Forgotten {
  /** The storage slots, one for each node, that are gone. */
  readonly deleted: readonly number[];
  /** The slots that other tabs still use. They are kept, as are the members' cache and outbox and the list's entry. */
  readonly held: readonly number[];
  /** False if something that may have existed only in this browser was discarded, or would have been. */
  readonly handedOver: boolean;
  /**
   * The number of other devices and keeping servers that are members, as far as this browser knows. They keep their
   * copies. Absent if no node of this browser could be asked, as with light clients and guests.
   */
  readonly otherDevices?: number;
  /** What has become of the cluster's hints in the server's mailbox. Absent if there are none, or nobody could ask. */
  readonly mailbox?: "kept" | "deleted";
  /** Set if `confirm` has kept the data. */
  readonly declined?: true;
}

/**
 * Leaves a cluster: deletes this browser's data for it and its entry in `knownClusters`, and closes this page's stores
 * of it. Other devices keep their copies, and the cluster's links stay valid.
 *
 * If the cluster is remembered or this page has had it open, the call first delivers the outboxes, and the browser's
 * nodes transfer their data to the other members and leave. This takes at most 25 seconds. If an unsent or refused
 * write remains, or a replica that no member has taken over, the call rejects with an `UnsentWritesError` and keeps
 * them. A store whose node has not left then stays open. Pass `confirm` or `discardUnsent` to delete them. If the other
 * devices are closed, it is enough that the server's mailbox has everything.
 *
 * With `everywhere`, the call rejects with a `NotReadyError`, and deletes nothing, unless it reaches the server.
 *
 * Guests' keys, grants, caches and outboxes are deleted too, and their stores close in all tabs. A guest that entered
 * through a shared link is a new person afterwards.
 *
 * Rejects with an `InsecureContextError` if the browser lacks the APIs that a node needs.
 *
 * ```ts
 * const { held } = await forgetCluster("my-app", { confirm: () => confirm("Delete the only copy?") });
 * if (held.length > 0) console.log("Close the other tabs first.");
 * ```
 */
export async function forgetCluster(cluster: string, options: ForgetOptions = {}): Promise<Forgotten> {
  parseArgument("The cluster to forget", cluster, TEXT, NOTHING);
  // Deletion is irreversible, so an unknown option such as `dryRun` must not be silently ignored.
  const kinds = { ...HOST_OPTIONS, discardUnsent: FLAG, everywhere: FLAG, confirm: FUNCTION };
  const {
    discardUnsent,
    everywhere = false,
    confirm,
    ...host
  } = parseOptions<ForgetOptions>("forgetCluster", options, kinds, NOTHING, "refused");
  const namespaces = await namespacesOf(cluster);
  // Without an entry or the members' code, nothing is handed over, and the data counts as the only copy.
  await Promise.allSettled((await entriesOf(cluster).catch(() => [])).map(prepareToLeave));
  const remains = await Promise.all(namespaces.map((each) => handOver(each, host, everywhere)));
  const total = (of: "unsent" | "refused" | "replicas") => remains.reduce((sum, each) => sum + each[of], 0);
  const loss = new UnsentWritesError(total("unsent"), total("refused"), total("replicas"));
  const handedOver = loss.unsent + loss.refused + loss.replicas === 0;
  const sorted = (slots: number[]) => [...new Set(slots)].sort((a, b) => a - b);
  const left = remains.flatMap((each) => each.left);
  const counts = remains.flatMap((each) => each.otherDevices ?? []);
  const others = counts.length > 0 && { otherDevices: Math.max(...counts) };
  if (everywhere ? confirm !== undefined : !handedOver && discardUnsent !== true) {
    if (confirm === undefined) throw loss;
    if ((await confirm(Object.assign(loss, others))) !== true)
      return { deleted: sorted(left), held: [], handedOver, ...others, declined: true };
  }
  const mailbox = await endInMailbox(namespaces, remains, everywhere);

  const results = await Promise.all(
    namespaces.map(async (namespace, i) => {
      await forgetGuests(namespace, !handedOver || discardUnsent === true || everywhere);
      await Promise.allSettled(storesOf(namespace).map((store) => store.close()));
      // A slot that has become free since the check may have data that nobody was asked about.
      const result = await deleteSlots(namespace, host, remains[i]!.free);
      couriers.delete(namespace);
      reopeners.delete(namespace);
      serverMemory(namespace, []).write(undefined);
      return result;
    }),
  );
  const held = sorted(results.flatMap((each) => each.held));
  // A tab that still has the cluster open needs its secret.
  if (held.length === 0) await forgetOwners(cluster);
  announceEntries(cluster);
  const deleted = sorted([...left, ...results.flatMap((each) => each.deleted)]);
  return { deleted, held, handedOver, ...others, ...(mailbox && { mailbox }) };
}

/** This cannot be undone, so it follows the question to the user. */
async function endInMailbox(
  namespaces: readonly string[],
  remains: readonly Pick<Awaited<ReturnType<typeof leaveAll>>, "deposited" | "hasMailbox">[],
  everywhere: boolean,
): Promise<Forgotten["mailbox"]> {
  const signal = abortedAfter(REACH_MS);
  if (everywhere) {
    // A namespace without a member has the data of a replaced secret, or of guests.
    const deleteIn = (namespace: string) =>
      withNodes(namespace, async ([store]) => store && deleteInMailbox(store, signal));
    const results = await Promise.all(namespaces.map(deleteIn));
    if (results.every((result) => result === undefined)) await deleteInMailbox(undefined, signal);
    return results.includes(true) ? "deleted" : undefined;
  }
  for (const namespace of namespaces.filter((_, i) => remains[i]!.deposited > 0))
    await withNodes(namespace, async (members) => {
      for (const store of members) await leaveInMailbox(store, signal);
    });
  return remains.some(({ hasMailbox }) => hasMailbox) ? "kept" : undefined;
}

/** Gives the other members what it can, and counts what would be lost with the namespace. It destroys nothing. */
async function handOver(namespace: string, host: IdentityHost, everywhere: boolean) {
  const before = (await clusterSlots()).get(namespace) ?? [];
  const found = await withNodes(namespace, async (members) => {
    // With the other devices closed, these members take the outbox to the mailbox. They must know its values first.
    await until(() => !members.some(isAskingServer), abortedAfter(REACH_MS));
    const due = everywhere ? [] : (couriers.get(namespace) ?? []);
    await Promise.all(due.map((courier) => deliverOutbox(namespace, courier)));
    return leaveAll(members, everywhere);
  });
  const after = (await clusterSlots()).get(namespace) ?? [];
  const own = after.filter((slot) => heldHere.has(slotDatabaseName(namespace, slot)));
  const free = [...(await freeSlots(namespace, host)), ...own];
  // The members' outbox is kept as long as another tab holds a slot.
  const owners = [...(await guestsOf(namespace)), ...(free.length < after.length ? [] : [undefined])];
  const backlogs = await Promise.all(owners.map((person) => backlogOf(namespace, person)));
  const hasData = (slot: number) =>
    memberCode().then(
      ({ isMember }) => isMember(slotDatabaseName(namespace, slot)),
      () => true,
    );
  return {
    // A node that leaves deletes its own database.
    left: before.filter((slot) => !after.includes(slot)),
    free,
    ...found,
    replicas: Math.max(0, (await Promise.all(free.map(hasData))).filter(Boolean).length - found.deposited),
    unsent: backlogs.reduce((sum, { unsent }) => sum + unsent, 0),
    refused: backlogs.reduce((sum, { refused }) => sum + refused, 0),
  };
}

function storesOf(namespace: string): Store[] {
  return [...pageStores].flatMap(([store, each]) => (each === namespace ? store : []));
}

/** Calls `use` with a running store for each of this browser's members that no other tab runs. */
async function withNodes<Result>(namespace: string, use: (members: Store[]) => Promise<Result>): Promise<Result> {
  const isOpen = ({ status }: Store): boolean => status.state !== "closed";
  // A store that is still closing has not released its slot yet.
  await Promise.allSettled(storesOf(namespace).map(async (store) => isOpen(store) || store.close()));
  const reopened: Store[] = [];
  try {
    while (reopened.length < LEAVERS_MAX) {
      // A node that cannot be opened keeps its database, and counts as a replica that was not handed over.
      const store = await reopeners
        .get(namespace)?.()
        .catch(() => undefined);
      if (store === undefined) break;
      reopened.push(store);
    }
    return await use([
      ...storesOf(namespace).filter((store) => isOpen(store) && store.status.role === "member"),
      ...reopened,
    ]);
  } finally {
    await Promise.allSettled(reopened.map((store) => store.close()));
  }
}

/**
 * Each member leaves if another can take over its data, unless this `onlyCounts`. `deposited` is the number of those
 * that stay, but whose data the closed devices will get from the mailbox.
 */
async function leaveAll(members: readonly Store[], onlyCounts: boolean) {
  const own = new Set(members.map(({ status }) => status.node));
  const signal = abortedAfter(LEAVE_MS);
  let otherDevices: number | undefined;
  let hasMailbox = false;
  await Promise.allSettled(
    members.map(async (store) => {
      const mayLeave = await reachesOthers(store, own, onlyCounts);
      hasMailbox ||= store.status.mailbox === "connected";
      const nodes = store.nodes();
      const ownZone = nodes.find(({ self }) => self)?.zone;
      const others = nodes.filter(({ node, capacity, zone }) => capacity > 0 && zone !== ownZone && !own.has(node));
      if (ownZone !== undefined)
        otherDevices = Math.max(otherDevices ?? 0, new Set(others.map(({ zone }) => zone)).size);
      if (!mayLeave || onlyCounts) return;
      await store.leave({ signal });
      await store.close();
    }),
  );
  // The mailbox alone is no place for the last copy: it expires, and this browser is about to forget the link.
  return { otherDevices, hasMailbox, deposited: otherDevices ? members.filter(isLeftInMailbox).length : 0 };
}

/** Safari before 16 has no `AbortSignal.timeout`. */
function abortedAfter(ms: number): AbortSignal {
  const controller = new AbortController();
  pageClock.after(ms, () => controller.abort());
  return controller.signal;
}

/** Resolves with whether a member that can take over the data is reached in time. */
async function reachesOthers(store: Store, own: ReadonlySet<string>, onlyCounts: boolean): Promise<boolean> {
  const takers = () => store.nodes().filter(({ node, capacity }) => capacity > 0 && !own.has(node));
  const isReached = () => takers().some(({ reachability }) => reachability === "up");
  await until(() => {
    const { state, mailbox } = store.status;
    // The mailbox may tell of devices that this one has never met.
    if (state === "starting" || (isAskingServer(store) && !isReached())) return false;
    return isReached() || isLeftInMailbox(store) || mailbox === "deleted" || onlyCounts || takers().length === 0;
  }, abortedAfter(REACH_MS));
  return isReached();
}
