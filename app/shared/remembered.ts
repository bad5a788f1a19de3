/**
 * State that the browser remembers. Across visits: the invites it has opened, so that a cluster can be reopened without
 * its link. For the lifetime of a tab: the shopper's identity.
 *
 * Invites are stored in IndexedDB, like the clusters' data, so that the browser evicts both or neither. If storage is
 * blocked or full, nothing is saved and no error is thrown.
 */

import { taughtClasses } from "../class/taught.ts";
import { fragmentOf, parseInvite, type Invite } from "./invite.ts";
import { KeptMap } from "./kept-map.ts";
import { DeviceDisk } from "../state/device-disk.ts";

/** By cluster. The value is the fragment of the link, which is checked again when it is read. */
const invites = new KeptMap<{ readonly fragment: string; readonly atMs: number }>("tabring-shop", "invites");

/** Newest first. The cluster of a class that is taught from this browser opens without showing its secret. */
export async function rememberedInvites(): Promise<readonly Invite[]> {
  const known = (await invites.all()).map(([, value]) => value);
  const taught = (await taughtClasses()).map(({ invite }) => invite.secret);
  return known
    .sort((a, b) => b.atMs - a.atMs)
    .flatMap(({ fragment }) => parseInvite(fragment) ?? [])
    .map((invite) => (taught.includes(invite.secret) ? { ...invite, projected: true } : invite));
}

/** Keeps only the parts of the link that belong to the cluster, not to one tab. */
export function rememberInvite({ cluster, secret, sameBrowser }: Invite): Promise<void> {
  const fragment = fragmentOf({ cluster, secret, ...(sameBrowser && { sameBrowser }) });
  return invites.keep(cluster, { fragment, atMs: Date.now() });
}

export async function forgetInvite(cluster: string): Promise<void> {
  rememberTabFact(cluster, "teacher", undefined);
  await new DeviceDisk(cluster).forget();
  return invites.forget(cluster);
}

/**
 * What a tab remembers per cluster: the `shopper`, their own `cart`, and any open `shared-cart`. `founding` means that
 * this tab is bootstrapping the cluster and must resume after a reload. `rare-book` means that the glass case is open,
 * and holds the tab's last purchase. `teacher` is the teacher's link, which the address bar does not show.
 */
type TabFact = "shopper" | "cart" | "shared-cart" | "founding" | "rare-book" | "teacher";

function factName(cluster: string, fact: TabFact): string {
  return `tabring-${fact}-${cluster}`;
}

export function tabFact(cluster: string, fact: TabFact): string | undefined {
  try {
    return sessionStorage.getItem(factName(cluster, fact)) ?? undefined;
  } catch {
    return undefined; // storage is blocked
  }
}

export function rememberTabFact(cluster: string, fact: TabFact, text: string | undefined): void {
  try {
    if (text === undefined) sessionStorage.removeItem(factName(cluster, fact));
    else sessionStorage.setItem(factName(cluster, fact), text);
  } catch {
    // Storage is blocked or full: after a reload the page asks again.
  }
}
