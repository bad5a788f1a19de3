/** The codec of members, which has every kind of message. `message-encoding.ts` describes the format. */

import { CLIENT_MESSAGES } from "./client-codec.ts";
import * as copies from "./copy-messages.ts";
import * as fence from "./fence-fields.ts";
import * as membership from "./membership-messages.ts";
import * as overlay from "./overlay-messages.ts";
import * as repair from "./repair-messages.ts";
import * as requests from "./request-messages.ts";
import * as statistics from "./statistics-messages.ts";
import * as transfer from "./transfer-messages.ts";
import { type MessageTable, codecOf } from "./message-encoding.ts";

export const memberCodec = codecOf((inner): MessageTable => ({
  ...CLIENT_MESSAGES,
  ...statistics.SURVEY_MESSAGES,

  "gossip-entry": { id: 70, body: membership.gossipEntry },
  "load-news": { id: 44, body: membership.loadNews },

  routed: { id: 91, body: overlay.routed(inner) },
  unlink: { id: 92, body: overlay.unlink },

  "replica-put": { id: 8, body: requests.replicaPut },
  "replica-put-reply": { id: 9, body: requests.replicaPutReply },
  "hint-offer": { id: 115, body: requests.hintOffer },
  "replica-get": { id: 10, body: requests.replicaGet },
  "replica-get-reply": { id: 11, body: requests.replicaGetReply },

  "transfer-request": { id: 15, body: transfer.transferRequest },
  "transfer-page": { id: 16, body: transfer.transferPage },
  "release-request": { id: 17, body: transfer.releaseRequest },
  "release-reply": { id: 18, body: transfer.releaseReply },
  "known-request": { id: 25, body: transfer.knownRequest },
  "known-reply": { id: 26, body: transfer.knownReply },

  "tree-request": { id: 19, body: repair.treeRequest },
  "tree-reply": { id: 20, body: repair.treeReply },
  "leaf-request": { id: 21, body: repair.leafRequest },
  "leaf-reply": { id: 22, body: repair.leafReply },
  "fetch-request": { id: 23, body: repair.fetchRequest },
  "fetch-reply": { id: 24, body: repair.fetchReply },
  "recent-request": { id: 36, body: repair.recentRequest },
  "recent-reply": { id: 37, body: repair.recentReply },

  "copy-compare": { id: 122, body: copies.copyCompare },
  "copy-roots": { id: 123, body: copies.copyRoots },
  "copy-news": { id: 124, body: copies.copyNews },
  farewell: { id: 125, body: copies.farewell },

  "reap-watch-request": { id: 50, body: repair.reapWatchRequest },
  "reap-watch-reply": { id: 51, body: repair.reapWatchReply },
  "reap-proof-request": { id: 52, body: repair.reapProofRequest },
  "reap-proof-reply": { id: 53, body: repair.reapProofReply },
  "reap-drop": { id: 54, body: repair.reapDrop },
  "sync-request": { id: 120, body: fence.syncRequest },
  "sync-reply": { id: 121, body: fence.syncReply },

  "sizes-request": { id: 55, body: statistics.sizesRequest },
  "sizes-reply": { id: 56, body: statistics.sizesReply },
}));

export const { encodeMessage, lendMessage, decodeMessage, kindOfMessage } = memberCodec;
