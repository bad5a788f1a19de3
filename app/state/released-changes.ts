/**
 * Earlier releases of the shop kept unsent cart changes in their own outbox, in the shop's database with a copy in the
 * tab's sessionStorage. The page migrates those changes to the store and deletes them once the store has accepted them.
 */

import { hexToBytes } from "@noble/hashes/utils.js";
import type { Context } from "../../src/client/api.ts";
import type { StoredVersion } from "./cart-versions.ts";
import type { DeviceDisk } from "./device-disk.ts";

/** The whole cart after a change. */
export interface ReleasedChange extends StoredVersion {
  readonly cartId: string;
  /** Covers only versions that this one contains or discards. */
  readonly context: Context | undefined;
  /** The operations of versions that cannot be decoded, and that the shopper chose to replace. */
  readonly discards: readonly string[];
  /** Copies to count as sold. */
  readonly bought: readonly (readonly [book: string, copies: number])[];
}

const PREFIX = "change/";
const nameInTab = (disk: DeviceDisk): string => `tabring-changes-${disk.cluster}`;

/** The oldest first. */
export async function releasedChanges(disk: DeviceDisk): Promise<ReleasedChange[]> {
  const all = [...(await disk.readAll<ReleasedChange>(PREFIX)), ...changesInTab(disk)];
  return [...new Map(all.map((change) => [change.operation, change])).values()].sort((a, b) => a.atMs - b.atMs);
}

export async function dropReleasedChanges(disk: DeviceDisk, changes: readonly ReleasedChange[]): Promise<void> {
  await disk.write(Object.fromEntries(changes.map(({ operation }) => [PREFIX + operation, undefined])));
  if (changesInTab(disk).length > 0) sessionStorage.removeItem(nameInTab(disk));
}

function changesInTab(disk: DeviceDisk): ReleasedChange[] {
  const revive = (name: string, value: unknown): unknown =>
    name === "bytes" || name === "context" ? hexToBytes(value as string) : value;
  try {
    return JSON.parse(sessionStorage.getItem(nameInTab(disk)) ?? "[]", revive) as ReleasedChange[];
  } catch {
    return []; // the tab's storage is blocked
  }
}
