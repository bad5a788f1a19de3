/** Explains to a guest why its link gives no access, and to a host where a change of access has not arrived yet. */

import type { GuestStatus } from "../../src/client/api.ts";
import { CART_VIEWER, PUPIL } from "./roles.ts";
import { count } from "./words.ts";

export interface AccessNotice {
  readonly reason: Exclude<GuestStatus["access"], "pending" | "admitted"> | "other-role";
  readonly title: string;
  readonly text: string;
}

const ENDED = {
  [PUPIL]: {
    revoked: [
      "You are not in this class",
      "Your teacher has removed this device, or has closed this link to newcomers. Answers that you give now stay on " +
        "this device. Please talk to your teacher.",
    ],
    expired: [
      "This class link has expired",
      "Your answers are still on this device. Scan your teacher’s current code to continue.",
    ],
  },
  [CART_VIEWER]: {
    revoked: ["This cart is no longer shared", "Its owner has stopped sharing it. Ask for a new link."],
    expired: ["This link has expired", "Ask the cart’s owner for a new link."],
  },
} as const;

const REFUSED = {
  "invalid-grant": [
    "This link does not work",
    "It was altered, or the cluster has changed its secret. Ask for a new link.",
  ],
  "unknown-role": [
    "This link is not active yet",
    "Ask the person who invited you to open their page. This page keeps trying.",
  ],
  "too-many-links": ["Too many tabs are open", "Close some other tabs with this link. This page keeps trying."],
  "other-role": [
    "This link is for another page",
    "It is a guest link, and gives no access to this page. Open it exactly as you received it.",
  ],
} as const;

/** `role` is the role that the page needs. Undefined unless this is a guest that cannot use the page. */
export function accessNotice(guest: GuestStatus | undefined, role: keyof typeof ENDED): AccessNotice | undefined {
  if (guest === undefined) return undefined;
  const reason = guest.role === role ? guest.access : "other-role";
  if (reason === "pending" || reason === "admitted") return undefined;
  const [title, text] = { ...REFUSED, ...ENDED[role] }[reason];
  return { reason, title, text };
}

export function unconfirmedWords(nodes: number): string {
  if (nodes === 0) return "";
  return (
    `${count(nodes, "node")} did not confirm the last change of access. ` +
    "A tab or server that is away applies it when it reconnects."
  );
}
