/**
 * Catch-up from a peer's log: a node that was briefly away asks its peers what has changed on their disks, and fetches
 * those records before trees are compared (as in DynamoDB: USENIX ATC 2022, section 5). States:
 *
 *   asking    A page of the peer's log, or only its position, has been requested.
 *   judging   The digests of the local records for the listed keys are being looked up.
 *   fetching  The records that differ are being exchanged.
 *   ended     covered: all partitions are up to date. uncovered: some are not. failed: a reply did not arrive.
 *
 * Limits: one catch-up at a time; pages of PAGE_KEYS_MAX keys; positions for PEERS_MAX peers.
 */

import { partitionOf, positionOf } from "../ring/address.ts";
import type { CaughtUp } from "../protocol/effect.ts";
import type { Key, Millis, NodeId, Partition, RequestId } from "../protocol/identifiers.ts";
import { holds, isDormant, memberOf } from "../membership/membership.ts";
import { DEPTH, type Digest, type MerkleForest, leafOf, recordDigest } from "./merkle-forest.ts";
import type { RecentReply, RecentRequest } from "../protocol/message.ts";
import type { Completion, Environment } from "../protocol/environment.ts";
import { silentMs } from "../load/silence.ts";
import type { Replica } from "../replica/replica.ts";
import type { TreeExchange } from "./tree-exchange.ts";
import type { LogPosition, WriteLog } from "./write-log.ts";

export const PAGE_KEYS_MAX = 512;
export const PAGE_BYTES_MAX = 32_768;
/** Equal to the link limit. The peer with the least recently updated position is evicted first. */
const PEERS_MAX = 64;

export type CatchUpOutcome = "covered" | "uncovered" | "failed";

export interface RecentWritesActions {
  /** A position has advanced and must be stored. */
  advanced(): void;
  /** Called when the peer was sent all changes that it requested, and will now catch up. */
  served(peer: NodeId): void;
  ended(peer: NodeId, outcome: CatchUpOutcome): void;
}

interface Positions {
  readonly log: string;
  readonly at: Map<Partition, LogPosition>;
}

interface CatchUp {
  readonly peer: NodeId;
  readonly partitions: readonly Partition[];
  /** The log id and positions to request changes from. Undefined if only the peer's current position is needed. */
  readonly from: { readonly log: string; readonly at: Map<Partition, LogPosition> } | undefined;
  request: RequestId | undefined;
  /** The page in progress. */
  page: { readonly upTo: LogPosition; readonly more: boolean } | undefined;
  /** Keys whose local records are being looked up, with the peer's digest for each. */
  readonly judging: Map<Key, Digest>;
  readonly differing: Key[];
  fetching: boolean;
  keys: number;
  records: number;
  lastProgressAt: Millis;
}

/** A peer's log position before a tree comparison, and this node's failure count per partition at that time. */
interface ReportedPosition {
  readonly log: string;
  readonly position: LogPosition;
  readonly failures: ReadonlyMap<Partition, number>;
}

export class RecentWrites {
  readonly #env: Environment;
  readonly #forest: MerkleForest;
  readonly #log: WriteLog;
  readonly #replica: Pick<Replica, "readRecord">;
  readonly #exchange: Pick<TreeExchange, "startWith">;
  readonly #node: RecentWritesActions;
  /**
   * Log positions by peer, least recently updated first. A position means that this node has durably stored everything
   * that was durable in that partition on the peer when the peer's log was at that position.
   *
   * A position is persisted only once that holds, so it stays valid across a restart. Correctness does not depend on
   * it: trees are compared after every catch-up anyway, which finds anything that a wrong position skipped.
   */
  readonly #positions = new Map<NodeId, Positions>();
  #catchUp: CatchUp | undefined;
  #reported: { readonly peer: NodeId; readonly told: ReportedPosition } | undefined;

  constructor(
    env: Environment,
    forest: MerkleForest,
    log: WriteLog,
    replica: Pick<Replica, "readRecord">,
    exchange: Pick<TreeExchange, "startWith">,
    caughtUp: readonly CaughtUp[],
    actions: RecentWritesActions,
  ) {
    this.#env = env;
    this.#forest = forest;
    this.#log = log;
    this.#replica = replica;
    this.#exchange = exchange;
    this.#node = actions;
    for (const { peer, log: id, since } of caughtUp) {
      const at = since.flatMap(({ position, partitions }) => partitions.map((p) => [p, position] as const));
      this.#positions.set(peer, { log: id, at: new Map(at) });
    }
  }

  /** The number of positions. */
  get size(): number {
    let size = 0;
    for (const { at } of this.#positions.values()) size += at.size;
    return size;
  }

  get memory(): unknown {
    return { log: this.#log.memory, positions: this.#positions, catchUp: this.#catchUp, told: this.#reported };
  }

  /** The positions to persist for the next run. Undefined if there are none. */
  get caughtUp(): readonly CaughtUp[] | undefined {
    const peers = [...this.#positions].filter(([, { at }]) => at.size > 0).sort(([a], [b]) => (a < b ? -1 : 1));
    return peers.length === 0 ? undefined : peers.map(([peer, { log, at }]) => ({ peer, log, since: grouped(at) }));
  }

  /**
   * Requests a peer's log position. If `changes` is set, this node first catches up as far as the log allows. `ended`
   * reports the outcome. Returns false if the request cannot be made now.
   */
  start(peer: NodeId, partitions: readonly Partition[], changes: boolean): boolean {
    if (!this.#log.isKept || this.#catchUp !== undefined) return false;
    const known = this.#positions.get(peer);
    const at = new Map<Partition, LogPosition>();
    for (const partition of changes ? partitions : []) {
      const position = known?.at.get(partition);
      if (position !== undefined) at.set(partition, position);
    }
    const from = known === undefined || at.size === 0 ? undefined : { log: known.log, at };
    this.#reported = undefined;
    this.#catchUp = {
      peer,
      partitions,
      from,
      request: undefined,
      page: undefined,
      judging: new Map(),
      differing: [],
      fetching: false,
      keys: 0,
      records: 0,
      lastProgressAt: this.#env.now,
    };
    if (!this.#requestPage(this.#catchUp)) {
      this.#catchUp = undefined;
      return false;
    }
    this.#arm();
    return true;
  }

  onTimer(): void {
    const catchUp = this.#catchUp;
    if (catchUp === undefined) return;
    // Only time out requests to the peer. The disk and the exchange have their own timeouts.
    const waits = catchUp.request !== undefined;
    if (waits && silentMs(this.#env, catchUp.peer, catchUp.lastProgressAt) >= this.#env.config.transferTimeoutMs)
      this.#end(catchUp, "failed");
    else this.#arm();
  }

  onPeerDown(peer: NodeId): void {
    if (this.#reported?.peer === peer) this.#reported = undefined;
    if (this.#catchUp?.peer === peer) this.#end(this.#catchUp, "failed");
  }

  /** Drops the positions of partitions that this node no longer holds, and of peers that are no longer members. */
  onRing(): void {
    const { ring } = this.#env;
    if (ring === undefined) return;
    for (const [peer, { at }] of [...this.#positions]) {
      const member = memberOf(ring.view, peer);
      // Positions are persisted with every view, so drop those of dormant members, which compare whole trees on return
      // anyway.
      if (member === undefined || isDormant(member)) this.#positions.delete(peer);
      else for (const partition of [...at.keys()]) if (!this.#holds(partition)) at.delete(partition);
    }
  }

  /** Invalidates the partition's positions, because its records on disk did not match the tracked sums. */
  forget(partition: Partition): void {
    for (const { at } of this.#positions.values()) at.delete(partition);
    this.#catchUp?.from?.at.delete(partition);
  }

  onRequest(from: NodeId, { request, log, since }: RecentRequest): void {
    const { ring } = this.#env;
    if (ring === undefined || memberOf(ring.view, from) === undefined) return;
    const asked = new Map<Partition, LogPosition>();
    const strange: Partition[] = [];
    for (const { position, partitions } of since)
      for (const partition of partitions)
        if (log === this.#log.id && this.#holds(partition)) asked.set(partition, position);
        else strange.push(partition);
    const excerpt = this.#log.since(asked, PAGE_KEYS_MAX, PAGE_BYTES_MAX);
    const uncovered = [...strange, ...excerpt.uncovered].sort((a, b) => a - b);
    const { upTo, more } = excerpt;
    const changes = excerpt.changes.map(({ key, digest }) => ({ key, digest }));
    const reply = { kind: "recent-reply", request, log: this.#log.id, uncovered, changes, upTo, more } as const;
    if (this.#env.send(from, reply, "background") && since.length > 0 && uncovered.length === 0)
      this.#node.served(from);
  }

  onReply(from: NodeId, { request, log, uncovered, changes, upTo, more }: RecentReply): void {
    const catchUp = this.#catchUp;
    const { ring } = this.#env;
    if (catchUp?.peer !== from || catchUp.request !== request || ring === undefined) return;
    catchUp.request = undefined;
    catchUp.lastProgressAt = this.#env.now;
    this.#reported = { peer: from, told: { log, position: upTo, failures: this.#failures(catchUp.partitions) } };
    const { at } = catchUp.from ?? {};
    if (at === undefined) {
      this.#end(catchUp, "uncovered");
      return;
    }
    const lost = log === catchUp.from?.log ? uncovered.filter((partition) => at.has(partition)) : [...at.keys()];
    for (const partition of lost) at.delete(partition);
    if (lost.length > 0) this.#env.note({ what: "log-gap", peer: from, partitions: lost.length });
    catchUp.page = { upTo, more };
    for (const { key, digest } of changes)
      if (at.has(partitionOf(positionOf(key), ring.view.claims.length))) catchUp.judging.set(key, digest);
    catchUp.keys += catchUp.judging.size;
    for (const key of [...catchUp.judging.keys()]) this.#replica.readRecord(key, { kind: "recent", key });
    this.#advance(catchUp);
  }

  onCompletion(completion: Completion): void {
    const { origin, key } = completion;
    const catchUp = this.#catchUp;
    const theirs = origin.kind === "recent" ? catchUp?.judging.get(key) : undefined;
    if (catchUp === undefined || theirs === undefined || completion.kind !== "read") return;
    catchUp.judging.delete(key);
    const mine = completion.outcome === "found" ? recordDigest(key, completion.set) : 0;
    // An equal record may not have reached the disk yet. The exchange waits until it is durable.
    if (mine !== theirs || !this.#isDurable(key)) catchUp.differing.push(key);
    this.#advance(catchUp);
  }

  /** Called when the exchange of the differing records has ended. */
  onExchanged(peer: NodeId, settled: boolean): void {
    const catchUp = this.#catchUp;
    if (catchUp?.peer !== peer || !catchUp.fetching) return;
    catchUp.fetching = false;
    if (!settled) this.#end(catchUp, "failed");
    else {
      catchUp.records += catchUp.differing.length;
      catchUp.differing.length = 0;
      this.#advance(catchUp);
    }
  }

  /**
   * Called when a tree comparison of these partitions has ended. The peer's position was requested before the
   * comparison, so the trees included everything up to that position.
   */
  onCompared(peer: NodeId, partitions: readonly Partition[], settled: boolean): void {
    const told = this.#reported?.peer === peer ? this.#reported.told : undefined;
    this.#reported = undefined;
    if (!settled || told === undefined) return;
    // A record that made the trees equal may not be durable yet, or its write may have failed.
    const sound = partitions.filter(
      (partition) =>
        told.failures.get(partition) === this.#forest.failuresIn(partition) && this.#forest.isSettled(0, partition),
    );
    this.#remember(peer, told.log, sound, told.position);
  }

  #requestPage(catchUp: CatchUp): boolean {
    const { peer, from } = catchUp;
    const request = this.#env.nextRequest();
    catchUp.request = request;
    catchUp.page = undefined;
    const since = from === undefined ? [] : grouped(from.at);
    return this.#env.send(peer, { kind: "recent-request", request, log: from?.log, since }, "background");
  }

  /** Continues after the page's keys have been looked up, and again after the differing records have been stored. */
  #advance(catchUp: CatchUp): void {
    const { peer, from, page, judging, differing, fetching } = catchUp;
    if (this.#catchUp !== catchUp || page === undefined || from === undefined || judging.size > 0 || fetching) return;
    catchUp.lastProgressAt = this.#env.now;
    if (differing.length > 0) {
      catchUp.fetching = true;
      const begun = this.#exchange.startWith(peer, [...differing], { kind: "recent-writes" });
      if (!begun) this.#end(catchUp, "failed");
      return;
    }
    for (const [partition, position] of from.at) if (position < page.upTo) from.at.set(partition, page.upTo);
    this.#remember(peer, from.log, [...from.at.keys()], page.upTo);
    if (!page.more) this.#end(catchUp, from.at.size === catchUp.partitions.length ? "covered" : "uncovered");
    else if (!this.#requestPage(catchUp)) this.#end(catchUp, "failed");
  }

  #end(catchUp: CatchUp, outcome: CatchUpOutcome): void {
    if (this.#catchUp !== catchUp) return;
    this.#catchUp = undefined;
    this.#env.timers.clear("catch-up");
    const { peer, keys, records, from } = catchUp;
    if (outcome !== "failed" && from !== undefined && from.at.size > 0)
      this.#env.note({ what: "caught-up", peer, keys, records });
    this.#node.ended(peer, outcome);
  }

  /** Records a position for these partitions. Positions within one log never decrease. */
  #remember(peer: NodeId, log: string, partitions: readonly Partition[], position: LogPosition): void {
    const known = this.#positions.get(peer);
    const positions = known?.log === log ? known : { log, at: new Map<Partition, LogPosition>() };
    this.#positions.delete(peer);
    this.#positions.set(peer, positions);
    const [longestAgo] = this.#positions.keys();
    if (this.#positions.size > PEERS_MAX && longestAgo !== undefined) this.#positions.delete(longestAgo);
    let advanced = false;
    for (const partition of partitions) {
      if ((positions.at.get(partition) ?? -1) >= position || !this.#holds(partition)) continue;
      positions.at.set(partition, position);
      advanced = true;
    }
    if (advanced) this.#node.advanced();
  }

  #failures(partitions: readonly Partition[]): Map<Partition, number> {
    return new Map(partitions.map((partition) => [partition, this.#forest.failuresIn(partition)]));
  }

  #holds(partition: Partition): boolean {
    const { ring, self } = this.#env;
    const own = ring === undefined ? undefined : memberOf(ring.view, self);
    return ring !== undefined && own !== undefined && partition < ring.view.claims.length && holds(own, partition);
  }

  #isDurable(key: Key): boolean {
    const { ring } = this.#env;
    return ring !== undefined && this.#forest.isSettled(DEPTH, leafOf(positionOf(key), ring.view.claims.length));
  }

  #arm(): void {
    if (!this.#env.timers.has("catch-up"))
      this.#env.timers.set("catch-up", this.#env.now + this.#env.config.transferTimeoutMs);
  }
}

/** Groups partitions by position. Both the groups and their partitions are in ascending order. */
function grouped(at: ReadonlyMap<Partition, LogPosition>): { position: LogPosition; partitions: Partition[] }[] {
  const groups = new Map<LogPosition, Partition[]>();
  for (const [partition, position] of [...at].sort(([a], [b]) => a - b))
    (groups.get(position) ?? groups.set(position, []).get(position)!).push(partition);
  return [...groups].sort(([a], [b]) => a - b).map(([position, partitions]) => ({ position, partitions }));
}
