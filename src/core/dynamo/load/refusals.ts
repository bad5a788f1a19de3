/**
 * Builds the replies for a peer that has exceeded its rate limit (`peer-limits.ts`), or that has not shown yet whether
 * it is a light client. Requests whose sender waits for a reply get a refusal; other messages get no reply.
 */

import { emptyPage } from "../protocol/empty-page.ts";
import type { Lane } from "../protocol/effect.ts";
import type { RequestId, RingDigest } from "../protocol/identifiers.ts";
import type { CoordinateReply, FollowRenew, Message, TransferPage, TransferRequest } from "../protocol/message.ts";

export interface Refusal {
  readonly message: Message;
  readonly lane: Lane;
}

/** Undefined if the message gets no reply. */
export function refusalOf(message: Message, ring: RingDigest): Refusal | undefined {
  switch (message.kind) {
    case "coordinate-get":
    case "coordinate-put":
      return { lane: "foreground", message: overloaded(message.request, ring) };
    case "hint-offer":
    case "replica-put": {
      const { request } = message;
      const refused = { outcome: "refused", owner: false, durability: "relaxed", counted: [] } as const;
      return { lane: "background", message: { kind: "replica-put-reply", request, ring, ...refused } };
    }
    case "view-request": {
      const busy = { request: message.request, digest: ring, outcome: "busy", news: undefined } as const;
      return { lane: "foreground", message: { kind: "view-reply", ...busy } };
    }
    case "transfer-request":
      return { lane: "background", message: refusedPage(message) };
    case "archive-request": {
      const refused = { outcome: "refused", counted: [], records: [], damaged: 0 } as const;
      const page = { request: message.request, ring, ...refused, next: undefined, coveredFrom: 0 };
      return { lane: "background", message: { kind: "archive-page", ...page } };
    }
    case "follow-request":
      return { lane: "foreground", message: emptyPage(message, "refused") };
    default:
      return undefined;
  }
}

/**
 * Whether the request cannot be served before its sender is known to be a node or a light client. A node follows the
 * receiver's replica, whereas a light client follows the whole cluster through the receiver, and takes the reply for
 * the complete result. Only members and light clients may read archive pages.
 */
export function dependsOnSender({ kind }: Message): boolean {
  return kind === "follow-request" || kind === "follow-renew" || kind === "archive-request";
}

/** Renews no lease. The follower then requests the changes of each window, without waiting for a timeout. */
export function staleLeases({ request, leases }: FollowRenew): Refusal {
  const stale = leases.map(({ window }) => window.id);
  return { lane: "foreground", message: { kind: "follow-renewed", request, changes: [], stale, serves: [], upTo: 0 } };
}

export function refusedPage({ request, partition }: TransferRequest): TransferPage {
  return { kind: "transfer-page", request, partition, outcome: "refused", records: [], next: undefined };
}

function overloaded(request: RequestId, ring: RingDigest): CoordinateReply {
  const result = { outcome: "failed", failure: { code: "overloaded" }, report: undefined } as const;
  return { kind: "coordinate-reply", request, ring, result };
}
