/**
 * The versions of the protocol, and what each of them added. Old tabs live for days beside new ones. So a build
 * reads several versions, tells its peers which, and writes to each peer only what that peer reads: first
 * upgrade the readers, then the writers (DynamoDB, ATC 2022: read-write deployments).
 *
 *   1   records, hints, transfers, Merkle trees, buckets, departures, sizes, statistics: the version of the
 *       recorded build in `sim/older-builds`
 *   2   the log of recent writes; reaping by proof; archives and point-in-time reads; light clients; forwarded
 *       requests count their hops; durability of writes (dw, buffers); load in the gossip and beside sizes; one
 *       more count in the statistics
 *   3   a forwarded put names the actor of its dot, so that all retries have the same dot; the report of a
 *       request says whose disk refused; long clocks are shortened by proof; keys can be followed; channels;
 *       a put may limit the siblings that it leaves; keepers own every key; servers tell tabs of each other;
 *       a replica answers "same" in place of a record that the asker has; durability "soon"; tables
 *   4   reused operation ids are refused. In the JSON of tables: term histories, paths, key types and `tableVotes`.
 *       A member sends a change of its own entry to its peers in one message.
 *       Followers ask for windows of keys, renew their leases together, and get each value from one holder.
 *       The version of a member's entry says what it knows of tables (`membership/acquaintance.ts`).
 *       Dormant members (`membership/dormant-entries.ts`), and the label and waiting time in a member's entry.
 *       Large rings route messages, and gossip which members are running (`overlay/overlay.ts`)
 */

import type { NodeId } from "./identifiers.ts";
import { type View, isGone, memberOf } from "../membership/membership.ts";
import type { Message, RoutableMessage } from "./message.ts";

/** The newest version that this build reads and writes. */
export const PROTOCOL_VERSION = 4;
/** The oldest version that this build reads. A build that raises it refuses older ones, and names both ranges. */
export const PROTOCOL_MIN = 1;

/** The versions that a build reads, lowest and highest. */
export interface ProtocolRange {
  readonly min: number;
  readonly max: number;
}

export const PROTOCOL: ProtocolRange = { min: PROTOCOL_MIN, max: PROTOCOL_VERSION };

/**
 * For each kind of message, the versions that gave its body a new form, ascending. The first one introduced the
 * kind. An existing form never changes.
 */
export const FORMS: Readonly<Record<Message["kind"], readonly [number, ...number[]]>> = {
  ping: [1],
  pong: [1],
  probe: [1],
  "probe-reply": [1],
  "gossip-digest": [1],
  "gossip-versions": [1],
  "load-news": [2],
  "gossip-news": [1, 2, 4],
  "gossip-entry": [4],
  "replica-put": [1, 2, 3],
  "replica-put-reply": [1, 2],
  "replica-get": [1, 3],
  "replica-get-reply": [1, 3],
  "coordinate-get": [1, 2],
  "coordinate-put": [1, 2, 3],
  "coordinate-reply": [1, 2, 3, 4],
  "transfer-request": [1],
  "transfer-page": [1],
  "release-request": [1],
  "release-reply": [1],
  "known-request": [1],
  "known-reply": [1],
  "tree-request": [1],
  "tree-reply": [1],
  "leaf-request": [1],
  "leaf-reply": [1],
  "fetch-request": [1],
  "fetch-reply": [1],
  "sizes-request": [1],
  "sizes-reply": [1, 2],
  "statistics-request": [1],
  "statistics-reply": [1, 2],
  "recent-request": [2],
  "recent-reply": [2],
  "reap-watch-request": [2],
  "reap-watch-reply": [2],
  "reap-proof-request": [2],
  "reap-proof-reply": [2],
  "reap-drop": [2],
  "archive-request": [2],
  "archive-page": [2],
  "follow-request": [3, 4],
  "follow-page": [3, 4],
  "follow-news": [3],
  "follow-renew": [4],
  "follow-renewed": [4],
  "follow-version": [4],
  "channel-message": [3],
  "table-message": [3],
  "light-hello": [2],
  "view-request": [2],
  "view-reply": [2, 4],
  liveness: [4],
  routed: [4],
  unlink: [4],
};

/**
 * What goes over one link is written in the newest form that both ends read. Returns the form of this kind for
 * a peer that reads up to `version`; undefined if that peer does not read the kind.
 */
export function formOf(kind: Message["kind"], version: number): number | undefined {
  let form: number | undefined;
  for (const since of FORMS[kind]) if (since <= version) form = since;
  return form;
}

/** Whether a peer that reads up to `version` reads messages of this kind. */
export function reads(version: number, kind: Message["kind"]): boolean {
  return FORMS[kind][0] <= version;
}

/**
 * The version in which a node that knows versions up to `own` talks to a peer. The peer's own version is known
 * from its greeting or, without a link, from gossip. For a stranger it is this build's version; nothing can be
 * sent to it anyway.
 */
export function versionBetween(own: number, greeted: number | undefined, view: View | undefined, peer: NodeId): number {
  const gossiped = greeted !== undefined || view === undefined ? undefined : memberOf(view, peer)?.protocolMax;
  return Math.min(PROTOCOL_VERSION, own, greeted ?? gossiped ?? PROTOCOL_VERSION);
}

/** These concern one link, so they are never routed. */
const LINK_KINDS: readonly Message["kind"][] = ["ping", "pong", "light-hello", "liveness", "unlink", "routed"];

export function isRoutable(message: Pick<Message, "kind">): message is RoutableMessage {
  return !LINK_KINDS.includes(message.kind);
}

/** The `protocol` field of a `send` effect: present only if it is older than this build's version. */
export function olderProtocol(version: number): { readonly protocol?: number } {
  return version < PROTOCOL_VERSION ? { protocol: version } : {};
}

/**
 * The newest version, up to `ceiling`, that all members read, reachable or not. It decides what needs all
 * members (reaping), and what an older build could not read from its disk. So a new feature starts when the
 * last member has been upgraded, and stops while an older one is present.
 *
 * `writesProtocol` of the configuration lowers the ceiling until an operator is sure that nobody will downgrade.
 */
export function sharedVersion(view: View, ceiling: number): number {
  let shared = ceiling;
  for (const member of view.members) if (!isGone(member)) shared = Math.min(shared, member.protocolMax);
  return shared;
}
