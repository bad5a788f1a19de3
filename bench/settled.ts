/** Runs in a tab: inspects the ring as one store sees it. */

import type { Store } from "tabring";

export const directLinksOf = (store: Store): number => store.nodes().filter(({ link }) => link === "webrtc").length;

/** Whether the store has direct links to this many members, and each partition is on its owners and nowhere else. */
export function isSettled(store: Store, members: number): boolean {
  if (store.status.state !== "online") return false;
  const { parameters, partitionsOwned, partitionsHeld } = store.status;
  const keepers = store.nodes().filter((node) => node.capacity > 0);
  const copies = keepers.reduce((sum, node) => sum + node.partitionsHeld, 0);
  return (
    keepers.length === members &&
    partitionsOwned === partitionsHeld &&
    copies === parameters!.partitions * Math.min(parameters!.n, members) &&
    keepers.every((node) => node.partitionsHeld > 0 && (node.self || node.link === "webrtc"))
  );
}
