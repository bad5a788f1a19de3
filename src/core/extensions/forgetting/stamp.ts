/**
 * In a cluster that forgets, each message between members that carries records, or vouches for them, has a stamp that
 * says how far its sender has synchronized. A statement per link would not do: lanes, routes and late frames let a
 * record overtake it, or arrive long after it has changed.
 */

import type { Message } from "../../dynamo/protocol/message.ts";
import type { Generation } from "../../dynamo/horizon/horizon.ts";

export interface Stamp {
  /** The sender has no version that a clock entry marked below this generation covers. */
  readonly synced: Generation;
  /** The highest floor that the sender knows of. */
  readonly floor: Generation;
  /** A keeper's position in its own history of stores (`arrivals.ts`); 0 from other members. */
  readonly position: number;
}

/**
 * What each kind of message has to do with a member's records.
 *
 *   stores   carries records that the receiver may store
 *   shows    carries records that the receiver only passes to a caller
 *   vouches  says what the sender has, or has stored
 *   reads    asks for the receiver's records or their digests
 *   states   exists to carry the stamp
 */
const ROLES = {
  "replica-put": "stores",
  "replica-get-reply": "stores",
  "transfer-page": "stores",
  "fetch-reply": "stores",
  "coordinate-reply": "shows",
  "archive-page": "shows",
  "follow-page": "shows",
  "follow-news": "shows",
  "replica-put-reply": "vouches",
  "tree-reply": "vouches",
  "leaf-reply": "vouches",
  "recent-reply": "vouches",
  "reap-watch-reply": "vouches",
  "hint-offer": "reads",
  "replica-get": "reads",
  "transfer-request": "reads",
  "tree-request": "reads",
  "leaf-request": "reads",
  "fetch-request": "reads",
  "recent-request": "reads",
  "archive-request": "reads",
  "follow-request": "reads",
  "follow-renew": "reads",
  "reap-watch-request": "reads",
  "sync-request": "states",
  "sync-reply": "states",
  // The follower fetches the records that these two name with a `follow-request`.
  "follow-renewed": undefined,
  "follow-version": undefined,
  "follow-end": undefined,
  // Members keep no copies in a cluster that forgets.
  "copy-compare": undefined,
  "copy-roots": undefined,
  "copy-news": undefined,
  farewell: undefined,
  "coordinate-get": undefined,
  "coordinate-put": undefined,
  "still-working": undefined,
  ping: undefined,
  pong: undefined,
  probe: undefined,
  "probe-reply": undefined,
  "gossip-digest": undefined,
  "gossip-versions": undefined,
  "gossip-news": undefined,
  "gossip-entry": undefined,
  "load-news": undefined,
  "light-hello": undefined,
  "view-request": undefined,
  "view-reply": undefined,
  "release-request": undefined,
  "release-reply": undefined,
  "known-request": undefined,
  "known-reply": undefined,
  "sizes-request": undefined,
  "sizes-reply": undefined,
  "statistics-request": undefined,
  "statistics-reply": undefined,
  "reap-proof-request": undefined,
  "reap-proof-reply": undefined,
  "reap-drop": undefined,
  purge: undefined,
  "access-message": undefined,
  "channel-message": undefined,
  "table-message": undefined,
  liveness: undefined,
  // The message inside has its own stamp.
  routed: undefined,
  unlink: undefined,
} as const satisfies Record<Message["kind"], string | undefined>;

export const roleOf = (kind: Message["kind"]): (typeof ROLES)[Message["kind"]] => ROLES[kind];

export const takesStamp = (kind: Message["kind"]): boolean => ROLES[kind] !== undefined && ROLES[kind] !== "reads";

export const stampOf = (message: Message): Stamp | undefined => (message as { readonly stamp?: Stamp }).stamp;

export const stamped = <M extends Message>(message: M, stamp: Stamp): M => ({ ...message, stamp });
