/**
 * Reads all of the cluster's data for one partition, for an archive or a point-in-time read, while writes continue. The
 * caller consumes the result page by page. Attempts are repeated until one is complete or the deadline passes. States
 * of an attempt:
 *
 *   hints      every member sends its hints
 *   records    quorum members send their records: one leads, and the others send only what differs from its pages
 *   copies     in place of records: the same from every member, whether or not it holds the partition
 *   history    every member sends its replaced records, if the caller requested them
 *   done       the caller is told which members were not read and which writes are guaranteed to be included
 *   pausing    too many members could not be read, or the quorum members changed
 *
 * Limits: PARTS_MAX partitions. Each buffers BATCH_RECORDS_MAX records or BATCH_PAGES_MAX pages, plus one page per
 * member.
 */

import type { Gathered, GatheredRecord, Gathering } from "./partition-read.ts";
import type { Key, Millis, NodeId, Partition, RequestId } from "../../dynamo/protocol/identifiers.ts";
import { type Digest, recordDigest } from "../../dynamo/repair/merkle-forest.ts";
import { isDormant, isGone, isKeeper, presentMembers } from "../../dynamo/membership/membership.ts";
import { hasReadSoleServer, soleHistoryFrom } from "../../dynamo/membership/sole-server.ts";
import type { ArchivePage, ArchiveRequest, ArchiveStore } from "../../dynamo/protocol/message.ts";
import type { Environment } from "../../dynamo/protocol/environment.ts";
import { hasBacklog, silentMs } from "../../dynamo/load/silence.ts";
import type { PartitionReadServer } from "./partition-read-server.ts";

const PARTS_MAX = 64;
/** A caller that has not requested a page for this long is presumed gone. */
const IDLE_MS = 600_000;
const TICK_MS = 250;
const RETRY_MS = 400;
const PAUSE_MS = 1_000;
/** The maximum batch size delivered to the caller. */
const BATCH_RECORDS_MAX = 1_024;
const BATCH_PAGES_MAX = 4;
/** Maximum tries per page and member. */
const TRIES_MAX = 3;

export interface PartitionReaderActions {
  /**
   * Delivers a page or the final result. Concurrent writes may be missing. Pages from abandoned attempts stay valid.
   */
  gathered(request: RequestId, what: Gathered): void;
}

interface PendingRequest {
  readonly request: RequestId;
  readonly after: string;
  readonly askedAt: Millis;
}

interface Part {
  /** The id of the caller's request. */
  readonly request: RequestId;
  readonly wanted: Gathering;
  deadline: Millis;
  askedAt: Millis;
  /** True while the caller is waiting for a page. */
  wantsPage: boolean;
  attempts: number;
  beganAt: Millis;
  pausedUntil: Millis | undefined;
  /** Index in `wanted.stores`. */
  step: number;
  members: ReadonlySet<NodeId>;
  /** The quorum members of the partition. */
  quorum: ReadonlySet<NodeId>;
  /** Members that failed too often and are skipped for the rest of this attempt. */
  readonly silent: Set<NodeId>;
  readonly incomplete: Set<NodeId>;
  /** For each member, the time from which its history is complete. */
  readonly coveredFrom: Map<NodeId, Millis>;
  /** True if the members or quorum members have changed since the attempt began. */
  stale: boolean;
  /** Members that have more to send for this window, each with the address to resume after. */
  readonly remaining: Map<NodeId, string>;
  readonly asked: Map<NodeId, PendingRequest>;
  readonly tries: Map<NodeId, number>;
  /** When to retry each member that refused. It may have hit its per-peer rate limit. */
  readonly retryAt: Map<NodeId, Millis>;
  /**
   * The member whose pages define the windows for the others. Undefined for hints and history, which use no windows.
   */
  lead: NodeId | undefined;
  /** The window starts after `from` and ends at `through`, or at the end of the partition if that is undefined. */
  from: string;
  through: string | undefined;
  known: readonly { readonly key: Key; readonly digest: Digest }[];
  records: GatheredRecord[];
}

export class PartitionReader {
  readonly #env: Environment;
  /** Reads this node's own data. */
  readonly #server: Pick<PartitionReadServer, "onRequest">;
  readonly #node: PartitionReaderActions;
  readonly #parts = new Map<RequestId, Part>();
  readonly #bySent = new Map<RequestId, { readonly part: Part; readonly node: NodeId }>();

  constructor(env: Environment, server: Pick<PartitionReadServer, "onRequest">, actions: PartitionReaderActions) {
    this.#env = env;
    this.#server = server;
    this.#node = actions;
  }

  get size(): number {
    return this.#parts.size;
  }

  /** True while the partition is being read, which means that the caller is still merging its pages. */
  concerns(partition: Partition): boolean {
    return [...this.#parts.values()].some(({ wanted }) => wanted.partition === partition);
  }

  get memory(): unknown {
    return this.#parts;
  }

  /** Starts a read. The first page is delivered when it is ready. */
  start(request: RequestId, wanted: Gathering): void {
    const { ring, now } = this.#env;
    if (this.#parts.size >= PARTS_MAX) this.#forgetIdle(IDLE_MS / 10);
    const ready = ring !== undefined && wanted.partition < ring.view.claims.length;
    if (!ready || this.#parts.size >= PARTS_MAX) {
      this.#node.gathered(request, { outcome: "failed", code: ready ? "overloaded" : "not-ready" });
      return;
    }
    const part: Part = {
      request,
      wanted,
      deadline: now + wanted.timeoutMs,
      askedAt: now,
      wantsPage: true,
      attempts: 0,
      beganAt: now,
      pausedUntil: undefined,
      step: 0,
      members: new Set(),
      quorum: new Set(),
      silent: new Set(),
      incomplete: new Set(),
      coveredFrom: new Map(),
      stale: false,
      remaining: new Map(),
      asked: new Map(),
      tries: new Map(),
      retryAt: new Map(),
      lead: undefined,
      from: "",
      through: undefined,
      known: [],
      records: [],
    };
    this.#parts.set(request, part);
    this.#begin(part);
    this.#advance(part);
  }

  /** Called when the caller has processed a page and wants the next. */
  more(request: RequestId): void {
    const part = this.#parts.get(request);
    if (part === undefined) {
      this.#node.gathered(request, { outcome: "failed", code: "not-ready" });
      return;
    }
    part.wantsPage = true;
    part.askedAt = this.#env.now;
    this.#advance(part);
  }

  /** Called when the caller cancels the read. */
  onAbandoned(request: RequestId): void {
    const part = this.#parts.get(request);
    if (part !== undefined) this.#end(part);
  }

  onPage(from: NodeId, page: ArchivePage): void {
    const sent = this.#bySent.get(page.request);
    if (sent?.node !== from) return;
    const { part } = sent;
    const after = part.asked.get(from)?.after ?? "";
    this.#bySent.delete(page.request);
    part.asked.delete(from);
    if (page.counted.some((node) => !part.quorum.has(node))) part.stale = true;
    if (page.outcome === "refused") this.#failed(part, from, after);
    else this.#take(part, from, page);
    this.#advance(part);
  }

  onTimer(): void {
    const { config } = this.#env;
    this.#forgetIdle(IDLE_MS);
    for (const part of [...this.#parts.values()]) {
      for (const [node, { request, askedAt, after }] of [...part.asked]) {
        if (hasBacklog(this.#env, node)) this.#onProgress(part);
        if (silentMs(this.#env, node, askedAt) < config.transferTimeoutMs) continue;
        part.asked.delete(node);
        this.#bySent.delete(request);
        this.#failed(part, node, after);
      }
      this.#advance(part);
    }
  }

  /** The time that pages spend on a slow line counts neither as waiting for a member nor as the caller's absence. */
  #onProgress(part: Part): void {
    const { now } = this.#env;
    // Only the first attempt extends the deadline, or attempts that fail after a long download would never end.
    if (part.attempts === 1) part.deadline = now + part.wanted.timeoutMs;
    // The caller reads one partition after the other, so the parts that it has opened ahead wait for this one.
    for (const other of this.#parts.values()) other.askedAt = now;
  }

  onPeerDown(peer: NodeId): void {
    for (const part of [...this.#parts.values()]) {
      const ask = part.asked.get(peer);
      if (ask === undefined) continue;
      part.asked.delete(peer);
      this.#bySent.delete(ask.request);
      this.#failed(part, peer, ask.after);
      this.#advance(part);
    }
  }

  onRing(): void {
    for (const part of this.#parts.values()) {
      const { members, quorum } = this.#currentMembers(part.wanted.partition);
      if (!isSubset(members, part.members) || !isSubset(quorum, part.quorum)) part.stale = true;
    }
  }

  #currentMembers(partition: Partition): { readonly members: Set<NodeId>; readonly quorum: Set<NodeId> } {
    const { ring } = this.#env;
    return {
      members: new Set(ring === undefined ? [] : presentMembers(ring.view).map(({ node }) => node)),
      quorum: new Set(ring?.preferenceList(partition).counted),
    };
  }

  /** Starts a new attempt from the beginning. */
  #begin(part: Part): void {
    const { members, quorum } = this.#currentMembers(part.wanted.partition);
    part.attempts++;
    part.beganAt = this.#env.now;
    part.pausedUntil = undefined;
    part.members = members;
    part.quorum = quorum;
    part.silent.clear();
    part.incomplete.clear();
    part.coveredFrom.clear();
    part.stale = false;
    this.#env.note({ what: "gather-began", partition: part.wanted.partition, attempt: part.attempts });
    this.#enter(part, 0);
  }

  /**
   * Moves on to the store at index `step`. Hints are read before records: a hint is dropped only once its owner has
   * stored it durably, so a hint that is gone will be found in a record. For the same reason, records are read before
   * the history.
   */
  #enter(part: Part, step: number): void {
    part.step = step;
    part.lead = undefined;
    part.from = "";
    part.through = undefined;
    part.known = [];
    part.remaining.clear();
    part.tries.clear();
    // Quorum members send records window by window; all members send hints and history independently.
    const store = part.wanted.stores[step];
    if (store === undefined) return;
    if (hasWindows(store)) this.#openWindow(part, "");
    else for (const node of this.#senders(part)) part.remaining.set(node, "");
  }

  #senders(part: Part): NodeId[] {
    const nodes = part.wanted.stores[part.step] === "records" ? part.quorum : part.members;
    return [...nodes].filter((node) => !part.silent.has(node));
  }

  /** Opens the next window of records, starting after `from`. The lead member's page determines where it ends. */
  #openWindow(part: Part, from: string): void {
    const { self } = this.#env;
    const senders = this.#senders(part);
    const lead = senders.includes(part.lead ?? self) ? (part.lead ?? self) : senders[0];
    part.lead = lead;
    part.from = from;
    part.through = undefined;
    part.known = [];
    if (lead !== undefined) part.remaining.set(lead, from);
  }

  #take(part: Part, from: NodeId, page: ArchivePage): void {
    part.tries.delete(from);
    if (page.damaged > 0) part.incomplete.add(from);
    const store = part.wanted.stores[part.step];
    if (store === "history") part.coveredFrom.set(from, page.coveredFrom);
    // A page may omit records that the requester already has, so append to the earlier records.
    part.records.push(...page.records);
    if (part.lead !== from || !hasWindows(store)) {
      if (page.next !== undefined) part.remaining.set(from, page.next);
      return;
    }
    part.through = page.next;
    part.known = page.records.map(({ key, set }) => ({ key, digest: recordDigest(key, set) }));
    for (const node of this.#senders(part)) if (node !== from) part.remaining.set(node, part.from);
  }

  #failed(part: Part, node: NodeId, after: string): void {
    const tries = (part.tries.get(node) ?? 0) + 1;
    part.tries.set(node, tries);
    part.retryAt.set(node, this.#env.now + tries * RETRY_MS);
    if (tries >= TRIES_MAX || !this.#env.reachable(node)) this.#silence(part, node);
    else part.remaining.set(node, after);
  }

  #silence(part: Part, node: NodeId): void {
    part.silent.add(node);
    part.remaining.delete(node);
    // If the window is not open yet, another member takes the lead. Otherwise the remaining members complete it.
    if (part.lead === node) part.lead = undefined;
  }

  /** Makes as much progress as possible, until the read has to wait for replies or for the caller. */
  #advance(part: Part): void {
    for (;;) {
      if (!this.#parts.has(part.request)) return;
      if (part.pausedUntil !== undefined) {
        if (part.pausedUntil > this.#env.now) break;
        this.#begin(part);
      }
      if (part.asked.size > 0) break;
      if (this.#shouldRetry(part)) {
        part.remaining.clear();
        part.pausedUntil = this.#env.now + PAUSE_MS;
        continue;
      }
      const store = part.wanted.stores[part.step];
      // Deliver the whole window at once, so that all replicas' versions of a key arrive together, unless the batch
      // grows too large.
      if (part.records.length > 0 && (part.remaining.size === 0 || this.#isLarge(part))) {
        if (!part.wantsPage) break;
        part.wantsPage = false;
        const { records } = part;
        part.records = [];
        this.#node.gathered(part.request, { outcome: "page", records });
        break;
      }
      if (!part.wantsPage) break;
      if (part.remaining.size > 0) {
        const due = [...part.remaining].filter(([node]) => (part.retryAt.get(node) ?? 0) <= this.#env.now);
        if (due.length === 0) break;
        for (const [node, after] of due) this.#requestPage(part, node, after);
      } else if (store === undefined) {
        this.#finish(part);
        return;
      } else if (hasWindows(store) && part.lead === undefined && this.#senders(part).length > 0)
        this.#openWindow(part, part.from);
      else if (hasWindows(store) && part.through !== undefined) this.#openWindow(part, part.through);
      else this.#enter(part, part.step + 1);
    }
    if (this.#parts.size > 0 && !this.#env.timers.has("gather"))
      this.#env.timers.set("gather", this.#env.now + TICK_MS);
  }

  #isLarge({ records }: Part): boolean {
    if (records.length >= BATCH_RECORDS_MAX) return true;
    let bytes = 0;
    for (const { set } of records) for (const { value } of set.siblings) bytes += value?.length ?? 0;
    return bytes >= BATCH_PAGES_MAX * this.#env.config.transferPageBytesMax;
  }

  /** True if this attempt cannot become complete and there is time for another. */
  #shouldRetry(part: Part): boolean {
    // Retrying does not help if the history was pruned.
    const unread = this.#unreadNow(part);
    const isFailed = part.stale || this.#covers(part, unread) > this.#demanded(part);
    const isHopeless = this.#covers(part, new Set()) > this.#demanded(part);
    return isFailed && !isHopeless && this.#env.now < part.deadline;
  }

  /**
   * The smallest write quorum whose writes are guaranteed to be included if the members in `unread` could not be read
   * completely.
   *
   * Each acknowledgement corresponds to one replica: a quorum member's record, or a hint for that member. An unread
   * member hides at most one replica. However, if some quorum member was not read, there may be members that this node
   * does not know about yet. The result then guarantees only what a get with the same number of replies would: it
   * includes the writes whose quorums intersect the members that were read.
   */
  #covers(part: Part, unread: ReadonlySet<NodeId>): number {
    if (this.#soleServerFrom(part, unread) !== undefined) return unread.size + 1;
    const { quorum } = part;
    const { n = 1 } = this.#env.ring?.view.parameters ?? {};
    const read = [...quorum].filter((node) => !unread.has(node)).length;
    const byQuorum = read === quorum.size ? 1 : Math.max(n, quorum.size) - read + 1;
    return Math.max(unread.size + 1, byQuorum);
  }

  /** If one of two servers stands for both in this read, the earliest moment for which it does. */
  #soleServerFrom({ quorum, wanted }: Part, unread: ReadonlySet<NodeId>): Millis | undefined {
    const view = this.#env.ring?.view;
    if (!view || unread.size === 0 || !hasReadSoleServer(view, [...quorum], (node) => !unread.has(node)))
      return undefined;
    if (!wanted.stores.includes("history")) return 0;
    const from = soleHistoryFrom(view);
    return wanted.w === undefined && wanted.moment >= from ? from : undefined;
  }

  #demanded({ wanted }: Part): number {
    return wanted.w ?? this.#env.ring?.view.parameters.w ?? 1;
  }

  /** Members that could not be read completely, but for which another attempt may succeed. */
  #unreadNow(part: Part): Set<NodeId> {
    const { members, quorum } = this.#currentMembers(part.wanted.partition);
    const unknown = [...members, ...quorum].filter((node) => !part.members.has(node) && !part.quorum.has(node));
    return new Set([...part.silent, ...part.incomplete, ...unknown]);
  }

  #unread(part: Part): Set<NodeId> {
    const late = [...part.coveredFrom].filter(([, from]) => from > part.wanted.moment).map(([node]) => node);
    return new Set([...this.#unreadNow(part), ...late, ...this.#departed(part).keys()]);
  }

  /** Members that have left since the requested time, with their departure times. Their history is gone. */
  #departed({ wanted, coveredFrom, quorum }: Part): Map<NodeId, Millis> {
    const departed = new Map<NodeId, Millis>();
    if (!wanted.stores.includes("history")) return departed;
    const members = this.#env.ring?.view.members ?? [];
    // A server that keeps the partition was sent every write, so its history covers that of dormant members.
    const hasKeeper = members.some((each) => isKeeper(each) && coveredFrom.has(each.node) && quorum.has(each.node));
    for (const member of members) {
      if (hasKeeper && isDormant(member)) continue;
      const { at = 0 } = member.departure ?? {};
      if (isGone(member) && at >= wanted.moment) departed.set(member.node, at);
    }
    return departed;
  }

  #requestPage(part: Part, node: NodeId, after: string): void {
    const { ring, self, config, now } = this.#env;
    const { partition, stores, prefix, moment } = part.wanted;
    const store = stores[part.step];
    part.remaining.delete(node);
    if (ring === undefined || store === undefined) return;
    const request = this.#env.nextRequest();
    const { through, known } = part;
    const bytesMax = config.transferPageBytesMax;
    const asked: ArchiveRequest = {
      kind: "archive-request",
      request,
      ring: ring.digest,
      partition,
      store,
      prefix,
      moment,
      after,
      through: part.lead === node ? undefined : through,
      bytesMax,
      known: part.lead === node ? [] : known,
    };
    part.asked.set(node, { request, after, askedAt: now });
    this.#bySent.set(request, { part, node });
    if (node === self) this.#server.onRequest(self, asked, stores.includes("copies"));
    else if (!this.#env.send(node, asked, "background")) {
      part.asked.delete(node);
      this.#bySent.delete(request);
      this.#silence(part, node);
    }
  }

  #finish(part: Part): void {
    const { wanted, members, quorum, attempts, beganAt } = part;
    const unread = this.#unread(part);
    const gone = [...this.#departed(part).values()].map((at) => at + 1);
    const late = [...part.coveredFrom.values(), ...gone].sort((a, b) => b - a);
    // Up to `spare` of the members that were read may lack history. The next member in order determines the time from
    // which the result is complete.
    const spare = Math.max(0, this.#demanded(part) - 1 - this.#unreadNow(part).size);
    const coversW = this.#covers(part, unread);
    this.#end(part);
    this.#node.gathered(part.request, {
      outcome: "done",
      part: {
        partition: wanted.partition,
        members: [...new Set([...members, ...quorum])].sort(),
        unread: [...unread].sort(),
        coversW,
        attempts,
        elapsedMs: this.#env.now - beganAt,
        coveredFrom: Math.max(late[spare] ?? late.at(-1) ?? 0, this.#soleServerFrom(part, unread) ?? 0),
      },
    });
  }

  #forgetIdle(idleMs: Millis): void {
    for (const part of [...this.#parts.values()])
      if (!part.wantsPage && this.#env.now - part.askedAt > idleMs) this.#end(part);
  }

  #end(part: Part): void {
    for (const { request } of part.asked.values()) this.#bySent.delete(request);
    this.#parts.delete(part.request);
    if (this.#parts.size === 0) this.#env.timers.clear("gather");
  }
}

const hasWindows = (store: ArchiveStore | undefined): boolean => store === "records" || store === "copies";

function isSubset<T>(some: ReadonlySet<T>, all: ReadonlySet<T>): boolean {
  for (const item of some) if (!all.has(item)) return false;
  return true;
}
