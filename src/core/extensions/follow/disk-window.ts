/**
 * A relayed window at a server that holds every partition (`disk-lists.ts`). Its pages come from the server's disk, and
 * its updates from the server's stores. Only two things stay in memory: the keys that have changed recently, and the
 * records that other members have and the disk still lacks.
 */

import type { Generation } from "../../dynamo/horizon/horizon.ts";
import { pruned, withoutMarkers } from "../../dynamo/horizon/markers.ts";
import type { Key } from "../../dynamo/protocol/identifiers.ts";
import { recordDigest } from "../../dynamo/repair/merkle-forest.ts";
import type { LogPosition, LoggedChange } from "../../dynamo/repair/write-log.ts";
import { type DvvSet, EMPTY, descends, equal, isDeleted, sync } from "../../dynamo/replica/dvvset.ts";
import { heldBytes } from "../../dynamo/replica/record-size.ts";
import { type Followed, type KeyWindow, type WantedKeys, contains, isBeyond } from "./followed.ts";
import { leaseName, windowOf } from "./leases.ts";
import type { PageOrder, PageRead } from "./page-order.ts";
import { type Change, RecentChanges, UNCERTAIN_DIGEST } from "./recent-changes.ts";
import type { ContentHost, PageRequest, WindowContent } from "./window-content.ts";

/** The approximate size of a recent change in memory. */
const CHANGE_BYTES = 160;
/** What a guest pays for a record that is read and not sent, besides its values. */
const READ_BYTES = 64;
/** The maximum size of the changes that are added to a first page. */
const LATE_BYTES_MAX = 262_144;

/** States: queued, and then being read. */
export interface PageJob {
  request: PageRequest;
  state: Omit<Followed, "records">;
  reading?: {
    readonly upTo: LogPosition;
    /** A client discards the updates that precede its first page, so that page repeats them. */
    readonly late: Map<Key, DvvSet>;
    lateBytes: number;
  };
}

export interface DiskActions {
  queue(job: PageJob): void;
  unqueue(job: PageJob): void;
  /** Reads this node's record, and passes it to `onChecked`. */
  check(key: Key): void;
  changed(position: LogPosition): void;
  closed(): void;
}

export class DiskWindow implements WindowContent {
  readonly #wanted: WantedKeys;
  readonly #floor: Generation;
  readonly #host: ContentHost;
  readonly #disk: DiskActions;
  /** `checksum` tells two values under one dot apart. */
  readonly changes: RecentChanges<Change & { readonly checksum: number }>;
  /** Records from the follower that this node's disk is not known to have. */
  readonly lacking = new Map<Key, DvvSet>();
  /** By the name of the lease. */
  readonly jobs = new Map<string, PageJob>();
  /** Keys of `lacking` that were sent without this node's record, which may turn out to be newer. */
  readonly #unchecked = new Set<Key>();
  bytes = 0;
  gathered = 0;
  #lackingBytes = 0;
  /** What the follower holds while it compares the members' listings. */
  readonly #compared = new Map<Key, number>();
  #comparedBytes = 0;
  /** Later comparisons are not caused by a guest, so they do not add to `gathered`. */
  #hasGathered = false;

  constructor(wanted: WantedKeys, floor: Generation, host: ContentHost, disk: DiskActions) {
    this.#wanted = wanted;
    this.#floor = floor;
    this.#host = host;
    this.#disk = disk;
    this.changes = new RecentChanges(host.totals.position);
  }

  take({ records, isUnloaded, waits }: Followed): void {
    for (const { key, set } of records) {
      this.#comparedBytes += heldBytes(set) - (this.#compared.get(key) ?? 0);
      this.#compared.set(key, heldBytes(set));
      this.#setLacking(key, joined(this.lacking.get(key), set));
      this.#disk.check(key);
    }
    if (!this.#hasGathered) this.gathered = Math.max(this.gathered, this.#comparedBytes);
    this.#hasGathered ||= !waits;
    if (isUnloaded === true) {
      this.#compared.clear();
      this.#comparedBytes = 0;
    }
    this.#weigh();
  }

  onChecked(key: Key, own: DvvSet | undefined): void {
    const set = this.lacking.get(key);
    if (set === undefined) return;
    const wasUnchecked = this.#unchecked.delete(key);
    const isOnDisk = own !== undefined && showsAllOf(own, set);
    if (own === undefined) this.#unchecked.add(key);
    if (isOnDisk) this.#setLacking(key, undefined);
    if (!isOnDisk || wasUnchecked) this.#push(key, joined(own, set)!);
    this.#weigh();
  }

  onStored(key: Key, set: DvvSet, isNews: boolean): void {
    if (isNews) this.#push(key, joined(this.lacking.get(key), set)!);
    if (this.lacking.has(key)) this.#disk.check(key);
  }

  /** A hint may be older than the record, and a client may lack the tombstone that supersedes it. */
  onHint(key: Key, set: DvvSet): void {
    this.#setLacking(key, joined(this.lacking.get(key), set));
    this.#disk.check(key);
  }

  onStoreFailed(key: Key): void {
    this.#note(key, UNCERTAIN_DIGEST, 0);
  }

  forgetChanges(upTo: LogPosition): void {
    this.changes.dropUpTo(upTo);
    this.#weigh();
    if (this.changes.entries.size > 0) this.#disk.changed(this.changes.latest);
  }

  changesSince(position: LogPosition, window: KeyWindow, countMax: number): LoggedChange[] | undefined {
    const changes = this.changes.since(position, countMax + 1, (key) => contains(window, key));
    return changes === undefined || changes.length > countMax
      ? undefined
      : changes.map(({ key, digest }) => ({ key, digest }));
  }

  read(request: PageRequest, state: PageJob["state"]): void {
    const lease = leaseName(request.to, request.asked);
    const earlier = this.jobs.get(lease);
    // A repeated request keeps its place in the queue.
    if (earlier !== undefined && earlier.reading === undefined) return void Object.assign(earlier, { request, state });
    const job = { request, state };
    this.jobs.set(lease, job);
    this.#disk.queue(job);
  }

  /** The job has its turn. Returns what to read, or undefined if it has been answered without the disk. */
  begin(job: PageJob): PageOrder | undefined {
    const { asked } = job.request;
    const [own, shared] = [asked.window.until, job.state.until];
    const until = own === undefined || isBeyond(this.#wanted, own, shared) ? shared : own;
    const window = { ...windowOf(asked), until };
    const changes = asked.since && this.changes.since(asked.since.position, Infinity, (key) => contains(window, key));
    if (asked.since !== undefined && changes === undefined) return void this.end(job, "restart");
    job.reading = { upTo: this.#host.totals.position, late: new Map(), lateBytes: 0 };
    // A record leaves `lacking` when it is stored, which may be after the disk has listed the page's keys.
    const lacking = new Map(this.lacking);
    // Only a complete listing supersedes what the client has.
    const omitsDeleted = asked.omitsDeleted === true && changes === undefined && job.state.complete;
    const recordOf = (key: Key, stored: DvvSet | undefined): DvvSet | undefined => {
      const set = pruned(joined(stored, lacking.get(key)) ?? EMPTY, this.#floor);
      return set === EMPTY || (omitsDeleted && isDeleted(set)) ? undefined : set;
    };
    return { asked, window, changes, client: { otherKeys: [...lacking.keys()], recordOf, omitsDeleted } };
  }

  onRead(job: PageJob, window: KeyWindow, { content, found, next, upTo, until = window.until }: PageRead): void {
    const { request, reading } = job;
    const isWanted = this.jobs.get(leaseName(request.to, request.asked)) === job;
    const sent = isWanted ? READ_BYTES * content.records.length + content.bytes : 0;
    request.payer?.charge({ read: Math.max(0, READ_BYTES * found.count + found.bytes - sent), written: 0 });
    const late = [...reading!.late].flatMap(([key, set]) => (isBeyond(window, key, until) ? [] : { key, set }));
    this.end(job, {
      records: [...content.records, ...late],
      same: content.same,
      next,
      until,
      upTo: upTo ?? reading!.upTo,
      isComplete: job.state.complete,
      isBehind: reading!.lateBytes > LATE_BYTES_MAX,
    });
  }

  /** Does nothing if the job has been replaced or cancelled. */
  end(job: PageJob, page: Parameters<ContentHost["answer"]>[1]): void {
    const lease = leaseName(job.request.to, job.request.asked);
    if (this.jobs.get(lease) !== job) return;
    this.cancel(lease);
    this.#host.answer(job.request, page);
  }

  cancel(lease: string): void {
    const job = this.jobs.get(lease);
    if (job !== undefined) this.#disk.unqueue(job);
    this.jobs.delete(lease);
  }

  close(): PageRequest[] {
    const requests = [...this.jobs.values()].map(({ request }) => request);
    for (const lease of this.jobs.keys()) this.cancel(lease);
    this.#host.totals.bytes -= this.bytes;
    this.#disk.closed();
    return requests;
  }

  #push(key: Key, given: DvvSet): void {
    const set = pruned(given, this.#floor);
    const digest = recordDigest(key, set);
    const checksum = set.siblings.reduce((sum, sibling) => sum + sibling.checksum, 0);
    const last = this.changes.entries.get(key);
    // One write can be stored as a record and as hints, and can also arrive from another member.
    if (set === EMPTY || (last?.digest === digest && last.checksum === checksum)) return;
    this.#note(key, digest, checksum);
    for (const { request, reading } of this.jobs.values()) {
      if (reading === undefined || request.asked.since !== undefined || request.asked.after !== "") continue;
      reading.lateBytes += heldBytes(set);
      if (reading.lateBytes <= LATE_BYTES_MAX) reading.late.set(key, joined(reading.late.get(key), set)!);
    }
    this.#host.push(key, set);
  }

  #note(key: Key, digest: number, checksum: number): void {
    const position = ++this.#host.totals.position;
    this.changes.add({ key, digest, checksum, position });
    this.#disk.changed(position);
    this.#weigh();
  }

  #setLacking(key: Key, set: DvvSet | undefined): void {
    const before = this.lacking.get(key);
    this.#lackingBytes += (set ? heldBytes(set) : 0) - (before ? heldBytes(before) : 0);
    if (set === undefined) this.lacking.delete(key);
    else this.lacking.set(key, set);
  }

  #weigh(): void {
    const bytes = Math.max(this.#lackingBytes, this.#comparedBytes) + CHANGE_BYTES * this.changes.entries.size;
    this.#host.totals.bytes += bytes - this.bytes;
    this.bytes = bytes;
  }
}

/** Whether a reader that has `known` learns nothing from `set`. Markers are of no use to a reader. */
export function showsAllOf(known: DvvSet, set: DvvSet): boolean {
  if (known === set) return true;
  const clock = withoutMarkers(set.clock);
  return descends(known.clock, clock) && equal(sync(known, { ...set, clock }), known);
}

function joined(a: DvvSet | undefined, b: DvvSet | undefined): DvvSet | undefined {
  return a === undefined || b === undefined || a === b ? (a ?? b) : sync(a, b);
}
