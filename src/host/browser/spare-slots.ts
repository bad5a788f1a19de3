/** Looks up the slots of this browser's closed tabs by node id, so that a page can run them beside its own node. */

import type { NodeId } from "../../core/dynamo/protocol/identifiers.ts";
import { type Identity, readIdentity } from "./identity.ts";
import { usable } from "./page-checks.ts";
import { claimSlot } from "./slot-takeover.ts";
import { clusterSlots, slotDatabaseName } from "./slots.ts";

/** Claims the slot of one of `nodes`, if it has data and no tab uses it. The claim is not resumed after a reload. */
export async function claimSlotOf(cluster: string, nodes: readonly NodeId[] | "any"): Promise<Identity | undefined> {
  const host = usable({});
  for (const slot of (await clusterSlots()).get(cluster) ?? []) {
    const databaseName = slotDatabaseName(cluster, slot);
    const claim = await claimSlot(host, databaseName, 0).catch(() => undefined);
    if (claim === undefined) continue;
    // Skip a corrupt database and keep searching.
    const read = await readIdentity(host, databaseName).catch(() => undefined);
    if (read?.hasData === true && (nodes === "any" || nodes.includes(read.identity.node)))
      return { ...read.identity, ...claim, slot, databaseName, origin: "taken-up" };
    await claim.release();
  }
  return undefined;
}

/** Whether another tab is waiting for this slot, as a reloaded tab does for its previous slot. */
export async function isAwaited({ databaseName }: Identity): Promise<boolean> {
  const { pending = [] } = await navigator.locks.query().catch((): LockManagerSnapshot => ({}));
  return pending.some(({ name }) => name === databaseName);
}
