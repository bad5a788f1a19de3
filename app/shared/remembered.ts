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
import { rememberTabFact, tabFact } from "./tab-facts.ts";

export { rememberTabFact, tabFact };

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
