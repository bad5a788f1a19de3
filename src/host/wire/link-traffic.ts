/**
 * Decodes everything that an established link carries, and decides what of it a guest may send. Both the tab's and the
 * server's transport read their links through this file, so a new kind of traffic does not compile without a decision.
 */

import { unreachable } from "../../base/assert.ts";
import { isGuestId } from "../../core/dynamo/protocol/person.ts";
import type { NodeId } from "../../core/dynamo/protocol/identifiers.ts";
import { type LinkPayload, decodeLinkPayload } from "./link-payload.ts";
import { type ServerNews, decodeServerNews } from "./signaling-news.ts";

export type LinkTraffic = LinkPayload | { readonly kind: "news"; readonly news: ServerNews };

/** Returns undefined for traffic that `peer` may not send. @throws MalformedMessageError, OversizedError */
export function readLinkTraffic(peer: NodeId, message: Uint8Array): LinkTraffic | undefined {
  const news = decodeServerNews(message);
  const traffic: LinkTraffic = news === undefined ? decodeLinkPayload(message) : { kind: "news", news };
  return isGuestId(peer) ? allowedFromGuest(peer, traffic) : traffic;
}

function allowedFromGuest(guest: NodeId, traffic: LinkTraffic): LinkTraffic | undefined {
  switch (traffic.kind) {
    case "node":
      // The node's gate decides on each of these messages.
      return traffic;
    case "news":
      // It would make the receiver connect to servers of the guest's choice.
      return undefined;
    case "route": {
      const { route } = traffic;
      if (route.from !== guest || isGuestId(route.to)) return undefined;
      // With a single hop, a member forwards the signal only to its target, so a guest cannot flood the ring.
      return { kind: "route", route: { ...route, hops: 1 } };
    }
    default:
      return unreachable(traffic);
  }
}
