/**
 * How a new owner of a partition obtains its data (paper, sections 4.9 and 6.2). States of a partition, in order:
 *
 *   owed      the ring lists this node as an owner, but its membership entry does not yet say that it holds the
 *             partition
 *   asked     if many are owed, one request finds those that are empty at the source (`empty-partitions.ts`)
 *   copying   from one quorum member: page by page if the partition is empty here, otherwise by comparing trees, so
 *             that nothing is copied twice. If the source times out or refuses, another takes over
 *   held      the updated entry is stored and then gossiped, batched with other partitions that are ready
 *
 * A copy from one source may lack writes that only other holders have, so `read-activation.ts` then compares it with
 * more of them. Limits: `transfersInFlightMax` concurrent partitions, WIDER_TIMES as many while pages are small, or
 * BACKLOGGED_MAX while a link has a backlog; one page of `transferPageBytesMax` or one record per partition;
 * `transferTimeoutMs` of silence from the source.
 */

import { assert } from "../../../base/assert.ts";
import type { Millis, NodeId, Partition, RequestId } from "../protocol/identifiers.ts";
import type { TransferPage, TreeReply } from "../protocol/message.ts";
import { holds, lacksAMember, memberOf } from "../membership/membership.ts";
import type { LocalMembership } from "../membership/local-membership.ts";
import type { MerkleForest } from "../repair/merkle-forest.ts";
import type { TreeExchange } from "../repair/tree-exchange.ts";
import type { Replica } from "../replica/replica.ts";
import type { Completion, Environment } from "../protocol/environment.ts";
import { LARGE_BYTES, hasBacklog, silentMs } from "../load/silence.ts";
import { recordBytes } from "../replica/record-size.ts";
import type { EmptyPartitions } from "./empty-partitions.ts";

/**
 * Each announcement creates a new view that every member must store, so ready partitions wait up to this long to be
 * batched with the other owed partitions.
 */
const ANNOUNCE_MS = 500;
/**
 * The initial retry delay after a refusal; it doubles each time. A source refuses a new member until it has stored that
 * member's entry, which takes a moment.
 */
const RETRY_MS = 50;
/** Two pages keep a slow line busy. More would only delay the other background messages. */
const BACKLOGGED_MAX = 2;

/**
 * In a small store a partition has a record or two, so the copy takes as long as its round trips and flushes do. An
 * eager node copies this many times as many partitions at once, while pages are this many times smaller than allowed.
 */
export const WIDER_TIMES = 4;

interface Copy {
  readonly partition: Partition;
  /** Sources already tried. The timer clears the set once all have been tried. */
  readonly tried: Set<NodeId>;
  source: NodeId | undefined;
  /** "idle": no source is available. "waiting": needs a slice of background work to request the page after `next`. */
  state: "idle" | "comparing" | "waiting" | "reading" | "merging";
  /** The request for a page that has not arrived, or whose records are not all durable yet. */
  request: RequestId | undefined;
  askedAt: Millis;
  /** The number of records in the page that are not durable yet. */
  pending: number;
  next: string | undefined;
  records: number;
}

export class Transfer {
  readonly #env: Environment;
  readonly #forest: MerkleForest;
  readonly #replica: Pick<Replica, "merge">;
  readonly #exchange: Pick<TreeExchange, "start">;
  readonly #membership: Pick<LocalMembership, "hold">;
  readonly #copies = new Map<Partition, Copy>();
  readonly #bySent = new Map<RequestId, Copy>();
  /** Copied partitions that this node's entry does not list as held yet. "told" means already passed to `hold`. */
  readonly #ready = new Map<Partition, "ready" | "told">();
  readonly #empty: EmptyPartitions;
  /** How many small pages have arrived since the last large one; see WIDER_TIMES. */
  #smallPages = 0;
  #retryMs = RETRY_MS;
  #dueAt: Millis = Infinity;

  constructor(
    env: Environment,
    forest: MerkleForest,
    replica: Pick<Replica, "merge">,
    exchange: Pick<TreeExchange, "start">,
    membership: Pick<LocalMembership, "hold">,
    empty: EmptyPartitions,
  ) {
    this.#env = env;
    this.#forest = forest;
    this.#replica = replica;
    this.#exchange = exchange;
    this.#membership = membership;
    this.#empty = empty;
  }

  /** Partitions that are being copied, their sources, and how many records have arrived. */
  get progress(): readonly {
    readonly partition: Partition;
    readonly source: NodeId | undefined;
    readonly records: number;
  }[] {
    return [...this.#copies.values()].map(({ partition, source, records }) => ({ partition, source, records }));
  }

  get memory(): unknown {
    return [this.#copies, this.#ready, this.#empty.memory, this.#smallPages, this.#retryMs, this.#dueAt];
  }

  /** Partitions that cannot be copied because all their sources are unreachable, with those sources. */
  get waitsFor(): ReadonlyMap<Partition, readonly NodeId[]> {
    const waits = new Map<Partition, readonly NodeId[]>();
    for (const partition of this.owed()) {
      const sources = this.#sources(partition);
      if (sources.length > 0 && !sources.some((node) => this.#env.reachable(node))) waits.set(partition, sources);
    }
    return waits;
  }

  /** Partitions that this node owns but does not hold. */
  owed(): Partition[] {
    const { ring, self } = this.#env;
    const own = ring === undefined ? undefined : memberOf(ring.view, self);
    if (ring === undefined || own === undefined) return [];
    const owed: Partition[] = [];
    for (let p = 0; p < ring.view.claims.length; p++) if (!holds(own, p) && ring.owns(self, p)) owed.push(p);
    return owed;
  }

  /** Handles a ring change: abandons partitions that are no longer owed, and starts on newly owed ones. */
  onRing(): void {
    const { ring, self } = this.#env;
    const own = ring === undefined ? undefined : memberOf(ring.view, self);
    if (ring === undefined || own === undefined) return;
    for (const partition of [...this.#copies.keys()]) if (!ring.owns(self, partition)) this.#end(partition);
    for (const partition of [...this.#ready.keys()])
      if (!ring.owns(self, partition) || holds(own, partition)) this.#ready.delete(partition);
    for (const copy of this.#copies.values()) {
      // A source refuses until it sees this node among the owners, which it may do now.
      copy.tried.clear();
      if (copy.source !== undefined && !this.#sources(copy.partition).includes(copy.source)) this.#failed(copy);
      if (copy.state === "idle") this.#tryNextSource(copy);
    }
    this.#empty.askAgain();
    this.#begin();
  }

  onTimer(): void {
    const { config } = this.#env;
    this.#dueAt = Infinity;
    this.#retryMs = Math.min(2 * this.#retryMs, config.transferTimeoutMs);
    this.#empty.askAgain();
    const givenUp = this.#missing().filter((partition) => this.#isGivenUp(partition));
    if (givenUp.length > 0) this.#finish(givenUp);
    for (const copy of this.#copies.values()) {
      if (copy.state === "reading" && silentMs(this.#env, copy.source!, copy.askedAt) >= config.transferTimeoutMs)
        this.#failed(copy);
      if (copy.state !== "idle") continue;
      // All reachable sources were tried, so start again with the first one.
      const isLeft = (node: NodeId) => !copy.tried.has(node) && this.#env.reachable(node);
      if (!this.#sources(copy.partition).some(isLeft)) copy.tried.clear();
      this.#tryNextSource(copy);
    }
    this.#begin();
  }

  onPeerDown(peer: NodeId): void {
    for (const copy of this.#copies.values()) {
      if (copy.source !== peer || copy.state !== "reading") continue;
      this.#failed(copy);
      this.#tryNextSource(copy);
    }
    this.#empty.onPeerDown(peer);
    this.#begin();
  }

  onPeerUp(peer: NodeId): void {
    for (const copy of this.#copies.values()) {
      copy.tried.delete(peer);
      if (copy.state === "idle") this.#tryNextSource(copy);
    }
    this.#begin();
  }

  /** Called when a slice of background work is available for a page. */
  onSlice(): void {
    for (const copy of this.#copies.values()) {
      if (copy.state !== "waiting" || this.#requestPage(copy, copy.next ?? "")) continue;
      this.#failed(copy);
      this.#tryNextSource(copy);
    }
    this.#begin();
  }

  onTreeReply(from: NodeId, reply: TreeReply): void {
    const empty = this.#empty.onReply(from, reply);
    if (empty === undefined) return;
    if (reply.refused.length > 0) this.#arm(this.#retryMs);
    // The ring may have changed since the request was sent.
    const owed = new Set(this.owed());
    this.#finish(empty.filter((partition) => owed.has(partition)));
  }

  onPage(from: NodeId, page: TransferPage): void {
    const copy = this.#bySent.get(page.request);
    if (copy === undefined) return this.#onLatePage(from, page);
    if (copy.source !== from || copy.state !== "reading" || copy.partition !== page.partition) return;
    if (page.outcome === "refused") {
      this.#failed(copy);
      this.#tryNextSource(copy);
      if (copy.source === undefined) this.#arm(this.#retryMs);
      return;
    }
    const { isEager, transferPageBytesMax } = this.#env.config;
    this.#smallPages = isEager && bytesOf(page) * WIDER_TIMES <= transferPageBytesMax ? this.#smallPages + 1 : 0;
    copy.state = "merging";
    copy.pending = page.records.length;
    copy.next = page.next;
    copy.records += page.records.length;
    const origin = { kind: "transfer", request: page.request } as const;
    for (const { key, set } of page.records) this.#replica.merge(key, set, "transfer", origin);
    if (copy.pending === 0) this.#pageDone(copy);
  }

  /** Keeps the records of a large page that has timed out, so that the next attempt compares trees and skips them. */
  #onLatePage(from: NodeId, page: TransferPage): void {
    const { partition, records } = page;
    if (!this.#copies.has(partition) || !this.#sources(partition).includes(from)) return;
    if (bytesOf(page) <= LARGE_BYTES) return;
    for (const { key, set } of records) this.#replica.merge(key, set, "transfer", { kind: "nobody" });
  }

  onCompletion(completion: Completion): void {
    const { origin } = completion;
    const copy = origin.kind === "transfer" ? this.#bySent.get(origin.request) : undefined;
    if (copy?.state !== "merging") return;
    if (completion.kind === "refused") this.#failed(copy);
    else if (completion.kind === "stored" && --copy.pending === 0) this.#pageDone(copy);
  }

  /** Called when an exchange ends. If it settled, this node has everything that the source had. */
  onExchanged(peer: NodeId, partition: Partition, settled: boolean, records: number): void {
    const copy = this.#copies.get(partition);
    if (copy?.source !== peer || copy.state !== "comparing") return;
    copy.records += records;
    if (settled) this.#copied(copy);
    else {
      this.#failed(copy);
      this.#tryNextSource(copy);
    }
  }

  /** Announces the partitions that are ready. */
  onAnnounceTimer(): void {
    const partitions = [...this.#ready].flatMap(([partition, state]) => (state === "ready" ? [partition] : []));
    if (partitions.length === 0) return;
    for (const partition of partitions) this.#ready.set(partition, "told");
    this.#membership.hold(partitions.sort((a, b) => a - b));
  }

  #begin(): void {
    const missing = this.#missing();
    if (missing.length === 0) {
      this.#empty.clear();
      this.#smallPages = 0;
      this.#retryMs = RETRY_MS;
      return;
    }
    const awaited = this.#empty.ask(
      missing.filter((partition) => !this.#copies.has(partition) && this.#forest.root(partition) === 0),
      (partition) => this.#sources(partition),
    );
    // One small page says little about the others, and a slow line would need long for many large ones.
    const { transfersInFlightMax: usual } = this.#env.config;
    const copiesMax = this.#smallPages >= usual ? WIDER_TIMES * usual : usual;
    const isBacklogged = ({ source }: Copy): boolean => source !== undefined && hasBacklog(this.#env, source);
    for (const partition of missing) {
      if ([...this.#copies.values()].filter(isBacklogged).length >= BACKLOGGED_MAX) break;
      if (this.#copies.size >= copiesMax) break;
      if (this.#copies.has(partition) || this.#ready.has(partition) || awaited.has(partition)) continue;
      const copy: Copy = {
        partition,
        tried: new Set(),
        source: undefined,
        state: "idle",
        request: undefined,
        askedAt: 0,
        pending: 0,
        next: undefined,
        records: 0,
      };
      this.#copies.set(partition, copy);
      this.#tryNextSource(copy);
    }
    const isOrphaned = missing.some((partition) => this.#isGivenUp(partition));
    if (this.#copies.size > 0 || this.#empty.isWaiting || isOrphaned) this.#arm(Infinity);
  }

  /** Owed partitions that are not copied yet. */
  #missing(): Partition[] {
    return this.owed().filter((partition) => !this.#ready.has(partition));
  }

  /** Makes the timer fire within `withinMs`, and always soon enough to detect an unresponsive source. */
  #arm(withinMs: Millis): void {
    const at = this.#env.now + Math.min(withinMs, this.#env.config.transferTimeoutMs / 2);
    if (at >= this.#dueAt) return;
    this.#dueAt = at;
    this.#env.timers.set("transfer", at);
  }

  /** The other quorum members, rotated so that different partitions start with different sources. */
  #sources(partition: Partition): NodeId[] {
    const { ring, self } = this.#env;
    const nodes = (ring?.preferenceList(partition).counted ?? []).filter((node) => node !== self);
    const first = nodes.length === 0 ? 0 : partition % nodes.length;
    return [...nodes.slice(first), ...nodes.slice(0, first)];
  }

  /** True if all holders of the partition are removed or dormant, so the local data is all that is available. */
  #isGivenUp(partition: Partition): boolean {
    const view = this.#env.ring?.view;
    return view !== undefined && lacksAMember(view) && !view.members.some((member) => holds(member, partition));
  }

  /** Starts copying from the next reachable source. */
  #tryNextSource(copy: Copy): void {
    const { partition, tried } = copy;
    const sources = this.#sources(partition);
    for (const source of sources) {
      if (tried.has(source) || !this.#env.reachable(source)) continue;
      tried.add(source);
      copy.source = source;
      if (this.#forest.root(partition) === 0) {
        if (this.#requestPage(copy, "")) return;
      } else {
        copy.state = "comparing";
        if (this.#exchange.start(source, [partition], "pull", { kind: "transfer" })) return;
        copy.state = "idle";
      }
    }
    copy.source = undefined;
  }

  #requestPage(copy: Copy, after: string): boolean {
    const { partition, source } = copy;
    if (source === undefined || !this.#env.reachable(source)) return false;
    // Each page needs a slice of background work here, and another one at the source.
    if (!this.#env.mayWork("transfer")) {
      copy.state = "waiting";
      copy.next = after;
      return true;
    }
    const request = this.#env.nextRequest();
    const bytesMax = this.#env.config.transferPageBytesMax;
    const asked = { kind: "transfer-request", request, partition, after, bytesMax } as const;
    if (!this.#env.send(source, asked, "background")) return false;
    assert(copy.request === undefined, "a partition has two page requests in flight");
    copy.request = request;
    copy.askedAt = this.#env.now;
    copy.state = "reading";
    this.#bySent.set(request, copy);
    return true;
  }

  /** Called when all records of the page are durable. Requests the next page, if any. */
  #pageDone(copy: Copy): void {
    const { next } = copy;
    this.#forget(copy);
    if (next === undefined) this.#copied(copy);
    else if (!this.#requestPage(copy, next)) this.#failed(copy);
  }

  #copied({ partition }: Copy): void {
    this.#finish([partition]);
  }

  /** Marks partitions as ready, because they have everything that their source had. */
  #finish(partitions: readonly Partition[]): void {
    const { now, timers } = this.#env;
    for (const partition of partitions) {
      this.#end(partition);
      if (!this.#ready.has(partition)) this.#ready.set(partition, "ready");
    }
    this.#begin();
    if (this.#missing().length === 0) timers.set("announce", now);
    else if (partitions.length > 0 && !timers.has("announce")) timers.set("announce", now + ANNOUNCE_MS);
  }

  #failed(copy: Copy): void {
    this.#forget(copy);
    copy.state = "idle";
    copy.source = undefined;
  }

  #forget(copy: Copy): void {
    if (copy.request !== undefined) this.#bySent.delete(copy.request);
    copy.request = undefined;
  }

  #end(partition: Partition): void {
    const copy = this.#copies.get(partition);
    if (copy !== undefined) this.#forget(copy);
    this.#copies.delete(partition);
  }
}

function bytesOf({ records }: TransferPage): number {
  return records.reduce((bytes, { set }) => bytes + recordBytes(set), 0);
}
