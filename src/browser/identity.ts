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

import { deleteDB, openDB, type DBSchema, type IDBPDatabase } from "idb";
import { toHex } from "../base/bytes.ts";
import type { NodeMeta } from "../core/protocol/effect.ts";
import { StorageError, TabringError } from "../base/errors.ts";
import type { NodeId } from "../core/protocol/identifiers.ts";
import { memberOf } from "../core/membership/membership.ts";
import { ANY, TEXT, parseArgument, parseOptions } from "../driver/arguments.ts";
import { META_KEY } from "../driver/node-disk.ts";
import { asError } from "../driver/request-errors.ts";
import { decodeMeta } from "../wire/record.ts";
import { forgetDevice } from "./device-database.ts";
import {
  MissingDatabaseError,
  SCHEMA_BEFORE,
  openNodeDatabase,
  type NodeDatabase,
  type StoredIdentity,
} from "./indexeddb-storage.ts";
import { deadline, pageClock } from "./page-clock.ts";

export const SLOTS_MAX = 256;
const RELOAD_WAIT_MS = 1_000;
const PREFIX = "tabring/";
const PROFILE_DATABASE = "tabring/profile";

/**
 * A node cannot run here: the code is not running in a browser page, or WebCrypto, Web Locks or IndexedDB is
 * unavailable. Nothing was stored.
 */
export class InsecureContextError extends TabringError {
  constructor(why: string, whatToDo = "Open the page over https:// in an up-to-date browser") {
    super("insecure-context", `${why}. Nothing was stored or sent. ${whatToDo}.`);
  }
}

/** The cluster id is not 1 to 64 characters from a-z, A-Z, 0-9, `-` and `_`. Nothing was stored. */
export class InvalidClusterError extends TabringError {
  constructor(cluster: string) {
    super(
      "invalid-cluster",
      `${JSON.stringify(cluster.slice(0, 80))} is not a valid cluster id: it must be 1 to 64 characters from a-z, ` +
        "A-Z, 0-9, - and _. Nothing was stored. Check the invite link.",
    );
  }
}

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

/** The browser APIs used to claim an identity. Each defaults to the browser's own. */
export interface IdentityHost {
  readonly locks?: LockManager | undefined;
  readonly subtle?: SubtleCrypto | undefined;
  /** Per-tab storage, which remembers the slot across reloads. */
  readonly session?: Pick<Storage, "getItem" | "setItem"> | undefined;
  readonly reloaded?: boolean;
}

const HOST_OPTIONS = { locks: ANY, subtle: ANY, session: ANY, reloaded: ANY };

type Host = { readonly locks: LockManager; readonly subtle: SubtleCrypto } & IdentityHost;

/** Locks held by this page. After a reload, a second claim must not wait for a lock that the first claim holds. */
const heldHere = new Set<string>();

export function slotDatabaseName(cluster: string, slot: number): string {
  return `${PREFIX}${cluster}/${slot}`;
}

export function assertCluster(cluster: string): void {
  if (!/^[A-Za-z0-9_-]{1,64}$/.test(cluster)) throw new InvalidClusterError(cluster);
}

/** Throws an {@link InsecureContextError} in a worker and on a server. */
export function assertPage(): void {
  const here = globalThis as { window?: unknown; document?: unknown; WorkerGlobalScope?: unknown };
  if (here.window !== undefined && here.document !== undefined) return;
  if (here.WorkerGlobalScope !== undefined)
    throw new InsecureContextError(
      "A worker cannot be a node: nodes connect over WebRTC, which workers do not have",
      "Open the store in the page, and have the worker call it through postMessage",
    );
  throw new InsecureContextError(
    "A store opens only in a browser page, but this code is running elsewhere, perhaps in server-side rendering",
    "Open the store in code that runs only in the browser, such as an effect, or use `tabring/server`",
  );
}

export function missingHere(what: string): InsecureContextError {
  return globalThis.isSecureContext === false
    ? new InsecureContextError(
        `This page cannot be a node: ${what} requires a secure context, and ${location.origin} is not secure`,
        "Open it over https:// or from http://localhost",
      )
    : new InsecureContextError(
        `This page cannot be a node: this browser has no ${what}`,
        "Open it in an up-to-date browser",
      );
}

/** Converts the browser's refusal of an uncontended lock into a Tabring error. */
function refusedLock(error: unknown): TabringError {
  if (error instanceof DOMException && error.name === "SecurityError")
    return new InsecureContextError(
      "This page cannot be a node: the browser does not let this site store data",
      "Allow cookies and site data in the browser's settings for this site and, in an iframe, for the embedding site",
    );
  return new StorageError(
    `The browser refused a lock for this node (${String(error)}). Nothing was stored or sent. Reload the page.`,
  );
}

/** Rejects if Web Locks are unavailable or the browser denies access to them. */
export async function assertLocks(options: IdentityHost = {}): Promise<void> {
  try {
    await usable(options).locks.query();
  } catch (error) {
    throw error instanceof TabringError ? error : refusedLock(error);
  }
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
 * Rejects with an {@link InsecureContextError}, an {@link InvalidClusterError} or a `StorageError`.
 */
export async function claimIdentity(
  options: { readonly cluster: string; readonly version?: number | undefined } & IdentityHost,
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

interface ProfileSchema extends DBSchema {
  profile: { key: string; value: string };
}

/** Runs `use` on the profile database, which all tabs of this browser and origin share. */
async function withProfile<Result>(use: (database: IDBPDatabase<ProfileSchema>) => Promise<Result>): Promise<Result> {
  const database = await openDB<ProfileSchema>(PROFILE_DATABASE, 1, {
    upgrade(upgraded) {
      upgraded.createObjectStore("profile");
    },
  });
  try {
    return await use(database);
  } finally {
    database.close();
  }
}

/** Returns the profile's string called `name`, generating it on first use. Concurrent tabs get the same value. */
async function profileString(name: string, generate: () => string): Promise<string> {
  return withProfile(async (database) => {
    const transaction = database.transaction("profile", "readwrite", { durability: "strict" });
    let text = await transaction.store.get(name);
    if (text === undefined) {
      text = generate();
      await transaction.store.put(text, name);
    }
    await transaction.done;
    return text;
  });
}

/** The failure domain of this browser: 32 random hexadecimal digits for each profile and origin. */
export async function profileZone(options: IdentityHost = {}): Promise<string> {
  usable(options);
  try {
    return await profileString("zone", () => toHex(crypto.getRandomValues(new Uint8Array(16))));
  } catch (error) {
    throw new StorageError(
      `Could not read this browser profile's id from IndexedDB (${String(error)}). Nothing was lost. ` +
        "Allow this site to store data, or pass the `zone` option.",
    );
  }
}

const secretName = (cluster: string): string => `secret/${cluster}`;

/**
 * Returns the secret of a cluster that was opened without one. It is stored next to the data, because any code running
 * at this origin can read both anyway.
 */
export async function localSecret(
  cluster: string,
  generate: () => string,
  options: IdentityHost = {},
): Promise<string> {
  await assertLocks(options);
  try {
    return await profileString(secretName(cluster), generate);
  } catch (error) {
    throw new StorageError(
      `Could not read the cluster's secret from IndexedDB (${String(error)}). Nothing was lost. ` +
        "Allow this site to store data, or pass the `secret` option.",
    );
  }
}

/**
 * Lists the clusters that have a database on this origin, sorted. Empty if the browser cannot list databases. Rejects
 * with an `InsecureContextError` if this page cannot be a node.
 *
 * ```ts
 * const isFirstVisit = !(await knownClusters()).includes("my-app");
 * ```
 */
export async function knownClusters(options: IdentityHost = {}): Promise<string[]> {
  parseOptions("knownClusters", options, HOST_OPTIONS);
  usable(options);
  return [...(await clusterSlots()).keys()].sort();
}

/** Validates the arguments of `forgetCluster`, and throws if they are invalid. */
export function checkForgetting(cluster: string, options: IdentityHost): void {
  parseArgument("The cluster to forget", cluster, TEXT, "Nothing was deleted.");
  // Deletion is irreversible, so an unknown option such as `dryRun` must not be silently ignored.
  parseOptions("forgetCluster", options, HOST_OPTIONS, "Nothing was deleted.", "refused");
}

/** Deletes the slots of a cluster that no tab is using. The public `forgetCluster` lets their nodes leave first. */
export async function forgetCluster(
  cluster: string,
  options: IdentityHost = {},
): Promise<{ readonly deleted: readonly number[]; readonly held: readonly number[] }> {
  checkForgetting(cluster, options);
  // A page served over plain HTTP has no slots, but a light client may have left its cache there.
  if (globalThis.isSecureContext === false) return forgetDevice(cluster).then(() => ({ deleted: [], held: [] }));
  const host = usable(options);
  const deleted: number[] = [];
  const held: number[] = [];
  for (const slot of (await clusterSlots()).get(cluster) ?? []) {
    const name = slotDatabaseName(cluster, slot);
    const release = await takeLock(host, name, 0);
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
  // A tab that still has the cluster open needs its secret.
  if (held.length === 0) await withProfile((database) => database.delete("profile", secretName(cluster)));
  if (held.length === 0) await forgetDevice(cluster);
  return { deleted, held };
}

/** Fills in the browser's own APIs as defaults. Throws an {@link InsecureContextError} if one is missing. */
export function usable(options: IdentityHost): Host {
  // The DOM types declare these APIs as always present, but insecure origins lack them.
  const page = globalThis as { crypto?: Crypto; navigator?: { locks?: LockManager }; indexedDB?: IDBFactory };
  const subtle = "subtle" in options ? options.subtle : page.crypto?.subtle;
  const locks = "locks" in options ? options.locks : page.navigator?.locks;
  if (subtle === undefined) throw missingHere("WebCrypto");
  if (locks === undefined) throw missingHere("Web Locks");
  if (page.indexedDB === undefined || page.indexedDB === null) throw missingHere("IndexedDB");
  return {
    subtle,
    locks,
    session: "session" in options ? options.session : pageSession(),
    reloaded: options.reloaded ?? pageWasReloaded(),
  };
}

function pageSession(): IdentityHost["session"] {
  try {
    return globalThis.sessionStorage;
  } catch {
    // A browser setting blocks sessionStorage. After a reload the tab then takes any free slot, usually the same one.
    return undefined;
  }
}

function pageWasReloaded(): boolean {
  const [navigation] = performance.getEntriesByType("navigation");
  return navigation !== undefined && (navigation as PerformanceNavigationTiming).type === "reload";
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

/** Lists the slots that have a database, grouped by cluster, in ascending order. */
export async function clusterSlots(): Promise<Map<string, number[]>> {
  const slots = new Map<string, number[]>();
  const factory = indexedDB as Partial<IDBFactory>;
  // Older browsers cannot list databases. Slots are then tried from 0, and opening one shows whether it has data.
  const databases = (await factory.databases?.().catch(() => undefined)) ?? [];
  for (const { name } of databases) {
    const [, cluster, slot] = /^tabring\/([A-Za-z0-9_-]{1,64})\/([0-9]{1,3})$/.exec(name ?? "") ?? [];
    if (cluster === undefined || Number(slot) >= SLOTS_MAX) continue;
    slots.set(cluster, [...(slots.get(cluster) ?? []), Number(slot)]);
  }
  for (const list of slots.values()) list.sort((a, b) => a - b);
  return slots;
}

/**
 * Acquires the exclusive lock `name`, waiting up to `waitMs`. Resolves with a function that releases the lock, or with
 * undefined if the lock is held elsewhere.
 */
export async function takeLock(host: Host, name: string, waitMs: number): Promise<(() => Promise<void>) | undefined> {
  if (heldHere.has(name)) return undefined;
  const waiting = new AbortController();
  const options: LockOptions = waitMs === 0 ? { ifAvailable: true } : { signal: waiting.signal };
  const stopTimer = waitMs === 0 ? () => {} : deadline(pageClock, waitMs, () => waiting.abort());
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
  let freed: Promise<void> | undefined;
  const release = async (): Promise<void> => {
    free();
    heldHere.delete(name);
    await request.catch(() => {});
  };
  // Only the first call has an effect, because this page may have reacquired the lock since.
  return () => (freed ??= release());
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
