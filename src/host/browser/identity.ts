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
import { fromHex, toHex } from "../../base/bytes.ts";
import type { NodeMeta } from "../../core/dynamo/protocol/effect.ts";
import { StorageError, TabringError } from "../../base/errors.ts";
import type { NodeId } from "../../core/dynamo/protocol/identifiers.ts";
import { memberOf } from "../../core/dynamo/membership/membership.ts";
import { META_KEY } from "../driver/node-disk.ts";
import { asError } from "../driver/request-errors.ts";
import { decodeMeta } from "../wire/node-meta.ts";
import { inTime, retried } from "./database-calls.ts";
import {
  MissingDatabaseError,
  NewerDatabaseError,
  foreignDatabase,
  isForeign,
  openNodeDatabase,
  type NodeDatabase,
  storageErrorOf,
} from "./indexeddb-storage.ts";
import { clusterOf } from "./namespaces.ts";
import { SCHEMA_VERSION, convertKey } from "./node-database-upgrade.ts";
import { type Host, type IdentityHost, assertCluster, usable } from "./page-checks.ts";
import { latestFirst } from "./slot-dates.ts";
import { type SlotClaim, claimSlot, takeOverSlot } from "./slot-takeover.ts";
import { PREFIX, SLOTS_MAX, clusterSlots, slotDatabaseName, takeLock } from "./slots.ts";

const RELOAD_WAIT_MS = 1_000;
const KEY_BYTES = 32;

export interface Identity extends SlotClaim {
  /** The first 128 bits of the SHA-256 hash of the key. */
  readonly node: NodeId;
  /** The raw key in hexadecimal. It is sent only to servers, as proof that this tab owns the id. */
  readonly nodeKey?: string;
  readonly slot: number;
  readonly databaseName: string;
  /** Identifies the database that this identity was read from. The storage refuses to open any other. */
  readonly storeId: string;
  readonly origin: "resumed" | "taken-up" | "new";
}

/**
 * Claims a slot of `cluster` for this tab. Prefers a free slot whose node has already met its cluster, in this order:
 *  1. resumed: the slot that this tab used before, according to sessionStorage. After a reload the old page may still
 *     hold the lock, so the claim waits up to a second. A duplicated tab inherits a copy of sessionStorage; it finds
 *     the lock held and moves on to the next slot.
 *  2. taken-up: the most recently written slot that is not used by a tab.
 *  3. taken-up: the slot of a frozen tab, unless a running tab has data; see `slot-takeover.ts`.
 *
 * Failing that, it takes the first free slot whose node has not met its cluster, or else creates a new slot. Nodes with
 * data come first because, after all tabs were closed, a node without data would wait for them forever.
 *
 * Rejects with an `InsecureContextError`, an `InvalidClusterError` or a `StorageError`. It rejects rather than start an
 * empty node if a database that may have the browser's only replica cannot be read. If a later release has
 * upgraded that database, the error is a `NewerDatabaseError`.
 */
export async function claimIdentity(
  options: {
    /** The cluster's namespace in this browser; see `namespaces.ts`. */
    readonly cluster: string;
    /** Excludes existing nodes. */
    readonly mayClaim?: (node: NodeId) => boolean;
  } & IdentityHost,
): Promise<Identity> {
  const { cluster } = options;
  assertCluster(clusterOf(cluster));
  const host = usable(options);

  const remembered = rememberedSlot(host, cluster);
  const existing = (await clusterSlots()).get(cluster) ?? [];
  const isRemembered = (slot: number): boolean => slot === remembered;
  const nameOf = (slot: number): string => slotDatabaseName(cluster, slot);
  const held: number[] = [];
  /** The first free slot whose node has no cluster data. Used if no slot with data is free. */
  let empty: Identity | undefined;
  let unreadable: StorageError | undefined;

  /** Returns the slot's node if it has data. Otherwise keeps it as `empty`, or frees the slot. */
  async function withData(slot: number, claim: SlotClaim): Promise<Identity | undefined> {
    const databaseName = nameOf(slot);
    try {
      const { identity, fresh, hasData } = await readIdentity(host, databaseName);
      const origin = fresh ? "new" : isRemembered(slot) ? "resumed" : "taken-up";
      const claimed: Identity = { ...identity, ...claim, slot, databaseName, origin };
      const isAllowed = fresh || options.mayClaim?.(identity.node) !== false;
      if (isAllowed && hasData) return claimed;
      if (isAllowed && empty === undefined) empty = claimed;
      else await claim.release();
    } catch (error) {
      await claim.release();
      if (!(error instanceof StorageError) || !existing.includes(slot)) throw error;
      if (error instanceof NewerDatabaseError) unreadable = error;
      else if (!isForeign(error)) unreadable ??= error;
    }
    return undefined;
  }

  /** A tab that resumes its slot need not read the dates of the others. */
  async function* candidates(): AsyncGenerator<number> {
    const others = existing.filter((each) => !isRemembered(each));
    yield* existing.filter(isRemembered);
    yield* await latestFirst(host, cluster, others);
  }

  async function choose(): Promise<Identity | undefined> {
    for await (const slot of candidates()) {
      const waitMs = isRemembered(slot) && host.reloaded === true ? RELOAD_WAIT_MS : 0;
      const claim = await claimSlot(host, nameOf(slot), waitMs);
      if (claim === undefined) held.push(slot);
      const found = claim && (await withData(slot, claim));
      if (found !== undefined) return found;
    }
    if (unreadable instanceof NewerDatabaseError) throw unreadable;
    const taken = await takeOverSlot(host, held.map(nameOf), isMember);
    if (typeof taken === "object") {
      const slot = held.find((each) => nameOf(each) === taken.name)!;
      const found = await withData(slot, taken.claim);
      if (found !== undefined) return found;
    }
    if (unreadable !== undefined && taken !== "awake")
      throw new StorageError(
        `This browser has data of the cluster, but cannot read it, so no store was opened. ${unreadable.message} ` +
          "If the database stays unreadable, `forgetCluster` or clearing the site's data lets this browser start anew.",
      );
    for (let slot = 0; slot < SLOTS_MAX; slot++) {
      if (empty !== undefined) break;
      const claim = existing.includes(slot) ? undefined : await claimSlot(host, nameOf(slot), 0);
      const found = claim && (await withData(slot, claim));
      if (found !== undefined) return found;
    }
    return empty;
  }

  let identity: Identity | undefined;
  try {
    identity = await choose();
  } finally {
    if (identity !== empty) await empty?.release();
  }
  if (identity === undefined)
    throw new StorageError(
      `All ${SLOTS_MAX} node slots for cluster ${cluster} are in use by other tabs. Nothing was stored. ` +
        "Close some of those tabs.",
    );
  rememberSlot(host, cluster, identity.slot);
  return identity;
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

/** Whether the node has met its cluster. */
export async function isMember(databaseName: string): Promise<boolean> {
  try {
    return (await storedView(databaseName)) !== undefined;
  } catch (error) {
    // A database that cannot be read may belong to a member.
    return !(error instanceof MissingDatabaseError || isForeign(error));
  }
}

/** Reads a node's view of its cluster. The caller need not hold the slot. */
export function storedView(databaseName: string): Promise<NodeMeta["view"]> {
  return retried(async () => {
    const { database } = await openNodeDatabase(databaseName, { mustExist: true, keepsSchema: true });
    return (await inTime(metaOf(database)).finally(() => database.close()))?.view;
  });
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

type NodeIdentity = Pick<Identity, "node" | "nodeKey" | "storeId">;

/** Upgrades the slot's database, and reads the identity or creates one. The caller must hold the slot's lock. */
export function readIdentity(
  host: Host,
  databaseName: string,
): Promise<{ identity: NodeIdentity; fresh: boolean; hasData: boolean }> {
  return retried(async () => {
    const { database, storeId } = await openNodeDatabase(databaseName);
    try {
      const stored = await inTime(readKey(host, database));
      const key = stored ?? (await inTime(makeKey(database)));
      const node = await nodeIdOf(host, key);
      const hasData = await inTime(hasDataOf(database, node));
      return { identity: { node, nodeKey: toHex(key), storeId }, fresh: stored === undefined, hasData };
    } catch (error) {
      throw storageErrorOf(error, `reading or storing the node's identity in ${databaseName}`);
    } finally {
      database.close();
    }
  });
}

/** Reads a slot without holding it. Undefined if only its holder can, because it needs an upgrade or has no id yet. */
export async function peekIdentity(
  host: Host,
  databaseName: string,
): Promise<{ node: NodeId; storeId: string; meta: NodeMeta | undefined } | undefined> {
  const { database, storeId } = await openNodeDatabase(databaseName, { mustExist: true, keepsSchema: true });
  try {
    const [key, meta] = await inTime(Promise.all([database.get("identity", "key"), metaOf(database)]));
    if (database.version < SCHEMA_VERSION || typeof key !== "string") return undefined;
    return { node: await nodeIdOf(host, Uint8Array.from(fromHex(key)!)), storeId, meta };
  } finally {
    database.close();
  }
}

async function nodeIdOf(host: Host, key: Uint8Array<ArrayBuffer>): Promise<NodeId> {
  return toHex(new Uint8Array(await host.subtle.digest("SHA-256", key), 0, 16)) as NodeId;
}

/** Undefined if the node has no id yet. */
async function readKey(host: Host, database: NodeDatabase): Promise<Uint8Array<ArrayBuffer> | undefined> {
  const key = await database.get("identity", "key");
  if (typeof key === "string") return Uint8Array.from(fromHex(key)!);
  const stored = await database.get("identity", "node");
  if (stored === undefined) return undefined;
  if (typeof stored === "string") throw foreignDatabase(database.name);
  const converted = await convertKey(host.subtle, stored, (bytes) => database.put("identity", toHex(bytes), "key"));
  // Only a node that has met its cluster needs its id back.
  if (converted === undefined && (await metaOf(database))?.view !== undefined)
    throw new DOMException("The browser cannot read the node's key.", "DataError");
  return converted;
}

/** Nothing is ever signed, so the id needs only random bytes. Some iPhones cannot store a CryptoKey. */
async function makeKey(database: NodeDatabase): Promise<Uint8Array<ArrayBuffer>> {
  const key = crypto.getRandomValues(new Uint8Array(KEY_BYTES));
  // Other nodes will know this node by its id, so the id must be as durable as the writes that it acknowledges.
  const transaction = database.transaction("identity", "readwrite", { durability: "strict" });
  await Promise.all([transaction.store.add(toHex(key), "key"), transaction.done]);
  return key;
}
