/**
 * Reads a page of a window from this node's records and hints. States of a page: listing its keys in the disk's index,
 * unless they are given, and then reading their records. Small records that come with the listing bypass the key
 * cache. One that changes after the listing is in the follower's lease, like any change after the page.
 *
 * Limits: a page ends with `transferPageBytesMax` bytes, or as `SIZES` says. Records that are not sent, for example
 * because the follower has them (`known-ranges.ts`), count only towards what the page may read.
 */

import { assert } from "../../../base/assert.ts";
import type { HintIndex } from "../../dynamo/handoff/hint-index.ts";
import type { DiskOwner } from "../../dynamo/protocol/disk-owner.ts";
import type { Completion, Environment } from "../../dynamo/protocol/environment.ts";
import type { Key, Millis, Ticket } from "../../dynamo/protocol/identifiers.ts";
import type { LogPosition } from "../../dynamo/repair/write-log.ts";
import { type DvvSet, isDeleted } from "../../dynamo/replica/dvvset.ts";
import { recordBytes } from "../../dynamo/replica/record-size.ts";
import type { Replica } from "../../dynamo/replica/replica.ts";
import { type KeyRange, keysIn } from "../../dynamo/ring/key-range.ts";
import { rangeOf, tombstonesMax } from "./followed.ts";
import { PageRecords } from "./known-ranges.ts";
import type { PageOrder, PageRead } from "./page-order.ts";

/** Pages for light clients are larger, because their round trips are longer. This node's own need no link. */
const SIZES = {
  member: { records: 256, readKeys: 2_048, sendFactor: 1, readFactor: 8 },
  own: { records: 2_048, readKeys: 2_048, sendFactor: 8, readFactor: 8 },
  client: { records: 1_024, readKeys: 8_192, sendFactor: 1, readFactor: 32 },
};
/** How many keys are listed or read at once, which bounds the work of one step. */
const BATCH_KEYS = 256;
/** How many records are read in the first batch, before their size is known. */
const FIRST_READS = 8;

type PageReplica = Pick<Replica, "read" | "isDamaged">;

export type NewPageReader = <Order extends PageOrder>(
  ended: (order: Order, page: PageRead) => void,
) => PageReader<Order>;

interface Page<Order> extends PageRead {
  readonly order: Order;
  /** The key range requested from the disk. */
  range?: KeyRange;
  /** The keys still to be added, in order. */
  unread: readonly { readonly key: Key; readonly position?: LogPosition }[];
  /** The records that came with the listing. */
  listed: ReadonlyMap<Key, DvvSet> | undefined;
  /** How many of the `unread` keys are being read, and the results so far. */
  reading: number;
  readonly read: Map<Key, DvvSet | undefined>;
  /** How many more keys that are not deleted fill the window. */
  missing: number;
  /** How many deleted keys a listing for this node has, or one for a light client has left out. */
  tombstones: number;
}

export class PageReader<Order extends PageOrder> implements DiskOwner {
  readonly #env: Environment;
  readonly #replica: PageReplica;
  readonly #hints: HintIndex;
  readonly #ended: (order: Order, page: PageRead) => void;
  readonly pages = new Map<Ticket, Page<Order>>();
  /** How many of the pages are of lists. */
  lists = 0;
  /** When the disk last answered, or was asked after a pause. */
  progressAt: Millis = 0;

  constructor(env: Environment, replica: PageReplica, hints: HintIndex, ended: (order: Order, page: PageRead) => void) {
    this.#env = env;
    this.#replica = replica;
    this.#hints = hints;
    this.#ended = ended;
  }

  start(order: Order): void {
    const { asked, window, changes, client } = order;
    const isFirst = changes === undefined && asked.after === "";
    const page: Page<Order> = {
      order,
      content: new PageRecords(window, changes === undefined ? asked.known : undefined),
      found: { count: 0, bytes: 0 },
      outcome: "whole",
      next: undefined,
      unread: changes ?? (asked.isOneKey && asked.prefix !== "" ? [{ key: asked.prefix as Key }] : []),
      listed: undefined,
      reading: 0,
      tombstones: 0,
      read: new Map(),
      missing:
        client !== undefined && isFirst && asked.window.until === undefined ? (window.limit ?? Infinity) : Infinity,
    };
    const ticket = this.#env.nextTicket();
    if (this.pages.size === 0) this.progressAt = this.#env.now;
    this.pages.set(ticket, page);
    if (!asked.isOneKey) this.lists++;
    if (changes !== undefined || asked.isOneKey) this.#readOn(ticket, page);
    else this.#list(ticket, page, asked.after);
  }

  onListed(ticket: Ticket, listed: readonly Key[], sets?: ReadonlyMap<Key, DvvSet>, omittedUntil?: Millis): void {
    const page = this.pages.get(ticket);
    if (page?.range === undefined) return;
    this.progressAt = this.#env.now;
    if (omittedUntil !== undefined) page.omittedUntil = Math.max(page.omittedUntil ?? 0, omittedUntil);
    const others = [...this.#hints.keys(), ...(page.order.client?.otherKeys ?? [])];
    const keys = others.length === 0 ? listed : keysIn(page.range, [...listed, ...others]);
    // A light client takes its page for the whole truth, so its records must be as fresh as possible.
    page.listed = page.order.client === undefined ? sets : undefined;
    page.unread = keys.filter((key) => page.order.skips?.(key) !== true).map((key) => ({ key }));
    page.next = keys[page.range.countMax - 1];
    this.#readOn(ticket, page);
  }

  /** Handles the result of reading a key: its record joined with its hints. */
  onCompletion(completion: Completion): void {
    const { origin, key } = completion;
    const page = origin.kind === "follow" ? this.pages.get(origin.ticket) : undefined;
    if (origin.kind !== "follow" || page === undefined || completion.kind !== "read") return;
    if (completion.outcome === "failed") {
      if (!this.#replica.isDamaged(key)) return this.onFailed(origin.ticket);
      page.outcome = "corrupt";
    }
    page.read.set(key, completion.outcome === "found" ? completion.set : undefined);
    if (page.read.size < page.reading) return;
    this.progressAt = this.#env.now;
    this.#readOn(origin.ticket, page);
  }

  onFailed(ticket: Ticket): void {
    const page = this.pages.get(ticket);
    if (page !== undefined) this.#end(ticket, { ...page, outcome: "failed" });
  }

  #list(ticket: Ticket, page: Page<Order>, after: string): void {
    const { asked, window, client, isOwn, omits } = page.order;
    // Filtering makes a server's disk read the records that it lists, which pays off only once there are tombstones.
    const isFiltered = client?.omitsDeleted === true && page.tombstones >= tombstonesMax(window);
    const omitsDeletedIn = isFiltered ? [true] : page.order.omitsDeletedIn;
    const isCompared = client === undefined && (asked.known?.ranges.length ?? 0) > 0;
    page.reading = 0;
    // The disk decodes the small records that it lists, and this node's own follower may need only a few more.
    const isLong = isOwn === true ? (window.limit ?? Infinity) > BATCH_KEYS : isCompared || omits !== undefined;
    const range = (page.range = rangeOf(window, after, isLong ? SIZES.member.readKeys : BATCH_KEYS));
    this.#env.askDisk(this, { kind: "list-keys", ticket, range, ...(omitsDeletedIn && { omitsDeletedIn }) });
  }

  /** Adds the records just read to the page, then reads as many more keys as are likely to fit. */
  #readOn(ticket: Ticket, page: Page<Order>): void {
    const { transferPageBytesMax } = this.#env.config;
    const { content, found, order } = page;
    const size = SIZES[order.client !== undefined ? "client" : order.isOwn === true ? "own" : "member"];
    const isListing = order.isOwn === true && order.changes === undefined;
    const isFull = () =>
      // This node's own pages are large, and its follower may want to do without tombstones from here on.
      (isListing && page.tombstones >= tombstonesMax(order.window) && order.asked.window.limit !== undefined) ||
      content.records.length >= size.records ||
      found.count >= size.readKeys ||
      Math.max(content.bytes / size.sendFactor, found.bytes / size.readFactor) >= transferPageBytesMax;
    for (const [i, { key, position }] of page.unread.slice(0, page.reading).entries()) {
      const end = content.endBefore(key);
      if (end !== undefined) return this.#end(ticket, { ...page, next: end });
      const own = page.read.get(key);
      if (own !== undefined) {
        found.count++;
        found.bytes += recordBytes(own);
      }
      const set = order.client === undefined ? own : order.client.recordOf(key, own);
      if (set === undefined && own !== undefined) page.tombstones++;
      const isTombstone = set !== undefined && isDeleted(set);
      if (isTombstone && order.omits?.(key) === true)
        page.omittedUntil = Math.max(page.omittedUntil ?? 0, ...set.siblings.map(({ at }) => Math.ceil(at)));
      else if (set !== undefined) {
        content.add(key, set);
        if (isTombstone && isListing) page.tombstones++;
      }
      if (set !== undefined && !isTombstone && --page.missing === 0)
        return this.#end(ticket, { ...page, next: undefined, until: key });
      if (isFull() && i < page.unread.length - 1)
        return this.#end(ticket, { ...page, next: position === undefined ? key : "", upTo: position });
    }
    page.unread = page.unread.slice(page.reading);
    if (page.unread.length === 0) {
      const goesOn = order.client !== undefined && page.next !== undefined && !isFull();
      return goesOn ? this.#list(ticket, page, page.next!) : this.#end(ticket, page);
    }
    const fitting = Math.ceil(
      ((size.sendFactor * transferPageBytesMax - content.bytes) * found.count) / Math.max(1, found.bytes),
    );
    const count = Math.min(fitting || FIRST_READS, BATCH_KEYS, size.records - content.records.length);
    const keys = page.unread.slice(0, count);
    page.reading = keys.length;
    page.read.clear();
    const others = keys.filter(({ key }) => {
      const set = this.#hints.targetsOf(key).size === 0 ? page.listed?.get(key) : undefined;
      if (set !== undefined) page.read.set(key, set);
      return set === undefined;
    });
    if (others.length === 0) return this.#readOn(ticket, page);
    for (const { key } of others) this.#replica.read(key, { kind: "follow", ticket, key });
  }

  #end(ticket: Ticket, page: Page<Order>): void {
    const wasOpen = this.pages.delete(ticket);
    assert(wasOpen, "a follow page ended twice");
    if (!page.order.asked.isOneKey) this.lists--;
    this.#ended(page.order, page);
  }
}
