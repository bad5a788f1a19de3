/**
 * The lazy chunk of the option `remember`: adds the cluster to the browser's list, and keeps its name equal everywhere.
 *
 * The name is a last-write-wins register with one copy in the list's entry and one in the cluster. While a store is
 * open, the newer copy replaces the older. A page can therefore show and change names without opening their clusters.
 */

import type { OpenStoreOptions, Store } from "../api.ts";
import type { ClusterName, Remembered } from "../../host/browser/namespaces.ts";
import { changeEntries, entriesOf, onEntriesChanged } from "../../host/browser/remembered.ts";
import { isPlain } from "../../host/driver/arguments.ts";
import { parseSecret } from "../store/access/secret.ts";
import { extensionHost } from "../store/extension-host.ts";
import { CLUSTER_NAME } from "../store/open-options.ts";
import { fingerprintInPage } from "./own-namespace.ts";

type Change = (entry: Remembered | undefined) => Remembered | undefined;

/** The `over` signals of the stores that follow their entry. The handles of a shared store have the same signal. */
const following = new WeakSet<AbortSignal>();

async function entryOf({ cluster, secret }: OpenStoreOptions): Promise<Remembered | undefined> {
  return (await entriesOf(cluster)).find((entry) => entry.secret === secret);
}

/** Whether this browser set out to create the cluster, and its page closed before the node had done so. */
export async function isUnfounded(options: OpenStoreOptions): Promise<boolean> {
  const entry = await entryOf(options).catch(() => undefined);
  return entry?.isUnfounded === true;
}

/** Never rejects, because a full disk must not keep a page from its data. */
export async function rememberCluster(store: Store, options: OpenStoreOptions): Promise<void> {
  const { cluster, secret, seeds, seal, name, found = false, light = false } = options;
  const { over } = extensionHost(store, "openStore");
  const warn = (error: unknown): void => {
    // oxlint-disable-next-line no-console -- The store works, so there is no call that could report this.
    if (!over.aborted) console.warn(`Tabring: could not update ${cluster} in the list of clusters. ${String(error)}`);
  };
  const key = await fingerprintInPage(parseSecret(secret)!);
  const change = (how: Change) => changeEntries(cluster, key, how).catch(warn);
  const isFounder = found && name !== undefined;
  await change((old) => ({
    isFounder,
    isUnfounded: isFounder && store.status.parameters === undefined,
    ...old,
    // With time 0, the initial name never replaces one that a user has chosen since.
    name: old?.name ?? (name === undefined ? undefined : { text: name, at: 0 }),
    secret,
    seeds,
    // A link without the key must not take the sealed values away from the list.
    seal: seal ?? old?.seal,
    light,
    openedAt: Date.now(),
  }));
  if (over.aborted || following.has(over)) return;
  following.add(over);

  const names = store.bucket<ClusterName>("$cluster");
  const shared = names.live("name");
  /** Each name is written once, so that a refused write does not repeat forever. */
  let written: ClusterName | undefined;
  async function reconcile(): Promise<void> {
    const entry = await entryOf(options);
    if (entry === undefined || over.aborted) return;
    if (entry.isUnfounded && store.status.parameters !== undefined)
      await change((now) => now && { ...now, isUnfounded: false });
    if (shared.state === "loading") return;
    const theirs = (shared.values ?? []).filter(isName).reduce<ClusterName | undefined>(newer, undefined);
    if (isNewer(theirs, entry.name)) await change((now) => now && { ...now, name: newer(now.name, theirs) });
    else if (isNewer(entry.name, newer(theirs, written))) await names.put("name", (written = entry.name!));
  }
  const review = (): void => void reconcile().catch(warn);
  shared.subscribe(review);
  const stopListening = onEntriesChanged((changed) => changed === cluster && review());
  over.addEventListener("abort", stopListening);
  await reconcile().catch(warn);
}

/** Any member can write anything to the key. */
function isName(value: unknown): value is ClusterName {
  return isPlain(value) && typeof value["at"] === "number" && CLUSTER_NAME.own(value["text"], value) !== undefined;
}

function isNewer(name: ClusterName | undefined, than: ClusterName | undefined): boolean {
  if (name === undefined || than === undefined) return name !== undefined;
  return name.at === than.at ? name.text > than.text : name.at > than.at;
}

function newer(a: ClusterName | undefined, b: ClusterName | undefined): ClusterName | undefined {
  return isNewer(b, a) ? b : a;
}
