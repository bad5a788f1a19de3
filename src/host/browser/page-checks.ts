/** Checks that this page can run a node, and provides the browser APIs that a node needs. */

import { StorageError, TabringError } from "../../base/errors.ts";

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

/** The browser APIs used to claim an identity. Each defaults to the browser's own. */
export interface IdentityHost {
  readonly locks?: LockManager | undefined;
  readonly subtle?: SubtleCrypto | undefined;
  /** Per-tab storage, which remembers the slot across reloads. */
  readonly session?: Pick<Storage, "getItem" | "setItem"> | undefined;
  readonly reloaded?: boolean;
}

export type Host = { readonly locks: LockManager; readonly subtle: SubtleCrypto } & IdentityHost;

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
export function refusedLock(error: unknown): TabringError {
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
