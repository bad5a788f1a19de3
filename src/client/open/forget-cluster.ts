/** Deletes this browser's data for a cluster, after its nodes have left the cluster if they can. */

import type { Store } from "../api.ts";
import { UnsentWritesError } from "../../base/errors.ts";
import type { IdentityHost } from "../../host/browser/page-checks.ts";
import { forgetOwners, namespacesOf } from "../../host/browser/namespaces.ts";
import { pageClock } from "../../host/browser/page-clock.ts";
import { serverMemory } from "../../host/browser/server-memory.ts";
import { HOST_OPTIONS, clusterSlots, deleteSlots, freeSlots, slotDatabaseName } from "../../host/browser/slots.ts";
import { FLAG, FUNCTION, TEXT, parseArgument, parseOptions } from "../../host/driver/arguments.ts";
import { couriers } from "./couriers.ts";
import { forgetGuests, guestsOf } from "./forget-guests.ts";
import { backlogOf, deliverOutbox } from "./last-delivery.ts";
import { memberCode } from "./open-store.ts";
import { type Reopener, reopeners } from "./reopeners.ts";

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
   * Asks the user, instead of rejecting with an `UnsentWritesError`. If it returns true, the data is deleted. Otherwise
   * the call resolves with `declined: true`.
   */
  readonly confirm?:
    | ((loss: Pick<UnsentWritesError, "unsent" | "refused" | "replicas">) => boolean | Promise<boolean>)
    | undefined;
}

/** The result of {@link forgetCluster}. */
export interface Forgotten {
  /** The storage slots, one for each node, that are gone. */
  readonly deleted: readonly number[];
  /** The slots that a tab is still using. They are kept, and so are the members' cache and outbox. */
  readonly held: readonly number[];
  /** False if something that may have existed only in this browser was discarded, or would have been. */
  readonly handedOver: boolean;
  /** Set if `confirm` has kept the data. */
  readonly declined?: true;
}

/**
 * Deletes this browser's data for a cluster, for example at logout. Data in other browsers is not affected.
 *
 * If this page has had the cluster open, it first delivers the outboxes, and its nodes transfer their data to the other
 * members and leave. This takes at most 25 seconds. If an unsent or refused write remains, or a replica that no member
 * has taken over, the call rejects with an `UnsentWritesError` and keeps them. Pass `confirm` or `discardUnsent` to
 * delete them.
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
  const kinds = { ...HOST_OPTIONS, discardUnsent: FLAG, confirm: FUNCTION };
  const { discardUnsent, confirm, ...host } = parseOptions<ForgetOptions>(
    "forgetCluster",
    options,
    kinds,
    NOTHING,
    "refused",
  );
  const namespaces = await namespacesOf(cluster);
  const remains = await Promise.all(namespaces.map((each) => handOver(each, host)));
  const total = (of: "unsent" | "refused" | "replicas") => remains.reduce((sum, each) => sum + each[of], 0);
  const loss = new UnsentWritesError(total("unsent"), total("refused"), total("replicas"));
  const handedOver = loss.unsent + loss.refused + loss.replicas === 0;
  const sorted = (slots: number[]) => [...new Set(slots)].sort((a, b) => a - b);
  const left = remains.flatMap((each) => each.left);
  if (!handedOver && discardUnsent !== true) {
    if (confirm === undefined) throw loss;
    if ((await confirm(loss)) !== true) return { deleted: sorted(left), held: [], handedOver, declined: true };
  }

  const results = await Promise.all(
    namespaces.map(async (namespace, i) => {
      await forgetGuests(namespace, !handedOver || discardUnsent === true);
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
  return { deleted: sorted([...left, ...results.flatMap((each) => each.deleted)]), held, handedOver };
}

/** Gives the other members what it can, and counts what would be lost with the namespace. It destroys nothing. */
async function handOver(namespace: string, host: IdentityHost) {
  await Promise.all(couriers.get(namespace)?.map((courier) => deliverOutbox(namespace, courier)) ?? []);
  const before = (await clusterSlots()).get(namespace) ?? [];
  const reopen = reopeners.get(namespace);
  if (reopen !== undefined) await leaveAll(reopen);
  const after = (await clusterSlots()).get(namespace) ?? [];
  const free = await freeSlots(namespace, host);
  // The members' outbox is kept as long as a tab holds a slot.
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
    replicas: (await Promise.all(free.map(hasData))).filter(Boolean).length,
    unsent: backlogs.reduce((sum, { unsent }) => sum + unsent, 0),
    refused: backlogs.reduce((sum, { refused }) => sum + refused, 0),
  };
}

async function leaveAll(reopen: Reopener): Promise<void> {
  const stores: Store[] = [];
  try {
    while (stores.length < LEAVERS_MAX) {
      const store = await reopen();
      if (store === undefined) break;
      stores.push(store);
    }
    const own = new Set(stores.map(({ status }) => status.node));
    const signal = abortedAfter(LEAVE_MS);
    await Promise.allSettled(
      stores.map(async (store) => {
        if (await reachesOthers(store, own)) await store.leave({ signal });
      }),
    );
  } catch {
    // A node that cannot be opened keeps its database, and counts as a replica that was not handed over.
  } finally {
    await Promise.allSettled(stores.map((store) => store.close()));
  }
}

/** Safari before 16 has no `AbortSignal.timeout`. */
function abortedAfter(ms: number): AbortSignal {
  const controller = new AbortController();
  pageClock.after(ms, () => controller.abort());
  return controller.signal;
}

/** Resolves with whether a member that can take over the data is reached in time. */
function reachesOthers(store: Store, own: ReadonlySet<string>): Promise<boolean> {
  const takers = () => store.nodes().filter(({ node, capacity }) => capacity > 0 && !own.has(node));
  return new Promise((resolve) => {
    const look = (): void => {
      if (store.status.state === "starting") return;
      if (takers().length === 0) resolve(false);
      else if (takers().some(({ reachability }) => reachability === "up")) resolve(true);
    };
    const signal = abortedAfter(REACH_MS);
    signal.addEventListener("abort", () => resolve(false));
    store.on("status", look, { signal });
    look();
  });
}
