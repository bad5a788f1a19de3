/**
 * Determines which node this tab is. Each cluster has up to 256 numbered slots per origin, each with a database
 * `tabring/<cluster>/<slot>`. A tab acts as a slot's node while it holds the exclusive Web Lock of the same name, so
 * two tabs are never the same node.
 *
 * The node id is the hash of a random key that is stored in the same database as the data. If the browser evicts the
 * data, the identity is lost with it. This is deliberate: a node that kept its id but lost its data would reuse dots,
 * and other nodes would mistake its new writes for old ones (riak_kv issue 679). For the same reason the id is not kept
 * in localStorage, which can outlive the database.
 */

import { deleteDB } from "idb";
import { toHex } from "../../base/bytes.ts";
import type { NodeMeta } from "../../core/dynamo/protocol/effect.ts";
import { StorageError, TabringError } from "../../base/errors.ts";
import type { NodeId } from "../../core/dynamo/protocol/identifiers.ts";
import { memberOf } from "../../core/dynamo/membership/membership.ts";
import { META_KEY } from "../driver/node-disk.ts";
import { asError } from "../driver/request-errors.ts";
import { decodeMeta } from "../wire/record.ts";
import {
  MissingDatabaseError,
  SCHEMA_BEFORE,
  openNodeDatabase,
  type NodeDatabase,
  type StoredIdentity,
} from "./indexeddb-storage.ts";
import { type Host, type IdentityHost, assertCluster, usable } from "./page-checks.ts";
import { PREFIX, SLOTS_MAX, clusterSlots, slotDatabaseName, takeLock } from "./slots.ts";

const RELOAD_WAIT_MS = 1_000;

export interface Identity {
  /** The first 128 bits of the SHA-256 hash of the raw `keys.publicKey`. */
  readonly node: NodeId;
  readonly keys: StoredIdentity;
  /** The raw key in hexadecimal. It is sent only to servers, as proof that this tab owns the id. */
  readonly nodeKey?: string;
  readonly slot: number;
  readonly databaseName: string;
  /** Identifies the database that this identity was read from. The storage refuses to open any other. */
  readonly storeId: string;
  readonly origin: "resumed" | "taken-up" | "new";
  /** Frees the slot for the next tab, and resolves once the lock is released. Close the storage first. Idempotent. */
  release(): Promise<void>;
}

/**
 * Claims a slot of `cluster` for this tab. Prefers a free slot whose node has already met its cluster, in this order:
 *  1. resumed: the slot that this tab used before, according to sessionStorage. After a reload the old page may still
 *     hold the lock, so the claim waits up to a second. A duplicated tab inherits a copy of sessionStorage; it finds
 *     the lock held and moves on to the next slot.
 *  2. taken-up: the lowest slot that has a database and is not used by a tab.
 *
 * Failing that, it takes the first free slot whose node has not met its cluster, or else creates a new slot. Nodes with
 * data come first because, after all tabs were closed, a node without data would wait for them forever. This is the
 * only place where a database is upgraded to the schema `version`, and it happens under the slot's lock.
 *
 * Rejects with an `InsecureContextError`, an `InvalidClusterError` or a `StorageError`.
 */
export async function claimIdentity(
  options: {
    readonly cluster: string;
    readonly version?: number | undefined;
    /** Excludes existing nodes. */
    readonly mayClaim?: (node: NodeId) => boolean;
  } & IdentityHost,
): Promise<Identity> {
  const { cluster } = options;
  assertCluster(cluster);
  const host = usable(options);

  const remembered = rememberedSlot(host, cluster);
  const existing = (await clusterSlots()).get(cluster) ?? [];
  const isRemembered = (slot: number): boolean => slot === remembered;
  const absent = Array.from({ length: SLOTS_MAX }, (_, slot) => slot).filter((slot) => !existing.includes(slot));
  const candidates = [...existing.filter(isRemembered), ...existing.filter((slot) => !isRemembered(slot)), ...absent];

  /** The first free slot whose node has no cluster data. Used if no slot with data is free. */
  let empty: Identity | undefined;
  let unreadable: StorageError | undefined;
  try {
    for (const slot of candidates) {
      const isNew = !existing.includes(slot);
      if (isNew && empty !== undefined) break;
      const databaseName = slotDatabaseName(cluster, slot);
      const waitMs = isRemembered(slot) && host.reloaded === true ? RELOAD_WAIT_MS : 0;
      const release = await takeLock(host, databaseName, waitMs);
      if (release === undefined) continue;
      try {
        const { identity, fresh, hasData } = await readIdentity(host, databaseName, options.version);
        if (!fresh && options.mayClaim?.(identity.node) === false) {
          await release();
          continue;
        }
        const origin = fresh ? "new" : isRemembered(slot) ? "resumed" : "taken-up";
        const claimed: Identity = { ...identity, slot, databaseName, origin, release };
        if (hasData || isNew) {
          await empty?.release();
          rememberSlot(host, cluster, slot);
          return claimed;
        }
        if (empty === undefined) empty = claimed;
        else await release();
      } catch (error) {
        await release();
        // One corrupt database must not stop the tab from starting. If a new database cannot be created either, the
        // disk itself is at fault.
        if (unreadable !== undefined && isNew) throw unreadable;
        if (!(error instanceof StorageError)) throw error;
        unreadable = error;
      }
    }
  } catch (error) {
    await empty?.release();
    throw error;
  }
  if (empty !== undefined) {
    rememberSlot(host, cluster, empty.slot);
    return empty;
  }
  throw (
    unreadable ??
    new StorageError(
      `All ${SLOTS_MAX} node slots for cluster ${cluster} are in use by other tabs. Nothing was stored. ` +
        "Close some of those tabs.",
    )
  );
}

/**
 * Claims the right to bootstrap (found) the cluster, and resolves with a function that releases the claim. Resolves
 * with undefined if another tab of this browser holds the claim, or if another node of this browser is already a member
 * or has an unreadable database.
 */
export async function claimFounding(
  cluster: string,
  { databaseName }: Pick<Identity, "databaseName">,
  options: IdentityHost = {},
): Promise<(() => Promise<void>) | undefined> {
  const release = await takeLock(usable(options), `${PREFIX}${cluster}/founding`, 0);
  if (release === undefined) return undefined;
  for (const slot of (await clusterSlots()).get(cluster) ?? []) {
    const other = slotDatabaseName(cluster, slot);
    if (other === databaseName || !(await isMember(other))) continue;
    await release();
    return undefined;
  }
  return release;
}

async function isMember(databaseName: string): Promise<boolean> {
  try {
    // Do not upgrade the schema: that would close an older tab that may be using this database.
    const { database } = await openNodeDatabase(databaseName, { mustExist: true, version: SCHEMA_BEFORE });
    try {
      return (await metaOf(database))?.view !== undefined;
    } finally {
      database.close();
    }
  } catch (error) {
    // A database that cannot be read may belong to a member.
    return !(error instanceof MissingDatabaseError);
  }
}

async function metaOf(database: NodeDatabase): Promise<NodeMeta | undefined> {
  const bytes = await database.get("meta", META_KEY);
  return bytes === undefined ? undefined : decodeMeta(bytes);
}

/**
 * Whether this node may hold cluster data, that is, it has met the cluster and has not left. Also true if its database
 * is unreadable.
 */
async function hasDataOf(database: NodeDatabase, node: NodeId): Promise<boolean> {
  try {
    const view = (await metaOf(database))?.view;
    return view !== undefined && memberOf(view, node)?.departure?.standing !== "left";
  } catch (error) {
    if (error instanceof TabringError) return true;
    throw error;
  }
}

/**
 * Deletes a departed node's database, including its identity. Close the storage first, and hold the slot until the
 * deletion is complete. Rejects with a `StorageError`.
 */
export async function discardIdentity({ databaseName }: Pick<Identity, "databaseName">): Promise<void> {
  try {
    await deleteDB(databaseName);
  } catch (error) {
    throw new StorageError(
      `Could not delete the database ${databaseName} of a departed node ` +
        `(${asError(error).message}). No data was lost: other nodes have all of it. ` +
        "Delete the database in the browser's settings.",
    );
  }
}

function rememberedSlot(host: Host, cluster: string): number | undefined {
  const text = host.session?.getItem(`${PREFIX}${cluster}/slot`);
  const slot = text !== undefined && text !== null && /^[0-9]{1,3}$/.test(text) ? Number(text) : SLOTS_MAX;
  return slot < SLOTS_MAX ? slot : undefined;
}

function rememberSlot(host: Host, cluster: string, slot: number): void {
  try {
    host.session?.setItem(`${PREFIX}${cluster}/slot`, String(slot));
  } catch {
    // sessionStorage is full or blocked; see `pageSession`.
  }
}

/** Opens the slot's database under its lock and reads the identity, or creates one. */
export async function readIdentity(
  host: Host,
  databaseName: string,
  version: number | undefined,
): Promise<{ identity: Pick<Identity, "node" | "keys" | "nodeKey" | "storeId">; fresh: boolean; hasData: boolean }> {
  const { database, storeId } = await openNodeDatabase(databaseName, { version });
  try {
    const stored = await database.get("identity", "node");
    const fresh = stored === undefined;
    const keys = fresh ? await makeKeys(host, database) : stored;
    if (typeof keys === "string")
      throw new StorageError(`The database ${databaseName} was not created by Tabring. It was left unchanged.`);
    const raw = new Uint8Array(await host.subtle.exportKey("raw", keys.publicKey));
    const hash = await host.subtle.digest("SHA-256", raw);
    const node = toHex(new Uint8Array(hash, 0, 16)) as NodeId;
    return { identity: { node, keys, nodeKey: toHex(raw), storeId }, fresh, hasData: await hasDataOf(database, node) };
  } catch (error) {
    if (error instanceof TabringError) throw error;
    throw new StorageError(
      `Could not read or store the node's identity in the database ${databaseName} (${String(error)}). ` +
        "Nothing was lost. Free disk space or reload the page.",
    );
  } finally {
    database.close();
  }
}

/**
 * Nothing is ever signed, so the id needs only random bytes. They are stored as a key that is exportable in raw format,
 * because older builds derive the id by exporting `publicKey`. HMAC is used because, unlike Ed25519, every WebCrypto
 * implementation supports it.
 */
async function makeKeys(host: Host, database: NodeDatabase): Promise<Identity["keys"]> {
  const keys = { publicKey: await host.subtle.generateKey({ name: "HMAC", hash: "SHA-256" }, true, ["verify"]) };
  // Other nodes will know this node by its id, so the id must be as durable as the writes that it acknowledges.
  const transaction = database.transaction("identity", "readwrite", { durability: "strict" });
  await Promise.all([transaction.store.add(keys, "node"), transaction.done]);
  return keys;
}
