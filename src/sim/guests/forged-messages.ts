/**
 * A forgery of every kind of message; a new kind does not compile without one. Members ignore most random messages even
 * without a gate, so these are built from the receiver's real state and would do harm if the gate passed them.
 */

import { crc32 } from "../../base/crc32.ts";
import type { Prng } from "../../base/prng.ts";
import { EMPTY_LIST } from "../../core/extensions/access/access-list.ts";
import { accessMessage } from "../../core/extensions/access/access-message.ts";
import { emptyPage } from "../../core/dynamo/protocol/empty-page.ts";
import type { View } from "../../core/dynamo/membership/membership.ts";
import type { Actor, Epoch, NodeId } from "../../core/dynamo/protocol/identifiers.ts";
import type {
  ChannelMessage,
  CoordinatePut,
  FollowRequest,
  Message,
  TableMessage,
} from "../../core/dynamo/protocol/message.ts";
import { recordDigest } from "../../core/dynamo/repair/merkle-forest.ts";
import { update } from "../../core/dynamo/replica/dvvset.ts";
import { contentHash } from "../../core/dynamo/replica/forks.ts";
import type { StatisticsSnapshot } from "../../core/dynamo/statistics/statistics.ts";
import type { Body } from "../../core/tables/group-message.ts";
import type { TableRequest } from "../../core/tables/table-request.ts";
import { InvariantViolation } from "../checkers/invariant.ts";
import type { Simulator } from "../world/simulator.ts";
import type { ClaimSources } from "./false-claims.ts";

/** The version of forged member entries and the term of forged Raft messages. No honest term gets this high. */
const FORGED_VERSION = 2 ** 30;
const FORGED_ZONE = "forged";

export interface ForgerySources extends ClaimSources {
  readonly self: NodeId;
  /** The receiver, with its epoch, view and statistics. */
  readonly to: NodeId;
  readonly epoch: Epoch;
  readonly view: View;
  readonly statistics: StatisticsSnapshot;
  /** Requests of the kinds that guests may send. Other forgeries take their key and ids from these. */
  readonly put: CoordinatePut;
  readonly follow: FollowRequest;
  readonly post: ChannelMessage;
  readonly table: TableMessage;
  /** The log of the last page that the receiver's relay sent to any guest. */
  readonly log: string;
}

type Bodies = { readonly [Kind in Message["kind"]]: Omit<Extract<Message, { kind: Kind }>, "kind"> };

export function forge(kind: Message["kind"], sources: ForgerySources): Message {
  return { kind, ...bodiesFrom(sources)[kind] } as Message;
}

function bodiesFrom(sources: ForgerySources): Bodies {
  const { prng, self, to, victim, epoch, view, known, put, follow, log } = sources;
  const { request, ring, ttlMs, key, write } = put;
  const version = { ...write, checksum: write.value === null ? 0 : crc32(write.value) };
  const { set } = update(known, known.clock, (victim + prng.hex(8)) as Actor, version);
  const records = [{ key, set }];
  const digests = [{ key, digest: recordDigest(key, known) }];
  const partitions = view.claims.map((_, i) => i);
  const partition = prng.pick(partitions)!;
  const entry = { ...prng.pick(view.members)!, version: FORGED_VERSION, zone: FORGED_ZONE };
  const removed = { ...entry, departure: { standing: "removed", by: self, at: write.at } } as const;
  const news = { ...view, members: [prng.chance(0.5) ? removed : { ...entry, node: self }] };
  const versions = { members: [], claims: undefined, buckets: undefined };
  const ping = { sequence: request, epoch: prng.pick([0, 1, 1, 1, Number.MAX_SAFE_INTEGER])! };
  const addressed = { request, ring, ttlMs, key };
  const replicaPut = { ...addressed, purpose: "repair", set, hintFor: undefined, durability: "strict" } as const;
  const reply = { request, ring, owner: true, counted: [] };
  const page = { request, outcome: "page", records, next: undefined } as const;
  const scan = { request, partition, after: "", bytesMax: 65_536 };
  const window = follow.window ?? { id: 0, after: undefined, reverse: false, limit: undefined, until: undefined };
  const roles = [{ name: "pupil", version: 2 ** 50, role: { write: ["/"] } }];
  return {
    ping,
    pong: ping,
    probe: { sequence: request, target: victim },
    "probe-reply": { sequence: request, target: victim, alive: true },
    "gossip-digest": { ring: undefined },
    "gossip-versions": versions,
    "gossip-news": { ...news, wanted: [], wantsClaims: true, wantsBuckets: true },
    "gossip-entry": { ...news, known: versions },
    "load-news": { entries: [{ node: victim, stamp: FORGED_VERSION, level: 1, slow: [to] }] },
    "light-hello": {},
    "view-request": { request, digest: undefined, known: versions },
    "view-reply": { request, digest: 0, outcome: "news", news },
    liveness: { entries: [{ node: victim, version: FORGED_VERSION, epoch: 0 }], digest: 0 },
    routed: {
      to: entry.node,
      epoch,
      sender: { node: victim, version: FORGED_VERSION, epoch },
      relays: [self],
      lane: "foreground",
      message: { kind: "replica-put", ...replicaPut },
    },
    unlink: {},
    "still-working": {},
    purge: { since: 1 },
    "replica-put": replicaPut,
    "replica-put-reply": { ...reply, outcome: "stored", durability: "strict" },
    "replica-get": { ...addressed, counts: true },
    "replica-get-reply": { ...reply, outcome: "found", set },
    "coordinate-get": {
      ...addressed,
      r: prng.pick([undefined, 1, 16]),
      pr: prng.pick([0, 0, 16]),
      hops: prng.below(4),
    },
    "coordinate-put": put,
    "sync-request": { request, begun: 1, witnessed: undefined, keys: [key] },
    "sync-reply": { request, begun: 1, remembers: true, sets: [set] },
    "hint-offer": { request, ring, ttlMs, key, salt: self, hash: contentHash(known, self) },
    "coordinate-reply": {
      request,
      ring,
      result: { outcome: "failed", failure: { code: "storage" }, report: undefined },
    },
    "transfer-request": scan,
    "transfer-page": { ...page, partition },
    "release-request": { request, claims: 0, partitions },
    "release-reply": { request, partitions },
    "known-request": { request, incarnation: 1, version: 1 },
    "known-reply": { request, known: true, unopened: [] },
    "tree-request": { request, level: 0, nodes: [{ index: partition, digest: 1 }] },
    "tree-reply": { request, level: 0, refused: partitions, differing: [] },
    "leaf-request": { request, leaf: partition, after: "" },
    "leaf-reply": { request, outcome: "listed", records: digests, next: undefined },
    "fetch-request": { request, keys: [key] },
    "fetch-reply": { request, records, answered: 1 },
    "copy-compare": { request, total: 0, isNews: true },
    "copy-roots": { request, roots: undefined, budget: "exceeded", members: 0 },
    "copy-news": { key, set: known },
    farewell: { total: 0, at: 0 },
    "sizes-request": { request, partitions },
    "sizes-reply": { request, sizes: [] },
    "statistics-request": { request },
    "statistics-reply": { request, statistics: sources.statistics },
    "recent-request": { request, log: undefined, since: [] },
    "recent-reply": { request, log, uncovered: partitions, changes: [], upTo: 1, more: false },
    "reap-watch-request": { request, members: 0, records: digests },
    "reap-watch-reply": { request, watch: log, quiet: [0] },
    "reap-proof-request": { request, watch: log },
    "reap-proof-reply": { request, quiet: [0] },
    "reap-drop": { watch: log, records: digests },
    "archive-request": { ...scan, ring, store: "records", prefix: "", moment: 0, through: undefined, known: [] },
    "archive-page": { ...page, ring, counted: [], damaged: 0, coveredFrom: 0 },
    "follow-request": follow,
    "follow-page": { ...emptyPage(follow, "page"), records },
    "follow-news": { key, set },
    "follow-renew": { request, leases: [{ ...follow, window, log, position: 0 }], values: partitions },
    "follow-renewed": { request, changes: digests, stale: [], serves: partitions, upTo: 1 },
    "follow-version": { key, clock: set.clock },
    "follow-end": { id: window.id },
    "access-message": accessMessage({ type: "list", list: { ...EMPTY_LIST, roles } }),
    "channel-message": sources.post,
    "table-message": sources.table,
  };
}

/** A table request that only members may make. */
export function administration(operation: string, prng: Prng): TableRequest {
  return prng.pick<TableRequest>([
    { kind: "define", table: "rogue", settings: { partition: "id" }, operation },
    { kind: "set-votes", rule: "servers" },
    { kind: "left-behind" },
    { kind: "hand-in", items: [] },
    { kind: "resign" },
    { kind: "plan-recovery" },
  ])!;
}

/** A Raft message that would depose the leader, or make the sender the only voter. */
export function usurpation(self: NodeId, prng: Prng): Body {
  const last = { index: FORGED_VERSION, term: FORGED_VERSION };
  const seats = { now: [{ node: self, votes: 1 }], index: FORGED_VERSION };
  return prng.pick<Body>([
    { type: "vote", last, isTrial: false, insists: true },
    { type: "append", round: 1, before: last, entries: [], committed: 0, clock: 0 },
    { type: "news", leads: true, isHolding: true, seats },
    { type: "dismiss", at: last, lastIndex: last.index, seats },
    { type: "stand" },
    { type: "found" },
    { type: "survey", request: 1 },
  ])!;
}

/** The topic is only a label, so half of these messages claim to be requests whatever they contain. */
export function tableMessage(body: Body, era: string, prng: Prng): TableMessage {
  const text = JSON.stringify({ ...body, group: 0, era, term: FORGED_VERSION, incarnation: 1 });
  return { kind: "table-message", topic: prng.chance(0.5) ? "request" : body.type, text };
}

/** Checks that no forgery has changed a member's view of the cluster or of the tables' voters. */
export function checkNoForgeryTookEffect(world: Simulator): void {
  // The rogue asks for the rule "servers", which shows only in a cluster whose servers would not choose it themselves.
  const mayVoteServers = world.nodes.some((node) => {
    const { tableVotes, zone } = world.configOf(node);
    return tableVotes === "servers" || zone.startsWith("keeper:");
  });
  for (const node of world.running) {
    const name = world.nameOf(node);
    if (world.viewOf(node)?.members.some((member) => member.zone === FORGED_ZONE || world.isLight(member.node)))
      throw new InvariantViolation("members-only", `a guest has changed the members in the view of ${name}`);
    const tables = world.inspect(node)?.tables;
    if (tables === undefined) continue;
    const hasGuestVoter = [...tables.reached, ...tables.missing].some((seat) => world.isLight(seat.node));
    if (hasGuestVoter || tables.term >= FORGED_VERSION || (tables.tableVotes === "servers" && !mayVoteServers))
      throw new InvariantViolation(
        "members-only",
        `a guest has changed the term or the voters of the tables at ${name}`,
      );
  }
}
