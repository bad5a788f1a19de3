/** A page's spare voters: nodes that run on the storage slots of this browser's closed tabs. */

import type { Store } from "../../api.ts";
import type { Identity } from "../../../host/browser/identity.ts";
import { claimSlotOf, isAwaited } from "../../../host/browser/spare-slots.ts";
import type { Spares, StoreHost } from "../parts.ts";
import { SpareSeats } from "./spare-seats.ts";

/** `open` runs a node on a claimed slot, and frees the slot if it fails. */
export function spareTabs(host: StoreHost, namespace: string, open: (identity: Identity) => Promise<Store>): Spares {
  return new SpareSeats(host, async (nodes) => {
    const { cutKeeper } = host.parts();
    const allowed = nodes.filter((node) => cutKeeper?.mayClaim(node, true) ?? true);
    const identity = allowed.length === 0 ? undefined : await claimSlotOf(namespace, allowed);
    if (identity === undefined) return undefined;
    const store = await open(identity);
    return {
      node: identity.node,
      isWanted: async () => store.status.state === "closed" || (await isAwaited(identity)),
      close: () => store.close(),
    };
  });
}
