/**
 * What this browser stores for its nodes: the slots of each cluster with their locks (see `identity.ts`), and the
 * zone that all tabs share. Nothing here reads a node's database, so listing and deleting need no member's code.
 */

import { deleteDB } from "idb";
import { toHex } from "../../base/bytes.ts";
import { StorageError } from "../../base/errors.ts";
import { ANY } from "../driver/arguments.ts";
import { databaseNames } from "./database-calls.ts";
import { forgetDevice } from "./device-database.ts";
import { type Host, type IdentityHost, refusedLock, usable } from "./page-checks.ts";
import { deadline, pageClock } from "./page-clock.ts";
import { profileString } from "./profile.ts";
import { clusterOf } from "./namespaces.ts";
import { heldHere } from "./held-locks.ts";

export const SLOTS_MAX = 256;
export const PREFIX = "tabring/";

export const HOST_OPTIONS = { locks: ANY, subtle: ANY, session: ANY, reloaded: ANY };

export function slotDatabaseName(cluster: string, slot: number): string {
  return `${PREFIX}${cluster}/${slot}`;
}

/** Lists the slots that have a database, grouped by namespace (`namespaces.ts`), in ascending order. */
export async function clusterSlots(): Promise<Map<string, number[]>> {
  const slots = new Map<string, number[]>();
  // Older browsers cannot list databases. Slots are then tried from 0, and opening one shows whether it has data.
  for (const name of await databaseNames()) {
    const [, cluster, slot] = /^tabring\/([\w-]{1,64}(?:\.\w+)?)\/([0-9]{1,3})$/.exec(name) ?? [];
    if (cluster === undefined || Number(slot) >= SLOTS_MAX) continue;
    slots.set(cluster, [...(slots.get(cluster) ?? []), Number(slot)]);
  }
  for (const list of slots.values()) list.sort((a, b) => a - b);
  return slots;
}

/**
 * Acquires the exclusive lock `name`, waiting up to `waitMs` or stealing it. Resolves with a function that releases the
 * lock, or with undefined if the lock is held elsewhere.
 */
export async function takeLock(
  host: Host,
  name: string,
  waitMs: number | "steal",
  onStolen?: () => void,
): Promise<(() => Promise<void>) | undefined> {
  if (heldHere.has(name)) return undefined;
  const waiting = new AbortController();
  const options: LockOptions =
    waitMs === "steal" ? { steal: true } : waitMs === 0 ? { ifAvailable: true } : { signal: waiting.signal };
  const stopTimer = waitMs === "steal" || waitMs === 0 ? () => {} : deadline(pageClock, waitMs, () => waiting.abort());
  let free = (): void => {};
  let request: Promise<unknown> = Promise.resolve();
  const taken = await new Promise<boolean>((settle, refuse) => {
    request = host.locks.request(name, options, (lock) => {
      settle(lock !== null);
      if (lock === null) return undefined;
      heldHere.add(name);
      // The browser holds the lock while this promise is pending, that is, until release or until the page closes.
      return new Promise<void>((resolve) => {
        free = resolve;
      });
    });
    // A rejection that is not caused by our timeout means that the browser refused the lock.
    request.catch((error: unknown) => (waiting.signal.aborted ? settle(false) : refuse(refusedLock(error))));
  }).finally(stopTimer);
  if (!taken) return undefined;
  request.catch(() => onStolen?.());
  let freed: Promise<void> | undefined;
  const release = async (): Promise<void> => {
    free();
    heldHere.delete(name);
    await request.catch(() => {});
  };
  // Only the first call has an effect, because this page may have reacquired the lock since.
  return () => (freed ??= release());
}

/** The failure domain of this browser: 32 random hexadecimal digits for each profile and origin. */
export async function profileZone(options: IdentityHost = {}): Promise<string> {
  usable(options);
  try {
    return await profileString("zone", () => toHex(crypto.getRandomValues(new Uint8Array(16))));
  } catch (error) {
    throw new StorageError(
      `Could not read this browser profile's id from IndexedDB (${String(error)}). Nothing was lost. ` +
        "Reload the page, allow this site to store data, or pass the `zone` option.",
    );
  }
}

/** The ids of the clusters that have a slot on this origin, sorted. Empty if the browser cannot list databases. */
export async function storedClusters(options: IdentityHost = {}): Promise<string[]> {
  usable(options);
  return [...new Set([...(await clusterSlots()).keys()].map(clusterOf))].sort();
}

/** The slots of a namespace that have a database, and that no tab is using. */
export async function freeSlots(cluster: string, options: IdentityHost): Promise<number[]> {
  const free = [];
  for (const slot of (await clusterSlots()).get(cluster) ?? []) {
    const release = await takeLock(usable(options), slotDatabaseName(cluster, slot), 0);
    await release?.();
    if (release !== undefined) free.push(slot);
  }
  return free;
}

/**
 * Deletes the slots of a namespace that no tab is using, whatever they contain. With `only`, the others count as held.
 * The cache and the outbox go with the last slot.
 */
export async function deleteSlots(
  cluster: string,
  options: IdentityHost = {},
  only?: readonly number[],
): Promise<{ readonly deleted: readonly number[]; readonly held: readonly number[] }> {
  // A page served over plain HTTP has no slots, but a light client may have left its cache there.
  if (globalThis.isSecureContext === false) return forgetDevice(cluster).then(() => ({ deleted: [], held: [] }));
  const host = usable(options);
  const deleted: number[] = [];
  const held: number[] = [];
  for (const slot of (await clusterSlots()).get(cluster) ?? []) {
    const name = slotDatabaseName(cluster, slot);
    const release = only?.includes(slot) === false ? undefined : await takeLock(host, name, 0);
    if (release === undefined) {
      held.push(slot);
      continue;
    }
    try {
      // A page that has the database open without holding the lock is about to close it. If it does not, the deletion
      // stays pending, and this call does not wait for it.
      await new Promise<void>((resolve, reject) => {
        deleteDB(name, { blocked: () => reject(new Error("blocked")) }).then(resolve, reject);
      });
      deleted.push(slot);
    } catch {
      held.push(slot);
    } finally {
      await release();
    }
  }
  if (held.length === 0) await forgetDevice(cluster);
  return { deleted, held };
}
