/**
 * Finds the slots of this browser whose tabs are closed or frozen, for `hand-in.ts`. They are read without their locks,
 * so a tab that reloads or opens meanwhile gets its node at once. That is safe because nothing is written to them, and
 * because any record that is read is a state that the node has had.
 */

import type { NodeId } from "../../core/dynamo/protocol/identifiers.ts";
import type { ClosedTab } from "../driver/hand-in.ts";
import { Journal } from "../driver/journal.ts";
import type { Clock } from "../driver/ports.ts";
import { peekIdentity, readIdentity } from "./identity.ts";
import { IndexedDbStorage } from "./indexeddb-storage.ts";
import { type Host, usable } from "./page-checks.ts";
import { claimSlot, holderOf } from "./slot-takeover.ts";
import { clusterSlots, slotDatabaseName } from "./slots.ts";

/** No checkpoint of a journal becomes due on this clock. */
const STOPPED_CLOCK: Clock = { now: () => 0, wall: () => 0, after: () => () => {} };

export async function closedTabs(
  cluster: string,
  ownSlot: number,
  mayRead: (node: NodeId) => boolean,
): Promise<ClosedTab[]> {
  const slots = ((await clusterSlots()).get(cluster) ?? []).filter((slot) => slot !== ownSlot);
  // A database that cannot be read will not open as a node either, so it must not keep reads in doubt.
  const find = (slot: number) => closedTab(usable({}), slotDatabaseName(cluster, slot)).catch(() => undefined);
  return (await Promise.all(slots.map(find))).flatMap((tab) => (tab && mayRead(tab.node) ? tab : []));
}

async function closedTab(host: Host, databaseName: string): Promise<ClosedTab | undefined> {
  const holder = await holderOf(host, databaseName);
  if (holder === "running") return undefined;
  const found = (await peekIdentity(host, databaseName)) ?? (await upgraded(host, databaseName));
  if (found?.meta === undefined) return undefined;
  // A tab that has opened since the first look may have begun the incarnation that was just read.
  if (holder === "none" && (await holderOf(host, databaseName)) !== "none") return undefined;
  const { node, meta, storeId } = found;
  const storage = () => new Journal(new IndexedDbStorage({ databaseName, storeId, isReadOnly: true }), STOPPED_CLOCK);
  return { node, meta, storage, isFrozen: holder === "frozen" };
}

/** Only the holder of a slot may upgrade the database of an earlier release. */
async function upgraded(host: Host, databaseName: string): ReturnType<typeof peekIdentity> {
  const claim = await claimSlot(host, databaseName, 0);
  if (claim === undefined) return undefined;
  await readIdentity(host, databaseName).finally(claim.release);
  return peekIdentity(host, databaseName);
}
