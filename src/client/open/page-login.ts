/**
 * What a page remembers about its login before it knows its cluster: the cluster of the last reply, for offline starts,
 * those of earlier replies, and the person whose session a sign-out has yet to end. They are in localStorage, because
 * the databases are named after the cluster, and because a sign-out must be recorded before the page can close.
 */

import type { GuestStoreOptions, Login, LoginResult, LoginStoreOptions } from "../api.ts";
import { NotReadyError } from "../../base/errors.ts";
import { assertCluster } from "../../host/browser/page-checks.ts";
import { parseGrant } from "../store/access/credentials.ts";
import { InvalidClusterOptionsError } from "../store/open-options.ts";

export type SeededOptions = (GuestStoreOptions | LoginStoreOptions) & Pick<GuestStoreOptions, "seeds">;

export interface KnownLogin extends GuestStoreOptions {
  /** Calls `endSession`. The person is that of the grant, which may name none. */
  readonly onSignOut?: ((person?: string) => Promise<void>) | undefined;
  /** The clusters that this login has named before, most recent first. */
  readonly formerClusters?: readonly string[];
}

const FORMER_CLUSTERS_MAX = 8;

/** Returns the item, after storing `value` if there is one. Null deletes the item. */
function item(name: string, value?: string | null): string | null {
  try {
    // oxlint-disable-next-line no-restricted-globals -- No item is the id of a node.
    const storage = localStorage;
    if (value === null) storage.removeItem(name);
    else if (value !== undefined) storage.setItem(name, value);
    return storage.getItem(name);
  } catch {
    // The browser's storage is blocked or full.
    return null;
  }
}

/** Calls the login to complete the options. The first call of the returned `grant` repeats that outcome. */
export async function withKnownLogin(options: SeededOptions): Promise<KnownLogin> {
  const { grant: login, endSession, seeds } = options;
  if (typeof login === "string") return options as GuestStoreOptions;
  const prefix = `tabring/${options.cluster ?? ""}/login/${seeds.join()}/`;
  const [clusterItem, formerItem, leavingItem] = [`${prefix}cluster`, `${prefix}former`, `${prefix}leaving`];
  const formerClusters = () => item(formerItem)?.split(" ") ?? [];

  async function onSignOut(person = ""): Promise<void> {
    item(leavingItem, person);
    try {
      const result = await endSession!();
      // The status 401 means that there is no session any more.
      if (result instanceof Response && result.status >= 400 && result.status !== 401)
        throw new Error(`status ${result.status}`);
    } catch (error) {
      throw new NotReadyError(
        `The user has signed out on this device, but the session has not ended (${String(error)}). Reload when online.`,
      );
    }
    item(leavingItem, null);
  }

  const ask = async (): Promise<LoginResult> => {
    // This is read first, because another tab may end the session while the reply is on its way.
    const leaving = item(leavingItem);
    const reply = await login();
    if (leaving === null || endSession === undefined) return reply;
    const grant = parseGrant(reply);
    if (grant && (grant.person ?? "") === leaving) return onSignOut(leaving).then(login);
    if (grant || reply === null) item(leavingItem, null);
    return reply;
  };

  const first = [ask()];
  const reply = await first[0]!.catch(() => null);
  let { cluster } = options;
  if (cluster === undefined && reply !== null) {
    cluster = (reply as { cluster?: string } | undefined)?.cluster;
    if (typeof cluster !== "string")
      throw new InvalidClusterOptionsError(
        "The login's result has no `cluster`. Nothing was opened. Return the whole result of `store.grant`, or null " +
          "if nobody is signed in.",
      );
    assertCluster(cluster);
    const last = item(clusterItem);
    if (last !== null && last !== cluster)
      item(formerItem, [...new Set([last, ...formerClusters()])].slice(0, FORMER_CLUSTERS_MAX).join(" "));
    item(clusterItem, cluster);
  }
  const grant: Login = () => first.pop() ?? login();
  // No keyring has an empty name, so a first visit without a grant fails just as it does with a known cluster.
  const known = cluster ?? item(clusterItem) ?? "";
  const former = formerClusters().filter((each) => each !== known);
  return { ...options, cluster: known, formerClusters: former, grant, onSignOut: endSession && onSignOut };
}
