/**
 * What a store keeps on its device beside its node: the cache (`record-cache.ts`) and the outbox (`outbox.ts`). This
 * class loads and saves both, and lays them over what the nodes answer.
 *
 * A store without a device disk has no cache, and its outbox only counts, in memory, the writes that a node has stored.
 */

import type { GetOptions, PutOptions } from "../api.ts";
import type { Key, Millis } from "../core/protocol/identifiers.ts";
import { type DvvSet, EMPTY, equal, sync } from "../core/replica/dvvset.ts";
import type { DeviceDisk, DeviceEntry } from "../driver/device-disk.ts";
import type { Clock } from "../driver/ports.ts";
import { within } from "../driver/time-limit.ts";
import type { ClusterContact } from "./cluster-contact.ts";
import { DeviceWriter } from "./device-writer.ts";
import { Outbox, type Row, rowsPrefix } from "./outbox.ts";
import { RecordCache, cachedName } from "./record-cache.ts";

/** A store opens without the device's data if the disk takes longer, and gets the data when it comes. */
const LOADING_MS: Millis = 3_000;
/** How long after opening a node waits for its first link before it answers from the device. */
const FIRST_LINK_MS: Millis = 2_000;
/** How long after opening, or after links have changed, a node waits for what the device does not know. */
const UNKNOWN_MS: Millis = 5_000;
/** Present once a node of this browser has met the cluster. It lists the buckets with pr, pw or dw. */
const MET = "met";

/** The moment from which the nodes' answer is complete, as a `RecordCache.tick`. Undefined if it is not complete. */
export type CompleteSince = number | undefined;

export interface Overlaid {
  readonly set: DvvSet;
  /** The record has something that only this device vouches for. */
  readonly isLocal: boolean;
}

export class Device {
  readonly cache: RecordCache;
  readonly outbox: Outbox;
  readonly contact: ClusterContact;
  /** The rows of the calls that are at work. They are saved if the store closes first. */
  readonly inFlight = new Set<Row>();
  readonly #clock: Pick<Clock, "now" | "after">;
  readonly #writer: DeviceWriter;
  readonly #watchers = new Set<(keys: readonly Key[]) => void>();
  /** The announcements that wait while `ClusterContact.playsDevice`, the latest for each name. */
  readonly #unsaid = new Map<string, unknown>();
  readonly #unheard = new Map<string, unknown>();
  #disk: DeviceDisk | undefined;
  /** Undefined until a node of this browser has met the cluster. */
  #strictBuckets: readonly string[] | undefined;
  #openedAt: Millis = 0;

  constructor(contact: ClusterContact, clock: Pick<Clock, "now" | "wall" | "after">) {
    this.contact = contact;
    this.#clock = clock;
    this.#writer = new DeviceWriter(clock, () => this.cache.clear(true));
    this.cache = new RecordCache(this.#writer, () => clock.wall());
    this.outbox = new Outbox(this.#writer, (keys) => this.#tell(keys));
  }

  /**
   * Whether the device can answer in place of the nodes. It cannot before it has met the cluster once, or while the
   * members refuse its node, so that a wrong invite ends in an error and not in an empty page.
   */
  get isUsable(): boolean {
    if (this.#disk === undefined) return false;
    return this.contact.view !== undefined || (this.#strictBuckets !== undefined && !this.contact.isRefused);
  }

  /** How much longer it is worth waiting for a link. With nothing to show, a wrong "not found" is the greater harm. */
  patienceMs(hasAnswer: boolean): Millis {
    const until = hasAnswer ? this.#openedAt + FIRST_LINK_MS : this.contact.changedAt + UNKNOWN_MS;
    return Math.max(0, until - this.#clock.now());
  }

  /** Never rejects: without its device's data, a store still works while nodes answer. */
  async open(disk: DeviceDisk | undefined): Promise<void> {
    this.#openedAt = this.contact.changedAt = this.#clock.now();
    if (disk === undefined) return;
    this.#disk = disk;
    this.#writer.open({
      write: (...changes) => disk.write(...changes),
      announce: (entries) => this.#sayTo(disk, entries),
    });
    disk.open({
      changed: (entries) => {
        if (this.contact.playsDevice) for (const [name, value] of entries) this.#unheard.set(name, value);
        else this.#load(entries, true);
      },
      forgotten: () => {
        this.#writer.abandon();
        this.#disk = undefined;
        this.cache.clear();
      },
    });
    // Other tabs may have delivered rows while this page was away.
    const gone = this.outbox.deletions();
    const loading = disk.read("").then((entries) => this.#load([...new Map([...gone, ...entries])], false));
    await within(this.#clock, this.#openedAt + LOADING_MS, loading, "the device").catch(() => undefined);
  }

  /** A node that has departed deletes its copies, and so the cache. Rows stay for the next store of this browser. */
  close(hasDeparted: boolean): void {
    if (hasDeparted) this.cache.clear();
    for (const row of this.inFlight) this.outbox.saveAhead(row);
    this.#writer.close();
    this.#catchUp();
    this.#disk?.close();
    this.#disk = undefined;
  }

  /** Resolves when the disk has the changes so far, or has refused them. */
  flush(): Promise<void> {
    return this.#writer.flush().catch(() => undefined);
  }

  /** Remembers that the cluster was met, with the settings that a light client needs before its next contact. */
  onStatus(): void {
    if (!this.contact.playsDevice) this.#catchUp();
    const strict = this.contact.view?.buckets.filter(({ properties }) => asksForOwners(properties));
    const names = strict?.map(({ name }) => name);
    if (names === undefined || names.join("/") === this.#strictBuckets?.join("/")) return;
    this.#strictBuckets = names;
    this.#writer.set(MET, { value: () => names });
  }

  /** Whether the device may stand in for the nodes in this request. It never does for a quorum that was asked for. */
  serves(key: Key, options: GetOptions & PutOptions): boolean {
    if (!this.isUsable || options.r !== undefined || options.w !== undefined || asksForOwners(options)) return false;
    return this.#strictBuckets?.some((name) => key.startsWith(`${name}/`)) !== true;
  }

  /** Caches what the nodes have told of a key, and returns it together with what the device knows. */
  over(key: Key, told: DvvSet, since: CompleteSince): Overlaid {
    if (this.#disk === undefined && this.outbox.rowsOf(key).length === 0) return { set: told, isLocal: false };
    // A complete answer replaces the cached record. A merge would keep a value whose tombstone has been reaped.
    const isNewer = since !== undefined && this.cache.isConfirmedSince(key, since);
    const replaces = since !== undefined && !isNewer && this.contact.trustsAbsence;
    const known = replaces ? told : sync(told, this.cache.get(key));
    if (this.#disk !== undefined) this.cache.set(key, known, { isConfirmed: replaces });
    const set = this.outbox.over(key, known);
    return { set, isLocal: !equal(set, isNewer ? known : told) };
  }

  /** Caches a write that a node has stored. `hadRow`: other tabs show the write, and need it when its row is gone. */
  wrote(key: Key, record: DvvSet, hadRow: boolean): void {
    if (this.#disk !== undefined)
      this.cache.set(key, sync(this.cache.get(key), record), { isConfirmed: true, isAnnounced: hadRow });
  }

  /** The keys with this prefix of which the device knows something. */
  keys(prefix: string): Key[] {
    return [...new Set([...this.cache.keys(), ...this.outbox.keys()].filter((key) => key.startsWith(prefix)))];
  }

  knows(key: Key): boolean {
    return this.outbox.over(key, this.cache.get(key)) !== EMPTY;
  }

  /**
   * Fetches what other tabs have saved of a key. They do not announce what they merely read, and the announcement of a
   * write may come later than the next turn at an update. Never rejects.
   */
  async refresh(key: Key): Promise<void> {
    if (this.contact.playsDevice) return;
    const reads = [cachedName(key), rowsPrefix(key)].map(async (name) => (await this.#disk?.read(name)) ?? []);
    this.#load((await Promise.all(reads).catch(() => [])).flat(), false);
  }

  /** Calls `changed` with the keys whose rows have changed, or whose records came from the disk or another tab. */
  watch(changed: (keys: readonly Key[]) => void): void {
    this.#watchers.add(changed);
  }

  #sayTo(disk: DeviceDisk, entries: readonly DeviceEntry[]): void {
    if (this.contact.playsDevice) for (const [name, value] of entries) this.#unsaid.set(name, value);
    else disk.announce(entries);
  }

  #catchUp(): void {
    if (this.#unsaid.size > 0) this.#disk?.announce([...this.#unsaid]);
    if (this.#unheard.size > 0) this.#load([...this.#unheard], true);
    this.#unsaid.clear();
    this.#unheard.clear();
  }

  #load(entries: readonly DeviceEntry[], isAnnounced: boolean): void {
    this.#strictBuckets ??= entries.find(([name]) => name === MET)?.[1] as string[] | undefined;
    const keys = this.cache.load(entries, isAnnounced);
    this.outbox.load(entries);
    if (keys.length > 0) this.#tell(keys);
  }

  #tell(keys: readonly Key[]): void {
    for (const watcher of this.#watchers) watcher(keys);
  }
}

function asksForOwners({ pr = 0, pw = 0, dw = 0 }: Partial<Record<"pr" | "pw" | "dw", number | undefined>>): boolean {
  return pr !== 0 || pw !== 0 || dw !== 0;
}
