/** Tells from a store's status whether it exchanges messages with the other pages of its cluster. */

import type { StoreStatus } from "../api.ts";

/** The tabs of an offline browser reach each other, and soon count as the whole ring, but they are not linked. */
export function isLinked({ role, members, reachable, otherDevices }: StoreStatus): boolean {
  return otherDevices !== "unreachable" && (role === "light" ? reachable > 0 : members === 1 || reachable > 1);
}
