/**
 * The protocol versions, and what each one added. Old tabs can run for days alongside new ones. A build therefore reads
 * several versions, announces them to its peers, and sends each peer only what that peer can read. Readers are upgraded
 * before writers (DynamoDB, ATC 2022: read-write deployments).
 *
 *   1   records, hints, transfers, Merkle trees, buckets, departures, sizes, statistics
 *   2   the log of recent writes; reaping by proof; archives and point-in-time reads; light clients; hop counts in
 *       forwarded requests; write durability (dw, buffers); load in gossip and in size replies; one more counter in the
 *       statistics
 *   3   a forwarded put names the actor of its dot, so that all retries get the same dot; request reports list disk
 *       failures; long clocks are shortened by proof; following keys; channels; a sibling limit per put; servers that
 *       keep data own every key; servers introduce tabs to each other; a replica replies "same" instead of a record
 *       that the coordinator has; durability "soon"; tables
 *   4   reused operation ids are rejected; term histories, paths, key types and `tableVotes` in the JSON of tables; a
 *       member sends a change of its own entry to its peers in one message; followers request windows of keys, renew
 *       their leases together, and get each value from one holder; the version of a member's entry encodes what it
 *       knows of tables (`membership/acquaintance.ts`); dormant members (`membership/dormant-entries.ts`); `label` and
 *       `dormantAfterMs` in a member's entry; routing and liveness gossip in large rings
 *       (`extensions/overlay/overlay.ts`); guests, roles and revocations (`access/`)
 *   5   messages with one large record may exceed 16 MiB; roles match every Unicode spelling of a name; refused
 *       puts and failed table requests say whether a server's disk is full, or it is at its data limit; tagged cursors,
 *       receipts of transactions and bumps of item versions; links have a bulk lane and acknowledge bytes;
 *       `still-working`; pages of lists leave out known ranges, and write partitions as runs; routed messages use the
 *       formats of this version; elided items in snapshots; fetches that omit equal values; a replica
 *       replies "large" instead of a large record that the coordinator may get elsewhere; a relay omits the value that
 *       its client has written; a repeated put omits its value; `hint-offer`
 *       a put carries the generation of its first attempt, and may be refused as "too-old"; a relay omits tombstones
 *       `limits.storedBytes`, its denial, and requests for the usage of guests
 *       in a cluster that forgets, messages with records have a stamp; `sync-request`
 *       more than N servers that keep data share the partitions
 *       coordinators and gates lend actors; clocks may exceed 65,536 entries
 *       log replicas of tables
 *       dated grants; stored scopes in a guest's standing, which may be abridged
 *   6   a conditional put names the siblings that it leaves in place; the replies to a get have the ages of recent
 *       versions
 *       tables: reserved votes, checkpoints in entries, and digests of the rows
 *
 * Versions 1 to 6 are frozen: release 0.1.0 reads up to version 2, 0.2.0 up to 3, 0.3.0 up to 4, 0.4.0 up to 5, and
 * 0.5.0 up to 6. Any change to what nodes send each other, including the JSON inside table and access messages, needs a
 * version 7, with a line above. `sim/older-builds` has a recorded build of each frozen version.
 */

import type { NodeId } from "./identifiers.ts";
import { type View, isGone, memberOf } from "../membership/membership.ts";
import type { Message, RoutableMessage } from "./message.ts";

/** The newest version that this build reads and writes. */
export const PROTOCOL_VERSION = 6;
/** The oldest version that this build reads. Older peers are rejected with an error that names both ranges. */
export const PROTOCOL_MIN = 1;

/** The versions that a build reads, lowest and highest. */
export interface ProtocolRange {
  readonly min: number;
  readonly max: number;
}

export const PROTOCOL: ProtocolRange = { min: PROTOCOL_MIN, max: PROTOCOL_VERSION };

/**
 * For each kind of message, the versions that changed its body format, ascending. The first version introduced the
 * kind. An existing format never changes.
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
  "replica-put-reply": [1, 2, 5],
  "hint-offer": [5],
  "replica-get": [1, 3],
  "replica-get-reply": [1, 3, 5, 6],
  "coordinate-get": [1, 2],
  "coordinate-put": [1, 2, 3, 5, 6],
  "coordinate-reply": [1, 2, 3, 4, 5, 6],
  "still-working": [5],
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
  "fetch-request": [1, 5],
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
  purge: [5],
  "sync-request": [5],
  "sync-reply": [5],
  "archive-request": [2],
  "archive-page": [2],
  "follow-request": [3, 4, 5],
  "follow-page": [3, 4, 5],
  "follow-news": [3, 5],
  "follow-renew": [4, 5],
  "follow-renewed": [4, 5],
  "follow-version": [4],
  "follow-end": [4],
  "access-message": [4, 5],
  "channel-message": [3],
  "table-message": [3],
  "light-hello": [2],
  "view-request": [2],
  "view-reply": [2, 4],
  liveness: [4],
  routed: [4, 5, 6],
  unlink: [4],
};

/**
 * Each link uses the newest format that both ends read. Returns the format of this kind of message for a peer that
 * reads up to `version`, or undefined if that peer cannot read the kind at all.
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

/** One kind of message that each version introduced. */
const FIRST_KINDS = { 2: "recent-request", 3: "follow-request", 4: "access-message", 5: "still-working" } as const;

/** Whether the peer reads this version. It decides about features that add no kind of message of their own. */
export function readsProtocol(
  env: { reads(peer: NodeId, kind: Message["kind"]): boolean },
  peer: NodeId,
  version: keyof typeof FIRST_KINDS,
): boolean {
  return env.reads(peer, FIRST_KINDS[version]);
}

/**
 * The version that a node supporting versions up to `own` uses with a peer. The peer's version comes from its handshake
 * or, without a link, from gossip. For an unknown peer the result is this build's version, which is harmless because
 * nothing can be sent to that peer.
 */
export function versionBetween(own: number, greeted: number | undefined, view: View | undefined, peer: NodeId): number {
  const gossiped = greeted !== undefined || view === undefined ? undefined : memberOf(view, peer)?.protocolMax;
  return Math.min(PROTOCOL_VERSION, own, greeted ?? gossiped ?? PROTOCOL_VERSION);
}

/** These messages apply to a single link, so they are never routed. */
const LINK_KINDS: readonly Message["kind"][] = ["ping", "pong", "light-hello", "liveness", "unlink", "routed"];

export function isRoutable(message: Pick<Message, "kind">): message is RoutableMessage {
  return !LINK_KINDS.includes(message.kind);
}

/** The `protocol` field of a `send` effect: present only if it is older than this build's version. */
export function olderProtocol(version: number): { readonly protocol?: number } {
  return version < PROTOCOL_VERSION ? { protocol: version } : {};
}

/**
 * The newest version, up to `ceiling`, that all members read, reachable or not. It gates features that need all members
 * (reaping) and on-disk formats that an older build could not read. A new feature therefore starts when the last member
 * has been upgraded, and pauses while an older member is present.
 *
 * The `writesProtocol` setting lowers the ceiling until an operator is sure that no node will be downgraded.
 */
export function sharedVersion(view: View, ceiling: number): number {
  let shared = ceiling;
  for (const member of view.members) if (!isGone(member)) shared = Math.min(shared, member.protocolMax);
  return shared;
}
