/** Deletes this browser's data of a cluster, after its nodes have left the cluster if they can. */

import type { Store } from "../api.ts";
import { type IdentityHost, checkForgetting, clusterSlots, forgetCluster as deleteSlots } from "../browser/identity.ts";
import { pageClock } from "../browser/page-clock.ts";
import { claimSlotOf } from "../browser/spare-slots.ts";
import { deliverOutbox } from "../offline/last-delivery.ts";
import { type Reopener, takeCourier, takeReopener } from "./open-store.ts";

/** The time in which another member must answer, and in which the nodes must have handed their data over. */
const REACH_MS = 8_000;
const LEAVE_MS = 15_000;
/** Each of them is a whole node with links of its own. Further ones become dormant. */
const LEAVERS_MAX = 8;

/**
 * Deletes this browser's data of a cluster, as at a logout. Slots that a tab is using are kept and returned in `held`.
 * If there are none, the cache and the outbox go too. The data of other browsers is not touched. Rejects with an
 * `InsecureContextError` if the browser lacks what a node needs.
 *
 * If this page has had the cluster open, it first delivers the outbox, and its nodes hand their data to the other
 * members and leave. That takes 25 seconds at most. Otherwise, and if no member answers, writes that only this browser
 * has are deleted with it, and the other members declare its nodes dormant. `handedOver` is false if that may have
 * happened.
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
  const [courier, reopen] = [takeCourier(cluster), takeReopener(cluster)];
  const isDelivered = await deliverOutbox(cluster, courier);
  const before = reopen === undefined ? [] : ((await clusterSlots()).get(cluster) ?? []);
  if (reopen !== undefined) await leaveAll(cluster, reopen);
  const { deleted, held } = await deleteSlots(cluster, options);
  // A node that has left has deleted its own database.
  const all = new Set([...before, ...deleted].filter((slot) => !held.includes(slot)));
  // The outbox stays while a tab holds a slot.
  const handedOver = deleted.length === 0 && (isDelivered || held.length > 0);
  return { deleted: [...all].sort((a, b) => a - b), held, handedOver };
}

async function leaveAll(cluster: string, reopen: Reopener): Promise<void> {
  const stores: Store[] = [];
  try {
    while (stores.length < LEAVERS_MAX) {
      const identity = await claimSlotOf(cluster, "any");
      if (identity === undefined) break;
      stores.push(await reopen(identity));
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

/** Resolves with whether a member that can take data over answers in time. */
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
