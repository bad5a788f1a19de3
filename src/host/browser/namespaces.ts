/**
 * Records which secret owns which of this browser's data for a cluster id, in the database `tabring/<cluster>/owners`.
 *
 * The id is public, so each secret gets its own namespace, which takes the place of the id in the names of databases,
 * locks and channels. The first namespace is the id itself, and any other is the id, a dot and random digits. Those who
 * have the secret and guests store their data apart anyway, so each kind has its own owners.
 */

import { inTime, deleteDatabase, databaseNames, openInTime, retried } from "./database-calls.ts";
import { forgetLocalSecret } from "./profile.ts";

const STORE = "owners";

export interface Owner {
  readonly kind: "secret" | "pin";
  /** The secret's fingerprint, or the pin of its grants; see `host/wire/secret-succession.ts`. */
  readonly key: string;
  readonly namespace: string;
  /**
   * "data": the namespace is older than its record, and nothing showed whose it was. "secret": no server has confirmed
   * this secret, which may yet turn out to have replaced another.
   */
  readonly doubt?: "data" | "secret" | undefined;
  /** Present only if a page has asked for it, because it contains the secret; see `remembered.ts`. */
  readonly remembered?: Remembered | undefined;
}

/** An entry of the browser's list of clusters. `KnownCluster` documents the fields that a page sees. */
export interface Remembered {
  readonly secret: string;
  readonly seeds: readonly string[];
  readonly seal: string | undefined;
  readonly light: boolean;
  readonly name: ClusterName | undefined;
  readonly openedAt: number;
  readonly isFounder: boolean;
  /** True until the founder's node has created or met the cluster. */
  readonly isUnfounded: boolean;
}

export interface ClusterName {
  readonly text: string;
  /** When a user chose the name, in milliseconds since 1970. */
  readonly at: number;
}

/** Also the name of the BroadcastChannel on which a tab announces that a secret has been replaced. */
export const ownersName = (cluster: string): string => `tabring/${cluster}/owners`;

export const clusterOf = (namespace: string): string => namespace.split(".")[0]!;

/** Changes the record atomically, and returns the result. Without `change`, it only reads, and creates no database. */
export function updateOwners(
  cluster: string,
  change?: (owners: readonly Owner[]) => readonly Owner[],
): Promise<readonly Owner[]> {
  return retried(async () => {
    let isMissing = false;
    const database = await openInTime(ownersName(cluster), {
      upgrade(fresh, _from, _to, transaction) {
        transaction.done.catch(() => undefined);
        isMissing = change === undefined;
        if (isMissing) transaction.abort();
        else fresh.createObjectStore(STORE);
      },
    }).catch((error: unknown) => (isMissing ? undefined : Promise.reject(error as Error)));
    if (database === undefined) return [];
    try {
      const transaction = database.transaction(STORE, change ? "readwrite" : "readonly", { durability: "strict" });
      const update = async (): Promise<readonly Owner[]> => {
        const stored = ((await transaction.store.get(STORE)) ?? []) as readonly Owner[];
        const owners = change?.(stored) ?? stored;
        if (owners !== stored) await transaction.store.put!(owners, STORE);
        return owners;
      };
      return (await inTime(Promise.all([update(), transaction.done])))[0];
    } finally {
      database.close();
    }
  });
}

/** The namespaces that may have data of the cluster. The first is its id. */
export async function namespacesOf(cluster: string): Promise<string[]> {
  // Either source suffices, and older browsers cannot list databases.
  const [owners, names] = await Promise.all([updateOwners(cluster).catch(() => []), databaseNames().catch(() => [])]);
  const listed = names.filter((name) => name.startsWith(`tabring/${cluster}.`)).map((name) => name.split("/")[1]!);
  return [...new Set([cluster, ...owners.map(({ namespace }) => namespace), ...listed])];
}

/** Deletes the record, and the secret that the browser has generated. Call it once all namespaces are deleted. */
export async function forgetOwners(cluster: string): Promise<void> {
  await forgetLocalSecret(cluster);
  await deleteDatabase(ownersName(cluster));
}
