/**
 * Finds the namespace (`host/browser/namespaces.ts`) that a secret or a grant may open, before anything stored is read.
 * A known owner needs one read, and works offline. The rarer cases are in the lazy chunk `other-secret.ts`.
 */

import { toBase64Url } from "../../base/base64.ts";
import { toHex, utf8Encode } from "../../base/bytes.ts";
import { StorageError, TabringError } from "../../base/errors.ts";
import { databaseNames, isBlocked } from "../../host/browser/database-calls.ts";
import { type Owner, clusterOf, ownersName, updateOwners } from "../../host/browser/namespaces.ts";
import { SAME_BROWSER } from "../../host/browser/signaling.ts";
import { type DeviceDisk, LostDatabaseError } from "../../host/driver/device-disk.ts";
import { onDemand } from "../../host/driver/on-demand.ts";
import type { Store } from "../api.ts";
import type { LateTransport } from "../../host/browser/late-transport.ts";
import type { MakeOpening } from "./page-store.ts";
import { random } from "../store/access/secret.ts";

const OWNERS_MAX = 64;
const REPLACED = "the cluster has a new secret, which another tab has opened";

const fingerprintCode = onDemand("pages on plain HTTP", () => import("../../host/wire/fingerprint.ts"));
const otherSecretCode = onDemand("links with another secret", () => import("./other-secret.ts"));

export interface Claimant extends Pick<Owner, "kind" | "key"> {
  readonly cluster: string;
  readonly seeds: readonly string[];
  /** The keys that own the first namespace according to what is stored there. Asked if it has no recorded owner. */
  readonly earlierKeys: () => Promise<readonly string[]>;
  /** True for a secret that this browser has generated just now, which owns no earlier data. */
  readonly isNew?: boolean;
  /** Opens a light client that has no access to stored data. */
  readonly probe?: () => Promise<Probe>;
}

export interface Probe {
  readonly store: Store;
  readonly transport: LateTransport;
}

/** Equals `fingerprintOf`, whose code a page needs at startup only if it lacks WebCrypto. */
export async function fingerprintInPage(secret: Uint8Array): Promise<string> {
  if (!globalThis.isSecureContext) return (await fingerprintCode()).fingerprintOf(secret);
  const labelled = Uint8Array.of(...utf8Encode("tabring retired 1"), ...secret);
  return toBase64Url(new Uint8Array(await crypto.subtle.digest("SHA-256", labelled)));
}

/** Rejects with a `StorageError` if the record cannot be read, and as `other-secret.ts` describes. */
export async function claimNamespace(claimant: Claimant): Promise<string> {
  try {
    return await claim(claimant);
  } catch (error) {
    if (error instanceof TabringError) throw error;
    const advice = isBlocked(error) ? "Allow this site to store data." : "Reload the page.";
    const message = `Could not use this browser's database (${String(error)}). Nothing was changed. ${advice}`;
    throw Object.assign(new StorageError(message), { cause: error });
  }
}

async function claim(claimant: Claimant): Promise<string> {
  const { cluster, kind, key, seeds } = claimant;
  const isOwn = (owner: Owner): boolean => owner.kind === kind && owner.key === key;
  const recorded = await updateOwners(cluster).catch(unlessFull([]));
  const known = recorded.find(isOwn);
  const hasServer = seeds.some((seed) => seed !== SAME_BROWSER);
  if (known !== undefined && (known.doubt === undefined || !hasServer)) return known.namespace;

  const fresh = `${cluster}.${toHex(random(6))}`;
  const owners = recorded.filter((owner) => owner.kind === kind);
  let hasUnownedData = false;
  if (!owners.some(({ namespace }) => namespace === cluster)) {
    const earlier = (await claimant.earlierKeys()).filter((each) => !owners.some((owner) => owner.key === each));
    // A server of 0.6.0 may have replaced a guest's pin since, and has kept nothing to prove that with.
    const doubt = kind === "pin" ? "data" : undefined;
    owners.push(...earlier.map((each): Owner => ({ kind, key: each, namespace: cluster, doubt })));
    const isOfKind = (name = ""): boolean => (kind === "pin" ? /^(guest$|device\/)/ : /^(\d+|device)$/).test(name);
    const names = (await databaseNames()).map((name) => name.split(`tabring/${cluster}/`)[1]);
    hasUnownedData = earlier.length === 0 && names.some(isOfKind);
  }
  const listed = owners.find(isOwn);
  let own: Owner;
  // A secret that returns is the one that the user works with.
  if (listed !== undefined && listed.doubt !== "secret") own = { ...listed, doubt: undefined };
  else if (owners.length === 0 && !hasUnownedData) own = { kind, key, namespace: cluster };
  else {
    // A service worker may not have stored this chunk, and a recorded owner must open offline.
    const code = await otherSecretCode().catch(known && (() => undefined));
    if (code === undefined) return known!.namespace;
    const verdict = await code.judge(claimant, owners, hasUnownedData);
    own = { ...listed, kind, key, namespace: verdict.namespace ?? listed?.namespace ?? fresh, doubt: verdict.doubt };
  }

  const updated = await updateOwners(cluster, (now) => {
    const seen = (owner: Owner): boolean => recorded.some((each) => each.key === owner.key);
    const added = now.filter((owner) => owner.kind === kind && !seen(owner));
    if (added.some(isOwn)) return now;
    // Another tab has given the namespace to another secret in the meantime.
    if (listed === undefined && added.some(({ namespace }) => namespace === own.namespace))
      own = { ...own, namespace: fresh, doubt: "secret" };
    // A replaced secret loses its namespace, because it may be that of an excluded member.
    const others = now.filter((owner) => owner.kind !== kind || (!isOwn(owner) && owner.namespace !== own.namespace));
    if (others.length < OWNERS_MAX) return [...others, own];
    throw new StorageError(
      `This browser has data for ${OWNERS_MAX} different secrets of the cluster ${cluster}. Nothing was opened. ` +
        "Use the current link, or call `forgetCluster`.",
    );
  }).catch(own.namespace === fresh ? undefined : unlessFull([own]));
  const channel = new BroadcastChannel(ownersName(cluster));
  for (const { key: former } of owners) if (!updated.some((owner) => owner.key === former)) channel.postMessage(former);
  channel.close();
  return updated.find(isOwn)!.namespace;
}

/**
 * Closes a store once its secret has been replaced. A tab that was frozen or left during the change would otherwise go
 * on sharing the namespace with the new secret's tabs, and with an excluded member.
 */
export function whileOwner({ kind, key, namespace }: Owner, make: MakeOpening): MakeOpening {
  const cluster = clusterOf(namespace);
  return async (closeBecause, before) => {
    // A page in the back/forward cache misses the broadcast.
    const owners = before === undefined ? [] : await updateOwners(cluster);
    const own = owners.filter((owner) => owner.namespace === namespace && owner.kind === kind);
    if (own.length > 0 && !own.some((owner) => owner.key === key)) throw new Error(REPLACED);
    const opening = await make(closeBecause, before);
    const channel = new BroadcastChannel(ownersName(cluster));
    channel.onmessage = ({ data }) => data === key && closeBecause(REPLACED);
    const onClosed = (): Promise<void> | void => (channel.close(), opening.parts.onClosed?.());
    return { ...opening, parts: { ...opening.parts, onClosed } };
  };
}

/** For a store that keeps nothing, and needs its namespace only to delete other stores' data when it signs out. */
export async function recordedNamespace({ cluster, kind, key }: Claimant): Promise<string | undefined> {
  const owners = (await updateOwners(cluster).catch(() => [])).filter((owner) => owner.kind === kind);
  return owners.length === 0 ? cluster : owners.find((owner) => owner.key === key)?.namespace;
}

/** A full disk must not keep a page from its data. The owner is then recorded at a later visit. */
function unlessFull(owners: readonly Owner[]): (error: unknown) => readonly Owner[] {
  return (error) => {
    if ((error as Error).name !== "QuotaExceededError") throw error;
    return owners;
  };
}

/** A login comes from the application itself, so its grant needs no proof to own the first namespace. */
export async function recordLogin(cluster: string, pin: string): Promise<void> {
  const isFirst = ({ kind, namespace }: Owner): boolean => kind === "pin" && namespace === cluster;
  await updateOwners(cluster, (owners) =>
    owners.some((owner) => isFirst(owner) && owner.key === pin && owner.doubt === undefined)
      ? owners
      : [...owners.filter((owner) => !isFirst(owner)), { kind: "pin", key: pin, namespace: cluster }],
  );
}

/** Light clients and guests work online without storage. This stands in for a disk whose owner could not be read. */
export function unusableDisk(error: unknown): DeviceDisk {
  if (!(error instanceof StorageError)) throw error;
  const isLost = !isBlocked(error.cause ?? error);
  const refuse = () => Promise.reject(isLost ? new LostDatabaseError(error.message) : error);
  return {
    // The store adds its own listener later in the same task.
    open: (listener) => queueMicrotask(() => isLost && listener.lost?.(true)),
    read: refuse,
    write: refuse,
    announce() {},
    close() {},
  };
}
