/**
 * In a cluster that forgets, each message between members that carries records, or vouches for them, has a stamp that
 * says how far its sender has synchronized. A statement per link would not do: lanes, routes and late frames let a
 * record overtake it, or arrive long after it has changed.
 */

import type { Key } from "../protocol/identifiers.ts";
import type { Message } from "../protocol/message.ts";
import { type DvvSet, EMPTY } from "../replica/dvvset.ts";
import type { Generation } from "./horizon.ts";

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

/** The records in a message. A reply to a get does not name its key. */
export function recordsOf(message: Message): readonly { readonly key?: Key; readonly set: DvvSet }[] {
  if (message.kind === "coordinate-reply") return message.result.outcome === "got" ? [message.result] : [];
  if (message.kind === "replica-get-reply") return message.set === undefined ? [] : [{ set: message.set }];
  if (message.kind === "replica-put" || message.kind === "follow-news") return [message];
  const isPage = ROLES[message.kind] === "stores" || ROLES[message.kind] === "shows";
  return isPage && "records" in message ? (message.records as readonly { key: Key; set: DvvSet }[]) : [];
}

/**
 * Turns a reply that must not be believed into a refusal, so that its request fails without a timeout. Undefined if the
 * message has no such form.
 */
export function voided<M extends Message>(reply: M): M | undefined {
  const message: Message = reply;
  switch (message.kind) {
    case "replica-put-reply":
      return { ...reply, outcome: "refused", owner: false };
    case "replica-get-reply":
      return { ...reply, outcome: "moved", owner: false, set: undefined };
    case "transfer-page":
    case "archive-page":
    case "leaf-reply":
      return { ...reply, outcome: "refused", records: [], next: undefined };
    case "follow-page":
      return { ...reply, outcome: "refused", records: [], next: undefined, serves: [], same: undefined };
    case "fetch-reply":
      return { ...reply, records: [], answered: 0 };
    case "coordinate-reply":
      if (message.result.outcome !== "got") return reply;
      return { ...reply, result: { outcome: "failed", failure: { code: "not-ready" }, report: undefined } };
    default:
      return undefined;
  }
}

/** A reply without the records that must not be believed, as if its sender lacked them. */
export function without<M extends Message>(reply: M, isDoubtful: (set: DvvSet, key?: Key) => boolean): M | undefined {
  const message: Message = reply;
  switch (message.kind) {
    case "replica-get-reply":
      return { ...reply, outcome: "missing", set: undefined };
    case "follow-page":
    case "archive-page":
      return { ...reply, records: message.records.filter(({ key, set }) => !isDoubtful(set, key)) };
    case "fetch-reply":
      return {
        ...reply,
        records: message.records.map(({ key, set }) => ({ key, set: isDoubtful(set, key) ? EMPTY : set })),
      };
    default:
      return voided(reply);
  }
}
