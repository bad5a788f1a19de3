/**
 * The server side of following keys. Sends this node's records in a window of keys, then each change as soon as it is
 * stored. A follower renews its leases periodically, which also reveals any changes that were lost in transit.
 *
 * States of a page: listing its keys (from the disk's index, unless the log of recent writes has them), then reading
 * their records.
 *
 * Limits: PAGES_MAX concurrent pages, plus `followedMax` for single keys; LEASES_FACTOR × `followedMax` leases. A page
 * ends once it has KEYS_PER_PAGE_MAX keys or `transferPageBytesMax` bytes. Records that the follower has do not count
 * (`known-ranges.ts`), until the page has read READ_FACTOR times as much.
 */

import { assert } from "../../base/assert.ts";
import type { HintIndex } from "../handoff/hint-index.ts";
import type { Completion, Environment } from "../protocol/environment.ts";
import {
  type Epoch,
  KEY_BYTES_MAX,
  type Key,
  type Millis,
  type NodeId,
  type Partition,
  type Ticket,
} from "../protocol/identifiers.ts";
import type {
  FollowEnd,
  FollowNews,
  FollowPage,
  FollowRenew,
  FollowRenewed,
  FollowRequest,
  FollowVersion,
} from "../protocol/message.ts";
import type { LogPosition, WriteLog } from "../repair/write-log.ts";
import { type DvvSet, equal } from "../replica/dvvset.ts";
import type { Replica } from "../replica/replica.ts";
import { type KeyRange, keysIn } from "../ring/key-range.ts";
import { emptyPage } from "./empty-page.ts";
import { partitionsOf, valueSender } from "./follow-sources.ts";
import { type KeyWindow, RENEWED_MAX, contains } from "./followed.ts";
import { PageRecords } from "./known-ranges.ts";
import { Leases, windowOf } from "./leases.ts";
import { WindowIndex } from "./window-index.ts";
import { recordBytes } from "../replica/record-size.ts";

const PAGES_MAX = 256;
const LEASES_FACTOR = 16;
const KEYS_PER_PAGE_MAX = 256;
/**
 * A follower fetches an announced version unless its value arrives at once, which a larger one does not on a slow line.
 * If its sender fails, the next renewal finds such a record.
 */
const ANNOUNCED_BYTES_MAX = 16_384;
const READ_FACTOR = 8;
/** How many records are read in the first batch, before their size is known. */
const FIRST_READS = 8;
/** A prefix followed by this string sorts after every key with that prefix. */
const BEYOND_ALL = "\uffff".repeat(KEY_BYTES_MAX / 2);

export interface FollowReplies {
  /** The requester may be this node. */
  reply(to: NodeId, reply: FollowPage | FollowRenewed, epoch: Epoch): void;
  tell(to: NodeId, news: FollowNews | FollowVersion | FollowRenewed): void;
}

export interface FollowServerActions extends FollowReplies {
  answersFor(partition: Partition): boolean;
  /** Whether a put of the key that this node began by `begunBy` is still on its way to the node's replica. */
  isSending(key: Key, to: NodeId, begunBy: Millis): boolean;
}

type OwnRequest = FollowRequest | FollowRenew | FollowEnd;

interface Page {
  readonly to: NodeId;
  readonly epoch: Epoch;
  readonly asked: FollowRequest;
  readonly content: PageRecords;
  /** The records that were read, including those that the follower has. */
  readonly found: { count: number; bytes: number };
  /** The key range requested from the disk. */
  range?: KeyRange;
  /** The keys still to be added, in order. Keys taken from the log include their position. */
  unread: readonly { readonly key: Key; readonly position?: LogPosition }[];
  /** How many of the `unread` keys are being read, and the results so far. */
  reading: number;
  readonly read: Map<Key, DvvSet | undefined>;
  /** The log position up to which the page is complete. */
  upTo: LogPosition;
  next: string | undefined;
}

export class FollowServer {
  readonly #env: Environment;
  readonly #log: WriteLog;
  readonly #replica: Pick<Replica, "read" | "isDamaged">;
  readonly #hints: HintIndex;
  readonly #node: FollowServerActions;
  readonly #pages = new Map<Ticket, Page>();
  #rangePages = 0;
  #lastLarge: { readonly key: Key; readonly set: DvvSet; readonly at: Millis } | undefined;
  readonly #leases: Leases;
  /** Undefined once the node has listed its hints. */
  #early: OwnRequest[] | undefined = [];

  constructor(
    env: Environment,
    log: WriteLog,
    replica: Pick<Replica, "read" | "isDamaged">,
    hints: HintIndex,
    actions: FollowServerActions,
  ) {
    this.#env = env;
    this.#log = log;
    this.#replica = replica;
    this.#hints = hints;
    this.#node = actions;
    this.#leases = new Leases(LEASES_FACTOR * env.config.followedMax);
  }

  get size(): number {
    return this.#pages.size;
  }

  get memory(): unknown {
    return { pages: this.#pages, leases: this.#leases.memory, early: this.#early };
  }

  /**
   * Takes a request of this node's own follower. Unlike a peer's, it can come before the node has listed its hints. A
   * key that was loaded then would be cached without them, and its next hint would overwrite the stored one.
   */
  onOwn(request: OwnRequest): void {
    if (this.#early !== undefined) {
      // The follower repeats a request that is dropped here.
      if (this.#early.push(request) > this.#env.config.followedMax) this.#early.shift();
    } else if (request.kind === "follow-end") this.onEnd(this.#env.self, request.id);
    else this.onMessage(this.#env.self, request);
  }

  onHintsListed(): void {
    const early = this.#early ?? [];
    this.#early = undefined;
    for (const request of early) this.onOwn(request);
  }

  onEnd(from: NodeId, id: number): void {
    this.#leases.release(from, id);
  }

  onMessage(from: NodeId, message: FollowRequest | FollowRenew): void {
    if (message.kind === "follow-request") this.#onRequest(from, message);
    else this.#onRenew(from, message);
  }

  #onRequest(from: NodeId, asked: FollowRequest): void {
    const { ring, config, now } = this.#env;
    const epoch = this.#env.epochOf(from);
    const isBusy = asked.isOneKey ? this.#pages.size >= PAGES_MAX + config.followedMax : this.#rangePages >= PAGES_MAX;
    if (ring === undefined || isBusy) return this.#node.reply(from, emptyPage(asked, "refused"), epoch);
    if (!this.#leases.renew(from, asked, now))
      return this.#node.reply(from, { ...emptyPage(asked, "refused"), isFull: true }, epoch);
    const window = windowOf(asked);
    const upTo = this.#log.head;
    const page: Page = {
      to: from,
      epoch,
      asked,
      content: new PageRecords(window, asked.since === undefined ? asked.known : undefined),
      found: { count: 0, bytes: 0 },
      unread: [],
      reading: 0,
      read: new Map(),
      upTo,
      next: undefined,
    };
    const ticket = this.#env.nextTicket();
    this.#pages.set(ticket, page);
    if (!asked.isOneKey) this.#rangePages++;
    if (asked.since !== undefined) {
      const { log, position } = asked.since;
      const { changes, uncovered } = this.#changesSince(position, partitionsOf(ring, window));
      if (log !== this.#log.id || uncovered.length > 0) return this.#end(ticket, page, "restart");
      page.unread = changes.filter(({ key }) => contains(window, key));
    } else if (asked.isOneKey) page.unread = asked.prefix === "" ? [] : [{ key: asked.prefix as Key }];
    else {
      page.range = rangeOf(window, asked.after, KEYS_PER_PAGE_MAX * (asked.known?.ranges.length ? READ_FACTOR : 1));
      return this.#env.emit({ kind: "list-keys", ticket, range: page.range });
    }
    this.#readOn(ticket, page);
  }

  /** Renews leases and reports the digests of the changes since their positions. Reads no records. */
  #onRenew(from: NodeId, { request, leases, values }: FollowRenew): void {
    const { ring, now } = this.#env;
    if (ring === undefined) return;
    const wanted = new Set(values);
    const renewed = leases.filter(
      (lease) => lease.log === this.#log.id && this.#leases.renew(from, lease, now, wanted),
    );
    const since = Math.min(this.#log.head, ...renewed.map(({ position }) => position));
    const everywhere = partitionsOf(ring, { prefix: "", isOneKey: false });
    const excerpt = this.#changesSince(since, everywhere);
    const uncovered = new Set(excerpt.uncovered);
    const covered = renewed.filter(({ prefix, isOneKey }) =>
      isOneKey ? !uncovered.has(ring.partitionOf(prefix as Key)) : uncovered.size === 0,
    );
    const windows = new WindowIndex();
    for (const lease of covered) windows.add(windowOf(lease));
    const changes = excerpt.changes.filter(({ key }) => windows.containing(key).length > 0);
    const current = new Set(changes.length > RENEWED_MAX ? [] : covered);
    const reply: FollowRenewed = {
      kind: "follow-renewed",
      request,
      changes: current.size === 0 ? [] : changes.map(({ key, digest }) => ({ key, digest })),
      stale: leases.filter((lease) => !current.has(lease)).map(({ window }) => window.id),
      serves: everywhere.filter((partition) => this.#node.answersFor(partition)),
      upTo: this.#log.head,
    };
    this.#node.reply(from, reply, this.#env.epochOf(from));
  }

  onListed(ticket: Ticket, listed: readonly Key[]): void {
    const page = this.#pages.get(ticket);
    if (page?.range === undefined) return;
    const keys = keysIn(page.range, [...listed, ...this.#hints.keys()]);
    page.unread = keys.map((key) => ({ key }));
    page.next = keys[page.range.countMax - 1];
    this.#readOn(ticket, page);
  }

  /** Handles the result of reading a key: its record joined with its hints. */
  onCompletion(completion: Completion): void {
    const { origin, key } = completion;
    const page = origin.kind === "follow" ? this.#pages.get(origin.ticket) : undefined;
    if (origin.kind !== "follow" || page === undefined || completion.kind !== "read") return;
    // Omit a corrupt record. Another replica has an intact copy, and repair will restore this one.
    if (completion.outcome === "failed" && !this.#replica.isDamaged(key))
      return this.#end(origin.ticket, page, "refused");
    page.read.set(key, completion.outcome === "found" ? completion.set : undefined);
    if (page.read.size === page.reading) this.#readOn(origin.ticket, page);
  }

  onFailed(ticket: Ticket): boolean {
    const page = this.#pages.get(ticket);
    if (page !== undefined) this.#end(ticket, page, "refused");
    return page !== undefined;
  }

  /** Notifies followers that a record or hint was stored. An unreachable follower catches up from the log later. */
  onStored(key: Key, set: DvvSet): void {
    const leases = this.#leases.on(key, this.#env.now);
    if (leases.length === 0) return;
    const isLarge = recordBytes(set) > ANNOUNCED_BYTES_MAX;
    if (isLarge && this.#isRepeat(key, set)) return;
    const partition = this.#env.ring?.partitionOf(key) ?? 0;
    // Hints are not in the log, so a follower could not fetch their values later. Always send the value.
    const isHint = this.#hints.targetsOf(key).size > 0;
    // Until a follower has chosen its senders, all holders send values. A node that is still copying is no holder.
    const isHolder = this.#node.answersFor(partition);
    // A large value is sent only by the holder that the follower will probably choose. If none does, it is fetched.
    const sendsFirst = (node: NodeId) => isHolder && (!isLarge || this.#isLikelySender(key, node));
    const wantsValue = new Map<NodeId, boolean>();
    for (const { node, prefix, values } of leases)
      if (!this.#env.reads(node, "follow-version")) this.#node.tell(node, { kind: "follow-news", prefix, key, set });
      else
        wantsValue.set(node, wantsValue.get(node) === true || isHint || (values?.has(partition) ?? sendsFirst(node)));
    for (const [node, isWanted] of wantsValue)
      if (isWanted || node === this.#env.self) this.#node.tell(node, { kind: "follow-news", prefix: "", key, set });
      else if (!isLarge) this.#node.tell(node, { kind: "follow-version", key, clock: set.clock });
  }

  #isLikelySender(key: Key, follower: NodeId): boolean {
    const counted = this.#env.listOf(key)?.counted ?? [];
    return valueSender(counted, follower, (node) => this.#env.reachable(node)) === this.#env.self;
  }

  /** A former owner stores one put as a hint for each owner, all at once. */
  #isRepeat(key: Key, set: DvvSet): boolean {
    const last = this.#lastLarge;
    this.#lastLarge = { key, set, at: this.#env.now };
    return last?.key === key && last.at === this.#env.now && equal(last.set, set);
  }

  #changesSince(
    since: LogPosition,
    partitions: readonly Partition[],
  ): Pick<ReturnType<WriteLog["since"]>, "changes" | "uncovered"> {
    if (since === this.#log.head) return { changes: [], uncovered: [] };
    return this.#log.since(new Map(partitions.map((partition) => [partition, since])), Infinity, Infinity);
  }

  /** Adds the records just read to the page, then reads as many more keys as are likely to fit. */
  #readOn(ticket: Ticket, page: Page): void {
    const { transferPageBytesMax } = this.#env.config;
    const { content, found } = page;
    for (const [i, { key, position }] of page.unread.slice(0, page.reading).entries()) {
      const set = page.read.get(key);
      const end = content.endBefore(key);
      if (end !== undefined) return this.#end(ticket, { ...page, next: end }, "page");
      if (set !== undefined) {
        content.add(key, set);
        found.count++;
        found.bytes += recordBytes(set);
      }
      const bytes = Math.max(content.bytes, found.bytes / READ_FACTOR);
      const isFull = content.records.length >= KEYS_PER_PAGE_MAX || bytes >= transferPageBytesMax;
      if (!isFull || i === page.unread.length - 1) continue;
      page.next = position === undefined ? key : "";
      page.upTo = position ?? page.upTo;
      return this.#end(ticket, page, "page");
    }
    page.unread = page.unread.slice(page.reading);
    if (page.unread.length === 0) return this.#end(ticket, page, "page");
    const fitting = Math.ceil(((transferPageBytesMax - content.bytes) * found.count) / Math.max(1, found.bytes));
    const keys = page.unread.slice(0, Math.min(fitting || FIRST_READS, KEYS_PER_PAGE_MAX - content.records.length));
    page.reading = keys.length;
    page.read.clear();
    for (const { key } of keys) this.#replica.read(key, { kind: "follow", ticket, key });
  }

  /**
   * Whether a first page would queue a large record behind its own put. The follower asks again, and by then knows the
   * record. Puts that began after the lease do not count, or a steady writer would never send the page.
   */
  #repeatsPut(to: NodeId, asked: FollowRequest, { records }: PageRecords): boolean {
    if (asked.since !== undefined || asked.after !== "" || !this.#env.reads(to, "still-working")) return false;
    const begunAt = this.#leases.begunAt(to, asked);
    return records.some(
      ({ key, set }) => recordBytes(set) > ANNOUNCED_BYTES_MAX && this.#node.isSending(key, to, begunAt),
    );
  }

  #end(ticket: Ticket, { to, epoch, asked, content, upTo, next }: Page, outcome: FollowPage["outcome"]): void {
    const { ring } = this.#env;
    const wasOpen = this.#pages.delete(ticket);
    assert(wasOpen, "a follow page ended twice");
    if (!asked.isOneKey) this.#rangePages--;
    if (outcome === "page" && this.#repeatsPut(to, asked, content)) outcome = "refused";
    const page = { ...emptyPage(asked, outcome), log: this.#log.id };
    if (outcome !== "page" || ring === undefined) return this.#node.reply(to, page, epoch);
    // A protocol 3 follower checks all partitions, even when it follows a single key.
    const partitions = partitionsOf(ring, {
      prefix: asked.prefix,
      isOneKey: asked.isOneKey && asked.window !== undefined,
    });
    const serves = partitions.filter((partition) => this.#node.answersFor(partition));
    const { records, same } = content;
    this.#node.reply(to, { ...page, records, ...(same && { same }), next, serves, upTo }, epoch);
  }
}

/** The key range of the page after the key `last`, or of the first page if `last` is empty. */
function rangeOf({ prefix, after, until, reverse = false, limit }: KeyWindow, last: string, keysMax: number): KeyRange {
  const start = last || after;
  // No key lies between a key and the same key followed by U+0000.
  const lowest = (reverse ? until : start && `${start}\0`) ?? "";
  const end = prefix + BEYOND_ALL;
  const highest = (reverse ? start : until && `${until}\0`) ?? end;
  // A window with a small limit needs a second page only if it ran into deleted keys, and there may be many of those,
  // so later pages are full size.
  const countMax = Math.min(keysMax, last === "" ? (limit ?? Infinity) : Infinity);
  return { from: lowest > prefix ? lowest : prefix, before: highest < end ? highest : end, reverse, countMax };
}
