/**
 * The data that a store keeps on its device in addition to its node: the cache (`known-records.ts`) and the outbox
 * (`outbox.ts`). This class loads and saves both, and overlays them on the nodes' replies.
 *
 * A store without a device disk has no cache. Its outbox only counts, in memory, the writes that a node has stored.
 */

import type { GetOptions, PutOptions } from "../api.ts";
import type { Generation } from "../../core/dynamo/horizon/horizon.ts";
import { pruned } from "../../core/dynamo/horizon/markers.ts";
import type { Key, Millis } from "../../core/dynamo/protocol/identifiers.ts";
import type { ClientWrite } from "../../core/dynamo/protocol/message.ts";
import { type DvvSet, EMPTY, descends, equal, isDeleted, sync } from "../../core/dynamo/replica/dvvset.ts";
import { type DeviceDisk, type DeviceEntry, RELOAD } from "../../host/driver/device-disk.ts";
import type { Clock } from "../../host/driver/ports.ts";
import { within } from "../../host/driver/time-limit.ts";
import { isCommon, newestOf } from "../values/version-order.ts";
import type { ClusterContact } from "./cluster-contact.ts";
import { hasBirthBelow } from "./dated-bases.ts";
import { hasOldActors, inherit, isApart, isUnsentPartOf, redated } from "./dated-rows.ts";
import { DeviceFacts } from "./device-facts.ts";
import { type DeviceFile, DeviceFiles, isManifestKey } from "./device-files.ts";
import { DeviceWriter } from "./device-writer.ts";
import { unbatched } from "./draft-log.ts";
import type { Base } from "./draft.ts";
import type { PageHost } from "./open-pages.ts";
import { KnownRecords, isIdentical } from "./known-records.ts";
import { withEarlierEntries } from "./migrations/earlier-entries.ts";
import {
  type Row,
  UNSENT,
  fileRowsPrefix,
  includes,
  isStale,
  isStored,
  nameOf,
  needsRead,
  recordOf,
  rowsPrefix,
  withoutRivals,
} from "./outbox-row.ts";
import { NamedUpdates } from "./named-updates.ts";
import { Outbox } from "./outbox.ts";
import { OvertakenReads } from "./overtaken-reads.ts";
import { type Receipt, Receipts } from "./receipts.ts";
import { LOADING_MS, ReplicaReader } from "./replica-reader.ts";
import { SharedRecords } from "./shared-records.ts";
import { WriteStamps } from "./write-stamps.ts";

/** How long a newly opened node waits for its first link before it serves requests from the device. */
const FIRST_LINK_MS: Millis = 2_000;
/** How long after opening, or after its links change, a node waits for data that the device does not have. */
const UNKNOWN_MS: Millis = 5_000;
/** Enough for a light client to get the view, even if it has to ask several times. */
const VIEW_MS: Millis = 30_000;
const RUN_LENGTH = 16;
const LOST = `The browser's storage has stopped working, so changes cannot be saved offline. ${RELOAD}`;
/** The page's memory has the only copy of its unsent writes, so an early reload would lose them. */
const DELETED =
  "This site's stored data was deleted, so changes cannot be saved offline. " +
  "Reload the page once all changes have been sent.";
/** This entry exists once a node of this browser has met the cluster. It lists the buckets that set pr, pw or dw. */
const MET = "met";
/** See `Doubt.clockErrorMs`. A device whose clock has always been right has no such entry. */
const CLOCK_ERROR = "clock-error";

/** The `KnownRecords.tick` as of which the nodes' reply is complete. Undefined if the reply is incomplete. */
export type CompleteSince = number | undefined;

/** Where a record comes from, if that is not a read that has just been answered. */
export interface Source {
  /** False if no holder of the key has replied. An empty record then does not prove that the key is missing. */
  readonly isAnswered?: boolean;
  /** The generation as of which the record is known. */
  readonly generation?: Generation | undefined;
  /** The record is from a list, which may leave out deleted keys. */
  readonly isListed?: boolean;
}

export interface Overlaid {
  readonly set: DvvSet;
  /** True if the record includes data that only this device has and no node has confirmed. */
  readonly isLocal: boolean;
  /** The record without the outbox's entries. */
  readonly stored: DvvSet;
  /** True if `stored` includes data from the cache that the nodes' reply lacks. */
  readonly isCached: boolean;
}

interface BaseTerms {
  readonly before?: number;
  readonly earlier?: (draft: Row) => boolean;
  readonly replacesShown?: boolean | undefined;
}

export class Device {
  readonly cache: KnownRecords;
  readonly replicas: ReplicaReader;
  readonly outbox: Outbox;
  readonly named: NamedUpdates;
  readonly facts: DeviceFacts;
  readonly files: DeviceFiles;
  readonly receipts: Receipts;
  readonly contact: ClusterContact;
  readonly stamps: WriteStamps;
  /** Why this page has lost the device's disk, and what the user can do. Undefined while the disk works. */
  loss: string | undefined;
  /** Whether a later release has upgraded the device's database. */
  isOutdated = false;
  /** Called when `loss` or `isOutdated` has changed. */
  onLoss: (() => void) | undefined;
  readonly #clock: Pick<Clock, "now" | "after">;
  readonly #writer: DeviceWriter;
  readonly #saved: SharedRecords;
  readonly #reads = new OvertakenReads();
  readonly #timers = new Set<() => void>();
  readonly #watchers = new Set<(keys: readonly Key[]) => void>();
  /** The keys whose entries are getting new actors right now. */
  readonly #redating = new Set<Key>();
  /** The keys whose cached records have outlasted a complete reply, until the search for lost writes is over. */
  readonly #spared = new Set<Key>();
  /** Announcements to and from other tabs, deferred while `ClusterContact.playsDevice`. Keeps the latest per name. */
  readonly #deferredOutgoing = new Map<string, unknown>();
  readonly #deferredIncoming = new Map<string, unknown>();
  #disk: DeviceDisk | undefined;
  /** Undefined until a node of this browser has met the cluster. */
  #strictBuckets: readonly string[] | undefined;
  #openedAt: Millis = 0;
  #isOpening = false;

  constructor(contact: ClusterContact, clock: PageHost) {
    this.contact = contact;
    this.stamps = new WriteStamps(contact);
    this.#clock = clock;
    this.#writer = new DeviceWriter(clock, () => this.cache.clear(true));
    this.#saved = new SharedRecords(this.#writer, {
      wall: () => clock.wall(),
      after: (...timer) => clock.after(...timer),
      self: () => clock.self(),
      playsDevice: () => contact.playsDevice,
      usedAt: (key) => this.cache.lastUseOf(key),
    });
    this.cache = new KnownRecords(this.#saved, this.#writer, {
      wall: () => clock.wall(),
      floor: () => this.stamps.floor,
      recordOfEntry: (key, operation) => {
        const row = this.outbox.find(key, operation);
        return row?.write && recordOf(row);
      },
      isReplicated: (key) => contact.replicates(key),
      isWhole: () => contact.isWhole || (contact.view === undefined && this.replicas.hasNeighbour),
      changed: (...change) => this.#dropOldChunks(...change),
    });
    this.replicas = new ReplicaReader(this.cache, contact, clock, (keys) => this.#notify(keys));
    this.outbox = new Outbox(clock, this.#writer, (keys) => this.#notify(keys));
    this.named = new NamedUpdates(this.#writer);
    this.facts = new DeviceFacts(this.#writer);
    this.receipts = new Receipts(clock, contact, this.#writer, () => this.#disk);
    this.files = new DeviceFiles(
      () => clock.wall(),
      () => this.stamps.generation,
      (file, mayFlush) => this.#needsChunks(file, mayFlush),
      () => this.receipts.dropAll(),
    );
  }

  /**
   * Whether the device can serve requests in place of the nodes. It cannot until it has met the cluster once, or while
   * the members reject its node, so that a wrong invite produces an error rather than an empty page.
   */
  get isUsable(): boolean {
    if (this.#disk === undefined) return false;
    return this.contact.view !== undefined || (this.#strictBuckets !== undefined && !this.contact.isRefused);
  }

  get isOpen(): boolean {
    return this.#disk !== undefined;
  }

  /** See `DeviceWriter.backlog`. */
  get backlog(): number {
    return this.#writer.backlog;
  }

  /** How much longer to wait for a link. Waits longer without a local answer, because a false "not found" is worse. */
  patienceMs(hasAnswer: boolean): Millis {
    const until = hasAnswer ? this.#openedAt + FIRST_LINK_MS : this.contact.changedAt + UNKNOWN_MS;
    return Math.max(0, until - this.#clock.now());
  }

  /** How much longer a call of a newly opened tab waits for links to the devices that are known to be running. */
  get linkingMs(): Millis {
    const { state, links } = this.contact;
    const isLinking = state === "offline" && links.facts!.lacksLinks && this.isOpen;
    return isLinking ? Math.max(0, this.#openedAt + UNKNOWN_MS - this.#clock.now()) : 0;
  }

  /**
   * How much longer a newly opened member waits for its first links before it reports that it has found nothing. Its
   * own replica answers at once, but lacks whatever was written in its absence.
   */
  get firstLinkMs(): Millis {
    const leftMs = this.#openedAt + UNKNOWN_MS - this.#clock.now();
    if (leftMs <= 0) return 0;
    const { state, links } = this.contact;
    return state === "settling" || state === "returning" || links.missesDevices ? leftMs : 0;
  }

  /** Never rejects, because a store still works without its device's data as long as nodes are reachable. */
  async open(stored: DeviceDisk | undefined): Promise<void> {
    this.#openedAt = this.contact.links.changedAt = this.#clock.now();
    this.loss = undefined;
    if (stored === undefined) return;
    const disk = withEarlierEntries(stored);
    let isUnread = false;
    this.#disk = disk;
    this.#isOpening = true;
    this.replicas.open();
    this.files.open(disk);
    this.#saved.open(disk);
    this.#writer.open({
      write: (entries, isStrict) => {
        this.#reads.onChange(entries);
        return this.files.write(entries, isStrict);
      },
      announce: (entries) => this.#announce(disk, entries),
    });
    disk.open({
      changed: (entries) => {
        if (this.#defersIncoming) for (const [name, value] of entries) this.#deferredIncoming.set(name, value);
        else this.#load(entries, true);
      },
      forgotten: () => {
        this.#writer.abandon();
        this.files.open(undefined);
        this.#disk = undefined;
        this.#saved.close();
        this.cache.clear();
        this.#setLoss(DELETED);
      },
      outdated: () => {
        if (this.isOutdated) return;
        this.isOutdated = true;
        this.onLoss?.();
      },
      lost: (isLost) => {
        this.#setLoss(isLost ? LOST : undefined);
        // The unsent writes of earlier visits are still on the disk.
        if (!isLost && isUnread) void read([]).catch(() => undefined);
      },
    });
    const read = (gone: readonly DeviceEntry[]) => {
      isUnread = false;
      const reading = this.#read(disk, gone);
      reading.catch(() => (isUnread = true));
      return reading;
    };
    // Other tabs may have delivered outbox entries while this page was away.
    const loading = Promise.all([read(this.outbox.deletions()), this.contact.inheritActors()]);
    await within(this.#clock, this.#openedAt + LOADING_MS, loading, "the device").catch(() => this.#endOpening());
  }

  #setLoss(loss: string | undefined): void {
    this.loss = loss;
    this.onLoss?.();
  }

  #read(disk: DeviceDisk, gone: readonly DeviceEntry[]): Promise<void> {
    const reading = disk.read("").then((entries) => [...new Map([...gone, ...unbatched(entries)])]);
    return this.#reads.load(reading, (entries) => {
      this.#saved.load(entries);
      this.#load(entries, false, this.cache.reload(this.#saved.keys("")));
      this.#endOpening();
      this.receipts.load(entries);
    });
  }

  /** What the disk says about the other tabs is older than what they announce, so it has to be read first. */
  get #defersIncoming(): boolean {
    return this.#isOpening || this.contact.playsDevice;
  }

  #endOpening(): void {
    this.#isOpening = false;
    if (!this.#defersIncoming) this.#catchUp();
  }

  /** A departed node deletes its copies, including the cache. The outbox is kept for this browser's next store. */
  close(hasDeparted: boolean): void {
    if (hasDeparted) this.cache.clear();
    for (const cancel of this.#timers) cancel();
    this.contact.links.stop();
    this.replicas.close();
    this.outbox.log.seal();
    this.outbox.pages.close();
    this.#writer.close();
    if (this.isOpen && !hasDeparted) this.contact.leaveActors();
    this.#saved.close();
    this.#catchUp();
    this.files.open(undefined);
    this.#disk?.close();
    this.#disk = undefined;
  }

  /** Reads the key's record from the replicas on this device. Undefined if there is nothing to wait for. */
  loadingKey(key: Key): Promise<void> | undefined {
    return this.#disk && this.replicas.readKey(key);
  }

  /** Resolves when the disk has stored or rejected the changes so far. */
  flush(): Promise<void> {
    return this.#writer.flush().catch(() => undefined);
  }

  /** Like `flush`, but waits only for the drafts, which are usually on the disk by now. */
  draftsSaved(): Promise<void> {
    if (this.outbox.log.isWaiting) this.outbox.log.saveSoon();
    return this.#writer.flushedSoon();
  }

  /** Records that the cluster was met, along with the settings that a light client needs before it next connects. */
  onStatus(): void {
    if (!this.#defersIncoming) this.#catchUp();
    this.contact.links.watch();
    this.receipts.begin();
    const errorMs = this.#disk && this.contact.doubt.measureClock();
    if (errorMs !== undefined) this.#writer.set(CLOCK_ERROR, { value: () => errorMs });
    const strict = this.contact.view?.buckets.filter(({ properties }) => asksForOwners(properties));
    const names = strict?.map(({ name }) => name);
    if (names === undefined || names.join("/") === this.#strictBuckets?.join("/")) return;
    this.#strictBuckets = names;
    this.#writer.set(MET, { value: () => names });
  }

  /** Whether the device may serve this request in place of the nodes. It never does if a quorum was specified. */
  serves(key: Key, options: GetOptions & PutOptions, isJoining = false): boolean {
    if (!(isJoining ? this.isOpen : this.isUsable)) return false;
    if (options.r !== undefined || options.w !== undefined || asksForOwners(options)) return false;
    return this.#strictBuckets?.some((name) => key.startsWith(`${name}/`)) !== true;
  }

  /** Caches the nodes' reply for a key, and returns it merged with what the device knows. */
  over(key: Key, reply: DvvSet, since: CompleteSince, source: Source = {}): Overlaid {
    const { stored, confirmed } = this.merged(key, reply, since, source);
    const set = this.shownOver(key, stored);
    return { set, isLocal: !equal(set, confirmed), stored, isCached: !equal(stored, confirmed) };
  }

  /** The part of `over` that leaves out the outbox. Nodes have confirmed `confirmed`. */
  merged(key: Key, reply: DvvSet, since: CompleteSince, source: Source): Record<"stored" | "confirmed", DvvSet> {
    const { cache, contact, stamps } = this;
    const { isAnswered = true, generation = stamps.generation, isListed = false } = source;
    const { floor } = stamps;
    const received = pruned(reply, floor);
    this.redate(key);
    const isBare = this.#disk === undefined && this.outbox.rowsOf(key).length === 0;
    const unpruned = isBare ? EMPTY : cache.get(key);
    // Each new key of an import comes here several times.
    if (isBare || (received === EMPTY && unpruned === EMPTY)) return { stored: received, confirmed: received };
    // A complete reply replaces the cached record. Merging would keep a value whose tombstone has been reaped.
    const cached = pruned(unpruned, floor);
    const isOutdated = cache.isOutdated(key);
    const isNewer = since !== undefined && !isOutdated && cache.isConfirmedSince(key, since);
    const isOmitted = isListed && contact.isLight && received === EMPTY && isDeleted(cached) && !isOutdated;
    const mayBeLost = !isOutdated && this.#mayBeLost(key, received, cached);
    const replaces = since !== undefined && !isNewer && !isOmitted && contact.trustsAbsence && !mayBeLost;
    const supersedes = isOutdated && isAnswered && generation >= floor && contact.knowsPast(key);
    // A reply that includes all that is cached needs no merge. It can have a version that the cache counts as replaced,
    // if a guest's write has overtaken that version, because members lower a guest's context to the dots they know.
    const includesCached = received !== EMPTY && descends(received.clock, cached.clock);
    // What a whole member has only in memory comes from a replica, and its deletes are never forgotten.
    const isReplaced = includesCached || supersedes || (replaces && (cache.isSaved(key) || !contact.isWhole));
    const known = isReplaced ? received : sync(received, cached);
    // A member caches the tombstones of other holders, or it would download them again at its next visit.
    const isUnneeded =
      isListed && isDeleted(known) && cache.get(key) === EMPTY && (contact.isLight || contact.holds(key));
    const knownSince = equal(known, received) ? generation : cache.sinceOf(key);
    if (this.#disk !== undefined && !isUnneeded)
      cache.set(key, known, { isConfirmed: replaces, since: knownSince ?? generation });
    return { stored: known, confirmed: isNewer ? known : received };
  }

  /** Until a lost write is back in the outbox, only the cache keeps it on the page and in the base of an update. */
  #mayBeLost(key: Key, received: DvvSet, cached: DvvSet): boolean {
    if (!this.receipts.isUnchecked(key) || descends(received.clock, cached.clock)) return false;
    this.#spared.add(key);
    return !this.outbox.rowsOf(key).some(({ lost }) => lost);
  }

  /** The search for lost writes is over, so live values drop what only the cache has. */
  onChecked(): void {
    const keys = [...this.#spared];
    this.#spared.clear();
    if (keys.length > 0) this.#notify(keys);
  }

  /**
   * The record as this page shows it. An update that has lost a race hides the winner until it has run again, or the
   * user's last keystrokes would vanish for a round trip.
   */
  shownOver(key: Key, stored: DvvSet, rows = this.outbox.rowsOf(key)): DvvSet {
    if (rows.length === 0 && this.outbox.rowsOf(key).length === 0) return stored;
    const { outbox } = this;
    const update = outbox.rowsOf(key).findLast((row) => outbox.pages.isOwn(row));
    const mayRunAgain = update?.spared !== undefined && update.guess === undefined;
    const hides = mayRunAgain && isStale(update, stored);
    // Another tab's update that lacks this tab's latest ones, or the stored value, is going to run again or be built
    // on. Showing it meanwhile would make the value jump back and forth.
    const isBeside = (row: Row) =>
      outbox.pages.isInCall(row) ||
      (mayRunAgain ? !includes(row, update) : outbox.pages.hasPage(row) && isStale(row, stored));
    // An entry that a node has stored is one of the rivals, although it is no longer conditional.
    const isRival = (row: Row) => hides && isStored(row) && !includes(row, update);
    const shown = rows.filter((row) => (row.spared ? outbox.pages.isOwn(row) || !isBeside(row) : !isRival(row)));
    return outbox.over(key, hides ? withoutRivals(stored, update) : stored, shown);
  }

  /**
   * The key's entries, without those of this tab's calls in flight. A read does not see a write that is called later.
   */
  rowsToRead(key: Key): Row[] {
    const { pages } = this.outbox;
    return this.outbox.rowsOf(key).filter((row) => !pages.isOwn(row) || !pages.isInCall(row));
  }

  /**
   * Returns what a write of the key builds on: the `stored` record, and the entries whose `order` is below `before`.
   * The drafts of other tabs are left out, because their calls may fail. So are this tab's, unless they are `earlier`.
   *
   * A removal from a set and an edit of a shown record also build on the calls of other tabs. The page shows their
   * items and fields, so it must be able to remove them, and both types count a repeated change once.
   */
  baseOf(key: Key, stored: DvvSet, { before = Infinity, earlier, replacesShown }: BaseTerms = {}): Base {
    const { outbox, stamps } = this;
    const rows = outbox.rowsOf(key).filter((row) => {
      if (row.write === undefined || row.order >= before) return false;
      if (outbox.pages.isInCall(row)) {
        if (outbox.pages.isOwn(row) ? earlier?.(row) !== true : replacesShown !== true) return false;
      }
      // A merge may ignore the entry's changes. A write that was built on it would then replace it without them.
      else if (!needsRead(row) && hasOldActors(row, stamps.era)) return false;
      // Building on an entry that is going to become a conflict would drop it before anybody saw it.
      return !isStale(row, stored);
    });
    const isKnown = stored.siblings.length > 0 || rows.some(({ guess }) => guess === undefined);
    // Updates that lie beside the shown value are going to run again, so a context must cover none of their steps.
    const all = outbox.over(key, stored, rows);
    const hasRivals = all.siblings.length > 1 && rows.some(({ spared }) => spared);
    const shown = hasRivals ? outbox.find(key, newestOf(all.siblings).operation) : undefined;
    const isBelow = (row: Row) => row.spared === undefined || (shown !== undefined && includes(shown, row));
    return {
      stored,
      set: hasRivals ? outbox.over(key, stored, rows.filter(isBelow)) : all,
      standing: isKnown ? "known" : rows.length > 0 ? "guessed" : "unknown",
    };
  }

  /** The key's entries whose calls are in flight in other tabs, or were when those tabs crashed a moment ago. */
  callsElsewhere(key: Key): Row[] {
    const { pages } = this.outbox;
    return this.outbox.rowsOf(key).filter((row) => pages.isInCall(row) && !pages.isOwn(row));
  }

  /** Gives new actors to the key's entries that need them; see `dated-rows.ts`. `isNew` means never sent. */
  redate(key: Key, isNew = (row: Row) => row.since === UNSENT): void {
    // Each change of the outbox makes the live lists read the key. They would find the work half done, and repeat it.
    if (this.outbox.rowsOf(key).length === 0 || this.#redating.has(key)) return;
    this.#redating.add(key);
    try {
      this.#redateRows(key, isNew);
    } finally {
      this.#redating.delete(key);
    }
  }

  #redateRows(key: Key, isNew: (row: Row) => boolean): void {
    const { outbox, stamps } = this;
    const rows = outbox.rowsOf(key).filter((row) => row.steps !== undefined && !outbox.pages.isInCall(row));
    if (!rows.some((row) => hasOldActors(row, stamps.era))) return;
    // A page that has crashed leaves drafts that include each other.
    for (const row of rows)
      inherit(
        row,
        rows.filter((old) => !isApart(old, row)),
      );
    const renewed = new Set<Row>();
    for (const row of rows) {
      const next = redated(row, stamps.era, isNew(row));
      if (next === undefined || !outbox.rowsOf(key).includes(row)) continue;
      // An included entry may have got its new actors in another generation, and its changes would then count twice.
      const included = outbox.rowsOf(key).filter((old) => old !== row && !renewed.has(old) && isUnsentPartOf(old, row));
      renewed.add(next);
      outbox.amend(row, next);
      for (const old of included) if (!outbox.pages.isInCall(old)) outbox.remove(old);
    }
  }

  /** Whether nodes have shown this device all that the clock covers, and have done so since the floor. */
  isCurrent(key: Key, clock: DvvSet["clock"]): boolean {
    return clock.length === 0 || (!this.cache.isOutdated(key) && descends(this.cache.get(key).clock, clock));
  }

  /** Whether this member must keep the write out of its own replica for now; see `dated-bases.ts`. */
  keepsFromReplica(write: Pick<ClientWrite, "value"> | undefined): boolean {
    return this.contact.isLeftBehind && hasBirthBelow(write, Infinity);
  }

  /**
   * A write that bypasses the outbox cannot be kept from the replica, and cannot get new actors. A named dot makes the
   * member set it aside after a long absence, instead of delivering it as one that has never left.
   */
  withNamedDot(key: Key, write: ClientWrite): ClientWrite {
    if (write.actor !== undefined || !this.keepsFromReplica(write)) return write;
    return this.contact.dots().assign(key, write, this.contact.lastWinsPolicy(key, write));
  }

  /**
   * Caches a write that a node has stored. `hadRow` means that other tabs show the write from its outbox entry, so they
   * need the cached record once that entry is gone. `siblings` is the number of versions that the node has.
   */
  wrote(key: Key, record: DvvSet, hadRow: boolean, siblings = 1): void {
    if (this.#disk === undefined) return;
    const { cache, outbox, stamps } = this;
    // Beside a write that is just confirmed, an outdated value would pass for a confirmed one.
    const isSuperseded = cache.isOutdated(key) && this.contact.knowsPast(key);
    const known = pruned(sync(isSuperseded ? EMPTY : cache.get(key), record), stamps.floor);
    const since = equal(known, record) ? stamps.generation : (cache.sinceOf(key) ?? 0);
    // A guess must not be cached without the real value beside it, or the next offline update would build on it.
    const isPartial = known.siblings.length < siblings && record.siblings.some(isCommon);
    const row = outbox.find(key, record.siblings[0]!.operation);
    const entry =
      row && outbox.log.stateOf(nameOf(row)) === "known" && isIdentical(known, recordOf(row))
        ? row.operation
        : undefined;
    cache.set(key, isPartial ? EMPTY : known, { isConfirmed: true, isAnnounced: hadRow, since, entry });
  }

  /** Keeps a receipt of the write once it is acknowledged. */
  keepReceipt(key: Key, write: ClientWrite, sending: Promise<Pick<DvvSet, "clock">>): void {
    if (!this.contact.isLight || write.siblingsMax === 0) return;
    const row = this.outbox.named(key, write.operation);
    const since = write.since ?? this.stamps.generation;
    sending.then(
      ({ clock }) => this.receipts.add(key, { ...write, since }, clock, row),
      () => undefined,
    );
  }

  /** Returns the keys with this prefix that are in the cache or the outbox. */
  keys(prefix: string): Key[] {
    return [
      ...new Set([...this.cache.keys(prefix), ...[...this.outbox.keys()].filter((key) => key.startsWith(prefix))]),
    ];
  }

  /** Whether the outbox has this file's manifest, even as a refused entry. */
  hasEntryFor({ key, prefix }: DeviceFile): boolean {
    return [...this.outbox.rowsOf(key), ...this.outbox.refused].some(({ file }) => file?.prefix === prefix);
  }

  #dropOldChunks(key: Key, before: DvvSet, after: DvvSet): void {
    if (!isManifestKey(key)) return;
    if (!this.receipts.keeps(key) || descends(after.clock, before.clock) || this.cache.isOutdated(key))
      return this.files.onChange(key, before, after);
    // A restored server may have lost this device's file, and a busy one can list its keys before it sends its view.
    const drop = () => void (this.receipts.isCheckDue || this.files.onChange(key, before, this.cache.get(key)));
    const mayBeLost = ({ file, link }: Receipt) => file !== undefined && link !== this.receipts.link;
    this.receipts.read(key).then((own) => (own.some(mayBeLost) ? this.#later(VIEW_MS, drop) : drop()), drop);
  }

  #later(ms: Millis, work: () => void): void {
    const cancel = this.#clock.after(ms, () => (this.#timers.delete(cancel), work()));
    this.#timers.add(cancel);
  }

  /** Whether this tab, another one, or the next visit after a crash may still send the file. */
  async #needsChunks(file: DeviceFile, mayFlush: boolean): Promise<boolean> {
    await this.refresh(file.key);
    // A tab that acts as a separate device does not learn of the other tabs' entries.
    if (this.contact.playsDevice || this.hasEntryFor(file)) return true;
    const isOnDisk = async (): Promise<boolean> => {
      const entries = (await this.#disk?.read(fileRowsPrefix(file.key))) ?? [];
      return entries.some(([, row]) => (row as Pick<Row, "file">).file?.prefix === file.prefix);
    };
    // A replaced entry leaves the disk only with the next flush, and could never be sent without its chunks.
    if (!(await isOnDisk())) return false;
    if (mayFlush) await this.flush();
    return isOnDisk();
  }

  knows(key: Key): boolean {
    return this.outbox.over(key, this.cache.get(key), this.rowsToRead(key)) !== EMPTY;
  }

  /**
   * Loads what other tabs have saved for a key. Tabs do not announce records that they only read, and the announcement
   * of a write may arrive after this tab has started its next update. Never rejects.
   */
  async refresh(key: Key): Promise<void> {
    if (this.contact.playsDevice) return;
    // During a long run of one tab's writes, reading all of them again for each would take quadratic time.
    const last = this.outbox.rowsOf(key).slice(-RUN_LENGTH);
    const isRun = last.length === RUN_LENGTH && last.every(({ write }) => write?.actor === last[0]!.write?.actor);
    const reads = [...(isRun ? [] : [rowsPrefix(key)]), fileRowsPrefix(key)].map(
      async (name) => (await this.#disk?.read(name)) ?? [],
    );
    // The records are read last, because a delivered write moves from the outbox to them.
    const reading = Promise.all([Promise.all(reads), this.#saved.sync()]).then(
      ([all]) => all.flat(),
      () => [],
    );
    await this.#reads.load(reading, (entries) => this.#load(entries, false, this.cache.reload([key])));
  }

  /** Calls `changed` with the keys whose outbox entries changed, or whose records came from disk or another tab. */
  watch(changed: (keys: readonly Key[]) => void): void {
    this.#watchers.add(changed);
  }

  #announce(disk: DeviceDisk, entries: readonly DeviceEntry[]): void {
    if (this.contact.playsDevice) for (const [name, value] of entries) this.#deferredOutgoing.set(name, value);
    else disk.announce(entries);
  }

  #catchUp(): void {
    if (this.#deferredOutgoing.size > 0) this.#disk?.announce([...this.#deferredOutgoing]);
    if (this.#deferredIncoming.size > 0) this.#load([...this.#deferredIncoming], true);
    this.#deferredOutgoing.clear();
    this.#deferredIncoming.clear();
  }

  #load(entries: readonly DeviceEntry[], isAnnounced: boolean, changed: readonly Key[] = []): void {
    if (isAnnounced) this.#reads.onChange(entries);
    this.#strictBuckets ??= entries.find(([name]) => name === MET)?.[1] as string[] | undefined;
    this.contact.doubt.clockErrorMs ??= entries.find(([name]) => name === CLOCK_ERROR)?.[1] as Millis | undefined;
    const keys = isAnnounced ? this.cache.onAnnounced(entries) : changed;
    this.named.load(entries);
    // The facts decide whether the entries that follow may leave.
    if (this.facts.load(entries)) this.contact.links.count();
    this.outbox.load(entries, isAnnounced, keys);
  }

  #notify(keys: readonly Key[]): void {
    for (const watcher of this.#watchers) watcher(keys);
  }
}

function asksForOwners({ pr = 0, pw = 0, dw = 0 }: Partial<Record<"pr" | "pw" | "dw", number | undefined>>): boolean {
  return pr !== 0 || pw !== 0 || dw !== 0;
}
