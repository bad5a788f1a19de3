/** The messages that light clients and guests use. `codec.ts` adds those between members, which clients do not load. */

import { accessMessage } from "./access-messages.ts";
import { channelMessage } from "./channel-messages.ts";
import * as follow from "./follow-messages.ts";
import * as membership from "./membership-messages.ts";
import * as overlay from "./overlay-messages.ts";
import * as requests from "./request-messages.ts";
import { tableMessage } from "./table-messages.ts";
import * as archive from "./archive-messages.ts";
import { type MessageTable, STAMPED, codecOf } from "./message-encoding.ts";

export const CLIENT_MESSAGES = {
  ping: { id: 1, body: membership.ping },
  pong: { id: 2, body: membership.pong },
  probe: { id: 3, body: membership.probe },
  "probe-reply": { id: 4, body: membership.probeReply },

  "gossip-digest": { id: 5, body: membership.gossipDigest },
  "gossip-versions": { id: 6, body: membership.gossipVersions },
  "gossip-news": { id: 7, body: membership.gossipNews },
  "light-hello": { id: 40, body: membership.lightHello },
  "view-request": { id: 41, body: membership.viewRequest },
  "view-reply": { id: 42, body: membership.viewReply },

  liveness: { id: 90, body: overlay.liveness },
  "still-working": { id: 110, body: overlay.stillWorking },

  "coordinate-get": { id: 12, body: requests.coordinateGet },
  "coordinate-put": { id: 13, body: requests.coordinatePut },
  "coordinate-reply": { id: 14, body: requests.coordinateReply },

  purge: { id: 127, body: requests.purge },

  "archive-request": { id: 30, body: archive.archiveRequest },
  "archive-page": { id: 31, body: archive.archivePage },
  "follow-request": { id: 57, body: follow.followRequest },
  "follow-page": { id: 58, body: follow.followPage },
  "follow-news": { id: 59, body: follow.followNews },
  "follow-renew": { id: 80, body: follow.followRenew },
  "follow-renewed": { id: 81, body: follow.followRenewed },
  "follow-version": { id: 82, body: follow.followVersion },
  "follow-end": { id: 83, body: follow.followEnd },
  "access-message": { id: 100, body: accessMessage },
  "channel-message": { id: 60, body: channelMessage },
  "table-message": { id: 61, body: tableMessage },
} satisfies Partial<MessageTable>;

export const clientCodec = codecOf(() => CLIENT_MESSAGES);

const MEMBER_IDS = [
  8, 9, 10, 11, 15, 16, 17, 18, 19, 20, 21, 22, 23, 24, 25, 26, 36, 37, 44, 48, 49, 50, 51, 52, 53, 54, 55, 56, 70, 91,
  92, 115, 120, 121,
];

/** A member may send such a message before it learns that its peer is a client, which ignores it. */
export const isForMembers = (bytes: Uint8Array): boolean => MEMBER_IDS.includes(bytes[0]! & ~STAMPED);
