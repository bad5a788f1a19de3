/** Explains a guest's access in its store's status. A refused guest is "waiting", because it rejects requests. */

import type { GuestStatus, StoreStatus } from "../../api.ts";

interface Obstacles {
  readonly isRefused: boolean;
  /** Undefined, although the guest is refused, while its login is being asked for another grant. */
  readonly verdict: Error | undefined;
  readonly hasMetOlder: boolean;
}

const RENEWING = "The members have refused this guest's grant, and a new one is being requested.";
const OLDER = "The members that replied run a build that does not admit this guest. Update them, or reload their tabs.";
const NOT_REMEMBERED = "This browser could not store the guest's identity, so a reload may lose it.";

export function withGuestStatus(base: StoreStatus, guest: GuestStatus, obstacles: Obstacles): StoreStatus {
  if (base.state === "closed" || base.state === "starting") return { ...base, guest };
  const { isRefused, verdict, hasMetOlder } = obstacles;
  const sentences = [isRefused ? (verdict?.message ?? RENEWING) : base.reason];
  if (!isRefused && base.reachable === 0 && hasMetOlder) sentences.push(OLDER);
  if (guest.loginFailure !== undefined) sentences.push(`The login failed and will be retried (${guest.loginFailure}).`);
  if (!guest.remembered) sentences.push(NOT_REMEMBERED);
  return { ...base, guest, reason: sentences.join(" "), ...(isRefused && { state: "waiting", reachable: 0 }) };
}
