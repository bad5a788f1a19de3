/**
 * Detects that this page is out of date, for example because it came from the cache or has been open for days. It
 * compares its build with the server's page on each connection, and with the other tabs' builds.
 */

import type { Store } from "../../src/client/api.ts";
import { IGNORE_REFUSAL } from "../shared/roles.ts";
import { onReachChange } from "./rereader.ts";

/** A build is "<hash of its files> <time>". */
function buildOf(page: Document): string | undefined {
  return page.querySelector<HTMLMetaElement>("meta[name=tabring-build]")?.content;
}

/** A rebuild of identical files does not count as newer. */
function isNewer(build: string, than: string): boolean {
  const [[hash, atMs], [otherHash, otherMs]] = [build.split(" "), than.split(" ")];
  return hash !== otherHash && Number(atMs) > Number(otherMs);
}

/** Calls `found` with the source of a newer version, until the signal is aborted. */
export function watchBuilds(store: Store, signal: AbortSignal, found: (where: "server" | "tab") => void): void {
  const own = buildOf(document);
  if (own === undefined) return; // Vite's server for development
  const channel = store.channel<unknown>("shop-build");
  signal.addEventListener("abort", () => channel.close());
  const announce = (to?: readonly string[]): void => {
    try {
      channel.send(own, to);
    } catch {
      // The store is closed, or the channel is at its limit. The next change sends the build again.
    }
  };
  channel.on((build, from, guest) => {
    if (typeof build !== "string") return;
    // A guest's claim is ignored, or any pupil could put a notice on every screen.
    if (guest === undefined && isNewer(build, own)) found("tab");
    else if (isNewer(own, build)) announce([from]);
  }, IGNORE_REFUSAL);
  const askServer = async (): Promise<void> => {
    const response = await fetch(location.pathname, { cache: "no-store", signal });
    const served = buildOf(new DOMParser().parseFromString(await response.text(), "text/html"));
    if (served !== undefined && served.split(" ")[0] !== own.split(" ")[0]) found("server");
  };
  let before = { seed: "connecting", reachable: 0 };
  const look = (): void => {
    const { seed, reachable } = store.status;
    if (seed !== before.seed && seed !== "connecting") askServer().catch(() => undefined);
    if (reachable > before.reachable) announce();
    before = { seed, reachable };
  };
  onReachChange(store, signal, look);
  look();
}
