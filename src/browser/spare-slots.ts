/** Finds the slots of this browser's closed tabs by their nodes, for a page that opens them beside its own. */

import type { NodeId } from "../core/protocol/identifiers.ts";
import { type Identity, clusterSlots, readIdentity, slotDatabaseName, takeLock, usable } from "./identity.ts";
import { SCHEMA_BEFORE } from "./indexeddb-storage.ts";

/** Claims the slot of one of these nodes, if it has data and no tab. A reload of this page does not return to it. */
export async function claimSlotOf(cluster: string, nodes: readonly NodeId[] | "any"): Promise<Identity | undefined> {
  const host = usable({});
  for (const slot of (await clusterSlots()).get(cluster) ?? []) {
    const databaseName = slotDatabaseName(cluster, slot);
    const release = await takeLock(host, databaseName, 0);
    if (release === undefined) continue;
    // Looking upgrades no database, and a damaged one must not hide the others.
    const read = await readIdentity(host, databaseName, SCHEMA_BEFORE).catch(() => undefined);
    if (read?.hasData === true && (nodes === "any" || nodes.includes(read.identity.node)))
      return { ...read.identity, slot, databaseName, origin: "taken-up", release };
    await release();
  }
  return undefined;
}

/** Whether a tab waits for this slot, as a reloaded one does for its own. */
export async function isAwaited({ databaseName }: Identity): Promise<boolean> {
  const { pending = [] } = await navigator.locks.query().catch((): LockManagerSnapshot => ({}));
  return pending.some(({ name }) => name === databaseName);
}
