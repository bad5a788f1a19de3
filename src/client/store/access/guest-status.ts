/**
 * Rewrites a light client's status for a guest. The text is about the guest, and never about the members, which a guest
 * can do nothing about. A refused guest is "waiting", because it rejects requests.
 */

import type { GuestStatus, StoreStatus } from "../../api.ts";
import type { StoreTransport } from "../parts.ts";

interface Obstacles {
  readonly whyClosed: string | undefined;
  readonly isRefused: boolean;
  /** Undefined, although the guest is refused, while its login is being asked for another grant. */
  readonly verdict: Error | undefined;
  readonly otherProtocol: string | undefined;
  readonly transport:
    | Pick<StoreTransport, "loadError" | "serverRefusal" | "permissionAdvice" | "rtcRefusal">
    | undefined;
}

const CONNECTIONS = { connecting: "Connecting.", online: "Online.", offline: "Offline." };
const RENEWING = "Access is being renewed.";
const NOT_REMEMBERED = "This browser could not store the guest's identity, so a reload may lose it.";

export function withGuestStatus(
  base: StoreStatus,
  guest: GuestStatus & Required<Omit<GuestStatus, "storage">>,
  obstacles: Obstacles,
): StoreStatus {
  const { whyClosed, isRefused, verdict, otherProtocol, transport } = obstacles;
  const { connection, waiting, refused, loginFailure, remembered } = guest;
  if (whyClosed !== undefined) return { ...base, guest, reason: `Closed: ${whyClosed}.` };
  const causes = [
    !isRefused && otherProtocol,
    transport?.loadError?.message,
    transport?.serverRefusal?.message,
    transport?.permissionAdvice,
    transport?.rtcRefusal,
  ];
  const sentences = [
    verdict?.message ?? (isRefused ? RENEWING : CONNECTIONS[connection]),
    waiting > 0 && (waiting === 1 ? "1 change is waiting to be sent." : `${waiting} changes are waiting to be sent.`),
    refused > 0 && (refused === 1 ? "1 change was refused." : `${refused} changes were refused.`),
    ...(connection === "online" ? [] : causes),
    // Without a network, a failing login is no news.
    loginFailure !== undefined &&
      (connection === "online" || isRefused) &&
      `The login failed and will be retried (${loginFailure}).`,
    base.diskRefusal ?? (!remembered && NOT_REMEMBERED),
  ];
  const isWaiting = isRefused && base.state !== "starting";
  return {
    ...base,
    guest,
    reason: sentences.filter(Boolean).join(" "),
    ...(isWaiting && { state: "waiting", reachable: 0 }),
  };
}
