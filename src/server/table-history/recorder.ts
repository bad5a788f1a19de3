/**
 * Records the committed entries of a server's replica in segments, for each table that has `history`. Writes never wait
 * for it. After a crash it catches up from the Raft log; if that log does not continue a segment, it starts a new one.
 *
 * Limits: PENDING_WEIGHT_MAX of changes wait for the disk. Beyond that, recording stops until the disk has caught up.
 */

import { toHex } from "../../base/bytes.ts";
import type { Millis } from "../../core/dynamo/protocol/identifiers.ts";
import { HISTORY, parseAddress, tablePrefix } from "../../core/tables/rows/address.ts";
import { isDropMarker } from "../../core/tables/plain/drop.ts";
import { type Entry, type Row, entryWeight } from "../../core/tables/rows/entry.ts";
import { historyIn } from "../../core/tables/point-in-time/history-setting.ts";
import type { Replica } from "../../core/tables/raft/replica.ts";
import type { Clock } from "../../host/driver/ports.ts";
import { type Span, coveredOnce, includes } from "../../client/store/point-in-time/spans.ts";
import { type ArchiveFiles, readManifests, removeFiles } from "./archive-files.ts";
import { type Manifest, Segment } from "./segment.ts";
import { itemsOf, settingsAddresses } from "./table-image.ts";

const PREFIX = "history-";
const FLUSH_MS = 1_000;
/** A quarter of what the Raft log keeps, so that it still has the unflushed entries after a crash. */
const FLUSH_WEIGHT = 1_048_576;
const PENDING_WEIGHT_MAX = 64 * 1_048_576;
const RETRY_MS = 30_000;
const UPKEEP_MS = 3_600_000;
/** An entry that is further ahead gets the server's time. Otherwise one wrong clock could make years ambiguous. */
const AHEAD_MS_MAX = 60_000;

export interface ArchiveParts {
  readonly files: ArchiveFiles;
  readonly clock: Clock;
  readonly random: (bytes: number) => Uint8Array;
  readonly notice: (text: string) => void;
  /** Whether a restored typed table includes expired items, because the node delays their deletion. */
  readonly keepsExpired?: boolean;
  /** Tests lower this limit. */
  readonly pendingWeightMax?: number;
}

export class Recorder {
  /** No files are removed while this is positive. */
  readers = 0;
  readonly #parts: ArchiveParts;
  readonly #started: { readonly wall: Millis; readonly now: Millis };
  /** Oldest first. */
  readonly #segments = new Set<Segment>();
  readonly #discarded = new Set<Segment>();
  /** The segment that each table is being recorded in. */
  readonly #open = new Map<string, Segment>();
  /** The entries of the current step, because a large commit compacts the log at once. */
  readonly #applied = new Map<number, Entry>();
  #replica: Replica | undefined;
  #seen: { readonly rows?: unknown; readonly era?: string; readonly index: number } = { index: 0 };
  #sequence = 0;
  #unflushedWeight = 0;
  #isFailing = false;
  #isClosed = false;
  #flushed = Promise.resolve();
  #cancelFlush: (() => void) | undefined;
  #cancelUpkeep: (() => void) | undefined;
  #upkeeps = 0;

  constructor(parts: ArchiveParts) {
    this.#parts = parts;
    this.#started = { wall: Math.floor(parts.clock.wall()), now: parts.clock.now() };
  }

  async load(): Promise<void> {
    const { files, notice } = this.#parts;
    for (const manifest of await readManifests<Manifest>(files, PREFIX, notice)) {
      const segment = new Segment(files, manifest);
      segment.resumedAt = this.#started.wall;
      this.#add(segment);
      this.#sequence = Number(manifest.id.split("-")[1]);
    }
  }

  /** Called after each step of the node. */
  observe(replica: Replica): void {
    const { log, era, isDoubtful } = (this.#replica = replica);
    const rows = log.hasRows && !isDoubtful ? log.rows : undefined;
    const isUnbroken = rows === this.#seen.rows && era === this.#seen.era;
    if (this.#isClosed || (isUnbroken && log.commitIndex === this.#seen.index)) return;
    if (!isUnbroken) {
      this.#applied.clear();
      for (const segment of this.#open.values()) if (rows === undefined || !continues(replica, segment)) segment.end();
    }
    for (const segment of this.#open.values()) this.#catchUp(segment, replica);
    this.#startSegments(isUnbroken ? this.#seen.index : Infinity);
    this.#seen = { rows, era, index: log.commitIndex };
    for (const entry of this.#applied.values()) this.#unflushedWeight += entryWeight(entry);
    this.#applied.clear();
    log.onApplied = this.#open.size === 0 ? undefined : (index, entry) => this.#applied.set(index, entry);
    if (this.#unflushedWeight > FLUSH_WEIGHT && !this.#isFailing) void this.flush();
  }

  /** The moments to which this server can restore the table. */
  spansOf(table: string): Span[] {
    const segments = this.#segmentsOf(table);
    const gaps = segments.flatMap(({ manifest }) => manifest.gaps);
    const spans = segments.map(({ span }) => span);
    return coveredOnce(spans, [...gaps, [0, this.#now() - (segments.at(-1)?.manifest.keepMs ?? 0)]]);
  }

  segmentAt(table: string, at: Millis): Segment | undefined {
    if (!this.spansOf(table).some((span) => includes(span, at))) return undefined;
    return this.#segmentsOf(table).find(({ span }) => includes(span, at));
  }

  /** Never rejects: a failure is reported to the operator, and retried. */
  flush(): Promise<void> {
    this.#cancelFlush?.();
    this.#cancelFlush = undefined;
    this.#unflushedWeight = 0;
    return this.#isClosed ? this.#flushed : (this.#flushed = this.#flushed.then(() => this.#write()));
  }

  close(): Promise<void> {
    this.#markAlive();
    const flushed = this.flush();
    this.#isClosed = true;
    this.#cancelUpkeep?.();
    if (this.#replica !== undefined) this.#replica.log.onApplied = undefined;
    return flushed;
  }

  #catchUp(segment: Segment, { log }: Replica): void {
    const { manifest } = segment;
    while (manifest.last !== undefined && manifest.last.index < log.commitIndex) {
      const entry = this.#applied.get(manifest.last.index + 1) ?? log.entry(manifest.last.index + 1);
      if (entry === undefined) segment.end();
      else segment.take(entry, this.#timeOf(entry.wall));
    }
    if (segment.pendingWeight > 0 && this.#isBacklogged()) segment.end();
    if (segment.isTurnedOff) for (const each of this.#segmentsOf(manifest.table)) this.#discard(each);
    if (manifest.last === undefined) this.#open.delete(manifest.table);
    if (manifest.last === undefined || segment.pendingWeight > 0) this.#flushSoon();
  }

  /** The entries after `watchedFrom` were committed in this step. */
  #startSegments(watchedFrom = Infinity): void {
    const replica = this.#replica;
    if (replica?.log.hasRows !== true || replica.isDoubtful || this.#isFailing || this.#isClosed) return;
    for (const setting of replica.log.rows.between(tablePrefix(HISTORY), `${HISTORY}\u0001`)) {
      const table = String(parseAddress(setting[0]).key[0]);
      const open = this.#open.get(table);
      const previous = open?.manifest.last === undefined ? undefined : open;
      if (previous?.isFull !== false && !this.#isBacklogged())
        this.#startSegment(replica, table, setting, previous?.manifest.to, setting[2] > watchedFrom);
    }
  }

  #startSegment({ log, era }: Replica, table: string, setting: Row, previousEnd: Millis | undefined, isNew: boolean) {
    const { files, clock, random } = this.#parts;
    const settings = settingsAddresses(table)
      .map((address) => log.rows.get(address))
      .filter((row) => row !== undefined);
    const keepMs = historyIn(setting)?.keepMs;
    if (keepMs === undefined || settings.length === 0 || settings.some(isDropMarker)) return;
    const index = log.commitIndex;
    const { term = 0, wall = 0 } = this.#applied.get(index) ?? log.entry(index) ?? {};
    const to = previousEnd ?? this.#timeOf(wall);
    // After a break, nothing shows that the table was unchanged between the last entry and now.
    const from = previousEnd ?? (isNew && wall > 0 ? to : Math.max(to, Math.floor(clock.wall())));
    const id = `${PREFIX}${String(++this.#sequence).padStart(10, "0")}-${toHex(random(4))}`;
    const empty = { gaps: [], aliveAt: 0, snapshotBytes: 0, logBytes: 0 };
    const manifest = { id, table, settings, from, to, keepMs, last: { era, index, term, wall }, ...empty };
    this.#add(new Segment(files, manifest, itemsOf(log.rows, table)));
    void this.flush();
  }

  #add(segment: Segment): void {
    this.#open.get(segment.manifest.table)?.end();
    this.#open.set(segment.manifest.table, segment);
    this.#segments.add(segment);
    this.#scheduleUpkeep();
  }

  #discard(segment: Segment): void {
    this.#segments.delete(segment);
    this.#discarded.add(segment);
  }

  async #write(): Promise<void> {
    const { notice } = this.#parts;
    try {
      // Removing comes first, because it may free the space that the writes need.
      await this.#removeExpired();
      for (const segment of this.#segments) await segment.flush();
      if (this.#isFailing) notice("The history of tables is being saved again.");
      this.#isFailing = false;
      this.#startSegments();
    } catch (error) {
      const advice = "Tables keep working, but new moments cannot be restored until this is fixed.";
      if (!this.#isFailing) notice(`The history of tables cannot be saved (${String(error)}). ${advice}`);
      this.#isFailing = true;
      this.#flushSoon();
    }
  }

  async #removeExpired(): Promise<void> {
    const keepMs = new Map([...this.#segments].map(({ manifest }) => [manifest.table, manifest.keepMs]));
    for (const segment of this.#segments) {
      const { last, to, table } = segment.manifest;
      if (last === undefined && to < this.#now() - keepMs.get(table)!) this.#discard(segment);
    }
    for (const segment of this.readers === 0 ? [...this.#discarded] : []) {
      await removeFiles(this.#parts.files, segment.manifest.id);
      this.#discarded.delete(segment);
    }
  }

  #flushSoon(): void {
    if (this.#isClosed) return;
    this.#cancelFlush ??= this.#parts.clock.after(this.#isFailing ? RETRY_MS : FLUSH_MS, () => void this.flush());
  }

  #scheduleUpkeep(): void {
    if (this.#isClosed || this.#segments.size + this.#discarded.size === 0) return;
    this.#cancelUpkeep ??= this.#parts.clock.after(UPKEEP_MS, () => void this.#upkeep());
  }

  /** Verifies one open segment, because a corrupt snapshot would also spoil all the changes that are still to come. */
  async #upkeep(): Promise<void> {
    const open = [...this.#open.values()];
    this.readers++;
    await open[this.#upkeeps++ % open.length]?.verify().catch((error: unknown) => {
      this.#parts.notice(`${String(error)}. Part of a table's history cannot be restored. Check the disk.`);
    });
    this.readers--;
    this.#markAlive();
    await this.flush();
    this.#cancelUpkeep = undefined;
    this.#scheduleUpkeep();
  }

  #markAlive(): void {
    for (const { manifest, resumedAt } of this.#open.values())
      if (resumedAt === undefined) manifest.aliveAt = Math.floor(this.#parts.clock.wall());
  }

  #isBacklogged(): boolean {
    let weight = 0;
    for (const { pendingWeight } of this.#segments) weight += pendingWeight;
    return weight > (this.#parts.pendingWeightMax ?? PENDING_WEIGHT_MAX);
  }

  #segmentsOf(table: string): Segment[] {
    return [...this.#segments].filter(({ manifest }) => manifest.table === table);
  }

  #timeOf(wall: Millis): Millis {
    const own = Math.floor(this.#parts.clock.wall());
    return wall > own + AHEAD_MS_MAX ? own : wall;
  }

  /** The time for retention. A wall clock that jumps ahead must not expire the history. */
  #now(): Millis {
    const { clock } = this.#parts;
    return Math.floor(Math.min(clock.wall(), this.#started.wall + clock.now() - this.#started.now));
  }
}

/** The time is compared too, because a server that was restored from a backup can use a term and an index again. */
function continues({ log, era }: Replica, { manifest: { last } }: Segment): boolean {
  const entry = last?.era === era ? log.entry(last.index) : undefined;
  return entry !== undefined && entry.term === last?.term && entry.wall === last.wall;
}
