/**
 * Stores the entries of the browser's list of clusters. An entry is part of its secret's record in `namespaces.ts`, so
 * a link with another secret cannot overwrite it, and it disappears when its secret is replaced or its data is deleted.
 */

import { databaseNames } from "./database-calls.ts";
import { type Remembered, ownersName, updateOwners } from "./namespaces.ts";

const CHANNEL = "tabring/remembered";

export interface Entry extends Remembered {
  readonly cluster: string;
  readonly namespace: string;
}

/** A cluster has several entries only if this browser has remembered several secrets for its id. */
export async function entriesOf(cluster: string): Promise<Entry[]> {
  const owners = await updateOwners(cluster);
  return owners.flatMap(({ remembered, namespace }) => (remembered ? { ...remembered, cluster, namespace } : []));
}

export async function allEntries(): Promise<Entry[]> {
  const clusters = (await databaseNames()).flatMap((name) => {
    const cluster = name.split("/")[1] ?? "";
    return name === ownersName(cluster) ? cluster : [];
  });
  return (await Promise.all(clusters.map(entriesOf))).flat();
}

/** Atomically changes the entry of the secret with the fingerprint `key`, or of each secret, and tells all tabs. */
export async function changeEntries(
  cluster: string,
  key: string | undefined,
  change: (entry: Remembered | undefined) => Remembered | undefined,
): Promise<void> {
  // A write would create the database again after `forgetCluster`.
  if ((await updateOwners(cluster)).length === 0) return;
  await updateOwners(cluster, (owners) =>
    owners.map((owner) =>
      owner.kind === "secret" && owner.key === (key ?? owner.key)
        ? { ...owner, remembered: change(owner.remembered) }
        : owner,
    ),
  );
  announceEntries(cluster);
}

export function announceEntries(cluster: string): void {
  const channel = new BroadcastChannel(CHANNEL);
  channel.postMessage(cluster);
  channel.close();
}

/** Calls the listener after a change in any tab, including this one. Returns a function that stops the calls. */
export function onEntriesChanged(listener: (cluster: string) => void): () => void {
  const channel = new BroadcastChannel(CHANNEL);
  channel.onmessage = ({ data }) => listener(data as string);
  return () => channel.close();
}
