/** Lists and renames this browser's clusters, without opening them. */

import type { KnownCluster, Live } from "../api.ts";
import { StorageError, TabringError } from "../../base/errors.ts";
import { type IdentityHost, assertPage } from "../../host/browser/page-checks.ts";
import { type Entry, allEntries, changeEntries, entriesOf, onEntriesChanged } from "../../host/browser/remembered.ts";
import { HOST_OPTIONS, storedClusters } from "../../host/browser/slots.ts";
import { FLAG, InvalidArgumentError, TEXT, parseArgument, parseOptions } from "../../host/driver/arguments.ts";
import { CLUSTER_NAME } from "../store/open-options.ts";
import { LiveSource } from "../values/live.ts";

type Options = IdentityHost & { readonly remembered?: boolean; readonly live?: boolean };

/**
 * Returns the remembered clusters as a live value, which follows the changes of all tabs. Its `error` is set if the
 * browser's database cannot be read. Outside a page, as in server-side rendering, it stays "loading".
 *
 * ```ts
 * knownClusters({ remembered: true, live: true }).subscribe((boards) => console.log(boards.map(({ name }) => name)));
 * ```
 */
export function knownClusters(options: { remembered: true; live: true }): Live<readonly KnownCluster[]>;
/**
 * Lists the clusters that were opened with `remember` in this browser, the most recently opened first. Rejects with a
 * `StorageError` if the browser's database cannot be read.
 *
 * ```ts
 * const [latest] = await knownClusters({ remembered: true });
 * if (latest) await openStore(latest.invite);
 * ```
 */
export function knownClusters(options: { remembered: true; live?: false }): Promise<KnownCluster[]>;
/**
 * Lists the ids of the clusters that have a replica on this origin, sorted. Empty if the browser cannot list databases.
 * Rejects with an `InsecureContextError` if this page cannot be a node.
 *
 * ```ts
 * const isFirstVisit = !(await knownClusters()).includes("my-app");
 * ```
 */
export function knownClusters(options?: IdentityHost): Promise<string[]>;
export function knownClusters(options?: Options): Live<readonly KnownCluster[]> | Promise<KnownCluster[] | string[]> {
  if (options?.remembered === true && options.live === true) return liveList();
  return list(options);
}

async function list(options: Options | undefined): Promise<KnownCluster[] | string[]> {
  const kinds = { ...HOST_OPTIONS, remembered: FLAG, live: FLAG };
  const { remembered, live, ...host } = parseOptions<Options>("knownClusters", options, kinds, "Nothing was listed.");
  if (live === true) throw new InvalidArgumentError("The option `live` of knownClusters needs `remembered: true`.");
  return remembered === true ? rememberedClusters() : storedClusters(host);
}

async function rememberedClusters(): Promise<KnownCluster[]> {
  assertPage();
  const entries = await allEntries().catch(storageFailure);
  return entries.map(knownCluster).sort((a, b) => b.openedAt - a.openedAt);
}

function knownCluster({ cluster, name, secret, seeds, seal, light, openedAt, isFounder }: Entry): KnownCluster {
  // The invite never has `found`: its holder would create an empty cluster whenever all members are away.
  const invite = { cluster, secret, seeds, ...(seal && { seal }), ...(light && { light, cache: true }) };
  return { cluster, name: name?.text, invite: { ...invite, shared: true, remember: true }, openedAt, isFounder };
}

function liveList(): Live<readonly KnownCluster[]> {
  const source = new LiveSource<readonly KnownCluster[]>([], "loading", () => {
    if (typeof document === "undefined") return () => undefined;
    // Reads run in order, so that an older list cannot replace a newer one.
    let reading = Promise.resolve();
    const read = (): void => {
      reading = reading.then(rememberedClusters).then(
        (clusters) => source.set(clusters),
        (error: Error) => source.set(source.shared, "offline", false, error),
      );
    };
    read();
    const stopListening = onEntriesChanged(read);
    // A page in the back/forward cache misses the announcements.
    addEventListener("pageshow", read);
    return () => (stopListening(), removeEventListener("pageshow", read));
  });
  return source;
}

/**
 * Renames a remembered cluster. This browser's list changes at once. The other devices get the name while a tab of this
 * browser has the cluster open with `remember`, now or later. Of two concurrent renames, the later one wins.
 *
 * Rejects with an `InvalidArgumentError` if this browser does not remember the cluster, or with a `StorageError`.
 *
 * ```ts
 * const [latest] = await knownClusters({ remembered: true });
 * if (latest) await renameCluster(latest.cluster, "Launch party");
 * ```
 */
export async function renameCluster(cluster: string, name: string): Promise<void> {
  const nothing = "Nothing was renamed.";
  parseArgument("The cluster to rename", cluster, TEXT, nothing);
  const text = parseArgument<string>("The name of renameCluster", name, CLUSTER_NAME, nothing);
  assertPage();
  if ((await entriesOf(cluster).catch(storageFailure)).length === 0)
    throw new InvalidArgumentError(
      `This browser does not remember the cluster ${JSON.stringify(cluster)}. ${nothing} ` +
        "Open it with `remember` first.",
    );
  await changeEntries(
    cluster,
    undefined,
    // The new name must win even if the previous one came from a clock that is ahead.
    (entry) => entry && { ...entry, name: { text, at: Math.max(Date.now(), (entry.name?.at ?? 0) + 1) } },
  ).catch(storageFailure);
}

function storageFailure(cause: unknown): never {
  if (cause instanceof TabringError) throw cause;
  const message = `Could not use this browser's list of clusters (${String(cause)}). Nothing was changed.`;
  throw Object.assign(new StorageError(`${message} Reload the page.`), { cause });
}
