/**
 * Serves those who follow keys: sends the records that this node has under a prefix, and then each change as soon as it
 * is stored. A follower asks again from time to time, and so renews its lease and gets what was lost on the way.
 *
 * States of a page: being read from the disk (records, then hints), or key by key from the log of recent writes.
 *
 * Limits: PAGES_MAX pages at once. A page ends once it has RECORDS_PER_PAGE_MAX records or `transferPageBytesMax`, or
 * after SCANS_PER_PAGE_MAX reads of the disk.
 */

import type { ScannedRecord } from "../protocol/effect.ts";
import { type Completion, type Environment, scan } from "../protocol/environment.ts";
import type { Epoch, Key, NodeId, Partition, Ticket } from "../protocol/identifiers.ts";
import type { FollowNews, FollowPage, FollowRequest } from "../protocol/message.ts";
import { Leases } from "./leases.ts";
import type { LogPosition, WriteLog } from "../repair/write-log.ts";
import type { DvvSet } from "../replica/dvvset.ts";
import type { Replica } from "../replica/replica.ts";
import { keyOfRecord, keyRange, parseHintAddress, partitionRange, rangeFrom } from "../ring/address.ts";

const PAGES_MAX = 256;
const SCANS_PER_PAGE_MAX = 16;
const RECORDS_PER_PAGE_MAX = 256;
const CHANGES_PER_PAGE_MAX = 1_024;
const EVERYTHING = partitionRange(0, 1);
/** Marks the address of a hint in the place where a page ends. Addresses begin with hexadecimal digits. */
const HINTS = "hints ";

export interface FollowServerActions {
  answersFor(partition: Partition): boolean;
  /** The asker may be this node itself. */
  reply(to: NodeId, page: FollowPage, epoch: Epoch): void;
  tell(to: NodeId, news: FollowNews): void;
}

interface Page {
  readonly to: NodeId;
  readonly epoch: Epoch;
  readonly asked: FollowRequest;
  readonly records: { readonly key: Key; readonly set: DvvSet }[];
  bytes: number;
  scans: number;
  /** Changes of the log that are still to be read, the oldest first. */
  unread: { readonly key: Key; readonly position: LogPosition }[];
  /** How far in the log the page goes, and whether the log has more. */
  upTo: LogPosition;
  more: boolean;
}

export class FollowServer {
  readonly #env: Environment;
  readonly #log: WriteLog;
  readonly #replica: Pick<Replica, "read">;
  readonly #node: FollowServerActions;
  /** By the ticket of the present scan, or of the page if it comes from the log. */
  readonly #pages = new Map<Ticket, Page>();
  readonly #leases = new Leases();

  constructor(env: Environment, log: WriteLog, replica: Pick<Replica, "read">, actions: FollowServerActions) {
    this.#env = env;
    this.#log = log;
    this.#replica = replica;
    this.#node = actions;
  }

  get size(): number {
    return this.#pages.size;
  }

  get memory(): unknown {
    return { pages: this.#pages, leases: this.#leases.memory };
  }

  onRequest(from: NodeId, asked: FollowRequest): void {
    const { ring } = this.#env;
    const position = this.#log.head;
    const page = (more = false, upTo = position): Page => ({
      to: from,
      epoch: this.#env.epochOf(from),
      asked,
      records: [],
      bytes: 0,
      scans: 0,
      unread: [],
      upTo,
      more,
    });
    if (ring === undefined || this.#pages.size >= PAGES_MAX || !this.#leases.renew(from, asked.prefix, this.#env.now)) {
      this.#reply(page(), "refused", undefined);
      return;
    }
    if (asked.since === undefined) {
      this.#scan(page(), asked.after);
      return;
    }
    const partitions = ring.view.claims.map((_, partition) => partition);
    const { log, position: since } = asked.since;
    const asOf = new Map(partitions.map((partition) => [partition, since]));
    const excerpt = this.#log.since(asOf, CHANGES_PER_PAGE_MAX, this.#env.config.transferPageBytesMax);
    if (log !== this.#log.id || (since !== position && excerpt.uncovered.length > 0)) {
      this.#reply(page(), "restart", undefined);
      return;
    }
    const logged = page(excerpt.more, excerpt.upTo);
    const ticket = this.#env.nextTicket();
    this.#pages.set(ticket, logged);
    logged.unread = excerpt.changes.filter(({ key }) => key.startsWith(asked.prefix));
    this.#readLogged(ticket, logged);
  }

  /** A key of the log was read. */
  onCompletion(completion: Completion): void {
    const { origin, key } = completion;
    const page = origin.kind === "follow" ? this.#pages.get(origin.ticket) : undefined;
    if (origin.kind !== "follow" || page === undefined || completion.kind !== "read") return;
    if (completion.outcome === "failed") {
      this.#pages.delete(origin.ticket);
      // A scan tells a damaged record from a disk that fails for a moment.
      return this.#reply(page, "restart", undefined);
    }
    if (completion.outcome === "found") add(page, key, completion.set);
    this.#readLogged(origin.ticket, page);
  }

  /** True if the scan belongs to this mechanism. */
  onScanned(ticket: Ticket, entries: readonly ScannedRecord[], done: boolean): boolean {
    const page = this.#pages.get(ticket);
    if (page === undefined) return false;
    this.#pages.delete(ticket);
    const { after, prefix } = page.asked;
    const isHints = after.startsWith(HINTS);
    for (const { address, record } of entries) {
      const key = isHints ? parseHintAddress(address).key : keyOfRecord(address);
      if (!key.startsWith(prefix)) continue;
      if (record === "failed") {
        this.#reply(page, "refused", undefined);
        return true;
      }
      // Another replica has a sound copy of a damaged record, and read repair brings it here.
      if (record === "damaged") continue;
      add(page, key, record.set);
    }
    const last = entries.at(-1)?.address;
    const next = done || last === undefined ? (isHints ? undefined : HINTS) : `${isHints ? HINTS : ""}${last}`;
    // Most records may have another prefix. So a page goes on until it is worth a message.
    if (next === undefined || this.#isFull(page) || ++page.scans >= SCANS_PER_PAGE_MAX) this.#reply(page, "page", next);
    else this.#scan({ ...page, asked: { ...page.asked, after: next } }, next);
    return true;
  }

  onFailed(ticket: Ticket): boolean {
    const page = this.#pages.get(ticket);
    if (page === undefined) return false;
    this.#pages.delete(ticket);
    this.#reply(page, "refused", undefined);
    return true;
  }

  /** The record, or a hint of it, is stored here. */
  onStored(key: Key, set: DvvSet): void {
    // A follower that cannot be reached learns of the change from the log.
    for (const { node, prefix } of this.#leases.on(key, this.#env.now))
      this.#node.tell(node, { kind: "follow-news", prefix, key, set });
  }

  #isFull({ records, bytes }: Page): boolean {
    return records.length >= RECORDS_PER_PAGE_MAX || bytes >= this.#env.config.transferPageBytesMax;
  }

  #scan(page: Page, after: string): void {
    const isHints = after.startsWith(HINTS);
    const address = isHints ? after.slice(HINTS.length) : after;
    const range = rangeFrom(address, page.asked.isOneKey ? keyRange(page.asked.prefix as Key) : EVERYTHING);
    const { transferPageBytesMax } = this.#env.config;
    const ticket = scan(this.#env, isHints ? "hints" : "records", range, RECORDS_PER_PAGE_MAX, transferPageBytesMax);
    this.#pages.set(ticket, page);
  }

  /** Reads one key after the other, because only its record tells whether the page is full. */
  #readLogged(ticket: Ticket, page: Page): void {
    const next = page.unread.shift();
    if (next !== undefined) {
      if (!this.#isFull(page)) return this.#replica.read(next.key, { kind: "follow", ticket, key: next.key });
      page.upTo = next.position - 1;
      page.more = true;
    }
    this.#pages.delete(ticket);
    this.#reply(page, "page", page.more ? "" : undefined);
  }

  #reply({ to, epoch, asked, records, upTo }: Page, outcome: FollowPage["outcome"], next: string | undefined): void {
    const partitions = this.#env.ring?.view.claims.length ?? 0;
    const serves: Partition[] = [];
    if (outcome === "page" && next === undefined)
      for (let partition = 0; partition < partitions; partition++)
        if (this.#node.answersFor(partition)) serves.push(partition);
    const found = outcome === "page" ? records : [];
    const { request } = asked;
    const page = {
      kind: "follow-page",
      request,
      outcome,
      records: found,
      next,
      serves,
      log: this.#log.id,
      upTo,
    } as const;
    this.#node.reply(to, page, epoch);
  }
}

function add(page: Page, key: Key, set: DvvSet): void {
  page.records.push({ key, set });
  for (const { value } of set.siblings) page.bytes += value?.length ?? 0;
}
