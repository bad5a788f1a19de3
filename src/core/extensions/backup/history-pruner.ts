/**
 * Keeps this node's history within its age and size limits. `history-ledger.ts` describes the contents. States, in
 * order:
 *
 *   starting   reads the coverage row from disk; the node serves no requests until this is done
 *   walking    scans one page every `historyWalkMs`, in repeated rounds, and removes expired records
 *   hurrying   scans one page every HURRY_MS while pages have many expired records or the history is nearly full
 *
 * If a round finds the history too large, the next round removes the oldest records until three quarters of
 * `historyBytesMax` remain. Corrupt records are also removed, and count as gaps. Limits: one page at a time; about
 * SLOTS age buckets of byte totals.
 */

import { COVERED_ADDRESS, type HistoryLedger, bytesOf } from "../../dynamo/replica/history-ledger.ts";
import { parseHistoryAddress } from "../../dynamo/ring/address.ts";
import type { DiskOwner } from "../../dynamo/protocol/disk-owner.ts";
import type { ReadRecord, ScannedRecord, Write } from "../../dynamo/protocol/effect.ts";
import type { Millis, Ticket } from "../../dynamo/protocol/identifiers.ts";
import { type Environment, scan } from "../../dynamo/protocol/environment.ts";

const RECORDS_PER_PAGE = 256;
const BYTES_PER_PAGE = 1_048_576;
/** Sorts after every address. */
const END = "g";
const SLOTS = 64;
const HURRY_MS = 250;
/** The history counts as nearly full above this fraction of `historyBytesMax`. */
const FULL = 0.9;
/** If at least this fraction of a page has expired, the next page is scanned sooner. */
const MUCH = 1 / 4;

export class HistoryPruner implements DiskOwner {
  readonly #env: Environment;
  readonly #ledger: HistoryLedger;
  #started: boolean;
  #load: Ticket | undefined;
  #scan: Ticket | undefined;
  /** Writes in flight, any of which may fail. */
  readonly #stores = new Set<Ticket>();
  /** After a failed write, the coverage row is not written again before this time. */
  #restsUntil: Millis = -Infinity;
  #after = COVERED_ADDRESS;
  /** Bytes seen in this round, grouped by the time at which the records were replaced. */
  #ages = new Map<number, number>();
  #total = 0;
  #bytesAtStart = 0;
  /** Records replaced at or before this time are removed to free space. */
  #horizon: Millis = 0;
  #wall: Millis = 0;
  #incarnation = 1;
  #newborn = false;

  constructor(env: Environment, ledger: HistoryLedger) {
    this.#env = env;
    this.#ledger = ledger;
    this.#started = !ledger.isOn;
  }

  get started(): boolean {
    return this.#started;
  }

  get memory(): unknown {
    return {
      started: this.#started,
      load: this.#load,
      scan: this.#scan,
      stores: this.#stores,
      restsUntil: this.#restsUntil,
      after: this.#after,
      ages: this.#ages,
      total: this.#total,
      bytesAtStart: this.#bytesAtStart,
      horizon: this.#horizon,
    };
  }

  start(wall: Millis, incarnation: number, newborn: boolean): void {
    if (this.#started || this.#load !== undefined) return;
    this.#wall = wall - this.#env.now;
    this.#incarnation = incarnation;
    this.#newborn = newborn;
    this.#load = this.#env.nextTicket();
    this.#env.askDisk(this, {
      kind: "load",
      ticket: this.#load,
      reads: [{ store: "history", address: COVERED_ADDRESS }],
    });
  }

  onLoaded(ticket: Ticket, records: readonly (ReadRecord | undefined)[]): void {
    if (ticket !== this.#load) return;
    this.#load = undefined;
    const [row] = records;
    const { now, config } = this.#env;
    // Treat an unreadable row as absent: the history may have gaps up to now.
    const found = typeof row === "string" ? undefined : row;
    this.#ledger.start(now, this.#wall + now, this.#incarnation, this.#newborn && row === undefined, found);
    this.#started = true;
    this.#env.timers.set("history", now + config.historyWalkMs);
    this.persist();
  }

  /** Stores the coverage row if it has changed. The node calls this at the end of each step. */
  persist(): void {
    if (this.#started && this.#env.now >= this.#restsUntil) this.#store(this.#ledger.rowIfDue());
  }

  onTimer(): void {
    if (this.#scan !== undefined) return;
    if (this.#after === COVERED_ADDRESS) {
      this.#bytesAtStart = this.#ledger.bytes;
      this.#total = 0;
      this.#ages = new Map();
    }
    const range = { after: this.#after, before: END };
    this.#scan = scan(this.#env, this, "history", range, RECORDS_PER_PAGE, BYTES_PER_PAGE);
  }

  onScanned(ticket: Ticket, entries: readonly ScannedRecord[], done: boolean): void {
    if (ticket !== this.#scan) return;
    this.#scan = undefined;
    const removals: Write[] = [];
    const now = this.#ledger.wall(this.#env.now);
    for (const { address, record } of entries) {
      if (record === "failed") continue;
      const { key, until } = parseHistoryAddress(address);
      const keepMs = this.#ledger.keepMs(key) ?? 0;
      const bytes = record === "damaged" ? 0 : bytesOf(key, record.set);
      if (record === "damaged" || until < now - keepMs || until <= this.#horizon) {
        this.#ledger.missing(until, key);
        this.#ledger.bytes = Math.max(0, this.#ledger.bytes - bytes);
        removals.push({ store: "history", address, record: null });
        continue;
      }
      this.#total += bytes;
      const slot = this.#slotOf(until);
      this.#ages.set(slot, (this.#ages.get(slot) ?? 0) + bytes);
    }
    if (removals.length > 0) this.#store([...removals, ...this.#ledger.rowIfDue()]);
    this.#after = done ? COVERED_ADDRESS : (entries.at(-1)?.address ?? COVERED_ADDRESS);
    if (done) this.#endRound();
    const { historyBytesMax, historyWalkMs } = this.#env.config;
    const hurries = this.#ledger.bytes > historyBytesMax * FULL || (!done && removals.length >= entries.length * MUCH);
    this.#env.timers.set("history", this.#env.now + (hurries ? Math.min(HURRY_MS, historyWalkMs) : historyWalkMs));
  }

  onStored(ticket: Ticket): void {
    this.#stores.delete(ticket);
  }

  /** The next round retries failed removals. */
  onFailed(ticket: Ticket): void {
    if (this.#stores.delete(ticket)) {
      this.#ledger.rowFailed();
      // Back off from a disk that is rejecting writes.
      this.#restsUntil = this.#env.now + this.#env.config.historyWalkMs;
      this.#env.timers.set("history", this.#restsUntil);
      return;
    }
    if (ticket !== this.#scan) return;
    this.#scan = undefined;
    this.#env.timers.set("history", this.#env.now + this.#env.config.historyWalkMs);
  }

  #store(writes: readonly Write[]): void {
    if (writes.length === 0) return;
    const ticket = this.#env.nextTicket();
    this.#stores.add(ticket);
    this.#env.store(this, ticket, writes, "relaxed");
  }

  #slotOf(until: Millis): number {
    const keepMs = Math.max(1, ...Object.values(this.#env.config.history).map((policy) => policy.keepMs));
    return Math.floor((until * SLOTS) / keepMs);
  }

  /**
   * Updates the size of the history after a full scan. If it is too large, the next round removes the oldest records.
   */
  #endRound(): void {
    const { historyBytesMax, history } = this.#env.config;
    // Records added during the round may or may not have been scanned. Count them again to be safe.
    this.#ledger.bytes = this.#total + Math.max(0, this.#ledger.bytes - this.#bytesAtStart);
    if (this.#total <= historyBytesMax * FULL) return;
    const keepMs = Math.max(1, ...Object.values(history).map((policy) => policy.keepMs));
    let left = this.#total;
    for (const [slot, bytes] of [...this.#ages].sort(([a], [b]) => a - b)) {
      if (left <= historyBytesMax * 0.75) break;
      left -= bytes;
      this.#horizon = Math.max(this.#horizon, Math.floor(((slot + 1) * keepMs) / SLOTS));
    }
  }
}
