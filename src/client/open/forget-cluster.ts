/** Deletes this browser's data for a cluster, after its nodes have left the cluster if they can. */

import type { Store } from "../../api.ts";
import type { IdentityHost } from "../../host/browser/page-checks.ts";
import { forgetOwners, namespacesOf } from "../../host/browser/namespaces.ts";
import { pageClock } from "../../host/browser/page-clock.ts";
import { serverMemory } from "../../host/browser/server-memory.ts";
import { checkForgetting, clusterSlots, forgetCluster as deleteSlots } from "../../host/browser/slots.ts";
import { deliverOutbox } from "./last-delivery.ts";
import { takeCouriers } from "./couriers.ts";
import { forgetGuests } from "./forget-guests.ts";
import { type Reopener, takeReopener } from "./reopeners.ts";

/** The time limits for reaching another member (REACH_MS) and for transferring the nodes' data (LEAVE_MS). */
const REACH_MS = 8_000;
const LEAVE_MS = 15_000;
/** Each leaving node is a full node with its own links, so their number is limited. The rest become dormant. */
const LEAVERS_MAX = 8;

/**
 * Deletes this browser's data for a cluster, for example at logout. Storage slots (one per node) that a tab is still
 * using are kept and listed in `held`. If no slot is held, the cache and the outbox are deleted too. Data in other
 * browsers is not affected.
 *
 * Guests' keys, grants, caches and outboxes are always deleted, and their stores close in all tabs. A guest that
 * entered through a shared link is a new person afterwards.
 *
 * If this page has had the cluster open, it first delivers the outbox, and its nodes transfer their data to the other
 * members and leave. This takes at most 25 seconds. If the page has not had the cluster open, or no member is
 * reachable, writes that only this browser has are lost, and the other members declare its nodes dormant. `handedOver`
 * is false if that may have happened.
 *
 * Rejects with an `InsecureContextError` if the browser lacks the APIs that a node needs.
 *
 * ```ts
 * const { held } = await forgetCluster("my-app");
 * if (held.length > 0) console.log("Close the other tabs first.");
 * ```
 */
export async function forgetCluster(
  cluster: string,
  options: IdentityHost = {},
): Promise<{ readonly deleted: readonly number[]; readonly held: readonly number[]; readonly handedOver: boolean }> {
  checkForgetting(cluster, options);
  const results = await Promise.all((await namespacesOf(cluster)).map((each) => forgetNamespace(each, options)));
  const slots = (which: "deleted" | "held") => [...new Set(results.flatMap((it) => it[which]))].sort((a, b) => a - b);
  // A tab that still has the cluster open needs its secret.
  if (slots("held").length === 0) await forgetOwners(cluster);
  return { deleted: slots("deleted"), held: slots("held"), handedOver: results.every((it) => it.handedOver) };
}

async function forgetNamespace(cluster: string, options: IdentityHost): ReturnType<typeof forgetCluster> {
  const [couriers, reopen] = [takeCouriers(cluster), takeReopener(cluster)];
  const [isDelivered, areGuestsDelivered] = await Promise.all([
    deliverOutbox(cluster, couriers.find(({ person }) => person === undefined)?.open),
    forgetGuests(cluster, couriers),
  ]);
  const before = reopen === undefined ? [] : ((await clusterSlots()).get(cluster) ?? []);
  if (reopen !== undefined) await leaveAll(reopen);
  const { deleted, held } = await deleteSlots(cluster, options);
  serverMemory(cluster, []).write(undefined);
  // A node that left has already deleted its own database, so it is missing from `deleted`.
  const all = new Set([...before, ...deleted].filter((slot) => !held.includes(slot)));
  // The outbox is kept as long as a tab holds a slot.
  const handedOver = areGuestsDelivered && deleted.length === 0 && (isDelivered || held.length > 0);
  return { deleted: [...all].sort((a, b) => a - b), held, handedOver };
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
    // The user has asked for the data to be deleted, so a node that cannot be opened must not prevent that.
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
