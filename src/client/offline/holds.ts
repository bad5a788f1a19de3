/**
 * Tells which outbox entries are held by a tab that is still open. A tab holds an entry while it may still replace or
 * withdraw it, and no other tab sends the entry meanwhile.
 *
 * A held entry names its page, and that page renews one lease for all its entries. Closing the store ends the
 * lease. If the tab crashes or freezes, the lease runs out and the other tabs take the entries over. That loses nothing
 * and repeats nothing, but the functions of updates are then out of reach, which causes conflicts.
 *
 * The timers of a hidden tab may fire only once a minute, but it still receives messages. So before a tab takes over a
 * queued update, whose function would be lost, it asks the holders to renew their leases.
 */

import type { Millis, NodeId } from "../../core/dynamo/protocol/identifiers.ts";
import type { DeviceEntry } from "../../host/driver/device-disk.ts";
import type { Clock } from "../../host/driver/ports.ts";
import type { DeviceWriter } from "./device-writer.ts";
import type { Row } from "./outbox-row.ts";

/** The length of a lease. A longer remainder means that the wall clock was set back, and counts as none. */
export const HELD_MS_MAX: Millis = 5_000;
const RENEW_MS: Millis = 2_000;
export const LEASE = "lease/";
/** Announced, but never stored. It asks every holder to announce its lease. */
const ROLL_CALL = `${LEASE}roll-call`;
const ROLL_CALL_MS: Millis = 500;

export interface HoldsHost extends Pick<Clock, "wall" | "after"> {
  self(): NodeId;
}

export class Holds {
  readonly #host: HoldsHost;
  readonly #writer: DeviceWriter;
  readonly #own = new Set<Row>();
  /** The end of each other tab's lease, by its name. */
  readonly #leases = new Map<string, Millis>();
  /** For each holder that has not answered a roll call yet, the end of its time to do so. */
  readonly #asked = new Map<string, Millis>();
  #name: string | undefined;
  #cancelRenewal: (() => void) | undefined;
  /** The end of this tab's lease, and the last time at which it was found to have run out. */
  #until: Millis = Infinity;
  #lapsedAt: Millis = -Infinity;

  constructor(host: HoldsHost, writer: DeviceWriter) {
    this.#host = host;
    this.#writer = writer;
  }

  /**
   * A member keeps its node id across a reload. If the id alone named the lease, the new page would seem to hold
   * entries of the old one that it does not know, and other tabs would wait behind them for ever.
   */
  get name(): string {
    return (this.#name ??= `${this.#host.self()}@${this.#host.wall()}`);
  }

  /** The number of entries that this tab holds. */
  get size(): number {
    return this.#own.size;
  }

  isOwnName(holder: string | undefined): boolean {
    return holder !== undefined && holder === this.#name;
  }

  isOwn(row: Row): boolean {
    return this.#own.has(row);
  }

  isHeld(row: Row): boolean {
    return this.#own.has(row) || this.heldElsewhereMs(row) > 0;
  }

  /** Whether the call that made the entry is still in flight, in this tab or another. */
  isInCall(row: Row): boolean {
    return row.state === "draft" && this.isHeld(row);
  }

  /** How much longer another tab holds the entry. */
  heldElsewhereMs(row: Row): Millis {
    if (this.#own.has(row) || row.holder === undefined) return 0;
    const until = this.#leases.get(row.holder);
    const wall = this.#host.wall();
    const mayBeHidden = until !== undefined && until <= wall && row.state === "queued" && row.spared !== undefined;
    const leftMs = (mayBeHidden ? this.#ask(row.holder) : (until ?? 0)) - wall;
    return leftMs > HELD_MS_MAX ? 0 : Math.max(0, leftMs);
  }

  /** Whether other tabs may have taken this tab's entries over since that time, because it was frozen or busy. */
  hasLapsedSince(wall: Millis): boolean {
    return this.#host.wall() > this.#until || this.#lapsedAt > wall;
  }

  add(row: Row): void {
    // The renewal of a hidden tab can be a minute late.
    if (this.#cancelRenewal !== undefined && this.#host.wall() < this.#until - RENEW_MS) return void this.#own.add(row);
    if (this.#own.size === 0) this.#until = Infinity;
    this.#own.add(row);
    this.#cancelRenewal?.();
    this.#renew();
    // Another tab may read the entry from the disk before the commit is announced, and take it for a closed page's.
    this.announceLease();
  }

  delete(row: Row): void {
    this.#own.delete(row);
  }

  announceLease(): void {
    if (this.#own.size > 0) this.#writer.announce([[LEASE + this.name, this.#host.wall() + HELD_MS_MAX]]);
  }

  /** Leaves this tab's entries to the other tabs, and to the next visit. */
  end(): void {
    this.#own.clear();
    this.#cancelRenewal?.();
    this.#endLease();
    this.#name = undefined;
  }

  /** Reads the leases among entries from the disk or from another tab. Returns the names of those that have ended. */
  load(entries: readonly DeviceEntry[]): string[] {
    const ended: string[] = [];
    for (const [name, until] of entries) {
      if (!name.startsWith(LEASE)) continue;
      if (name === ROLL_CALL) this.announceLease();
      const holder = name.slice(LEASE.length);
      if (holder === this.#name && this.#cancelRenewal !== undefined) continue;
      const isFormerPage = holder.startsWith(this.#host.self());
      this.#asked.delete(holder);
      if (until === undefined) ended.push(holder);
      else if (!isFormerPage) this.#leases.set(holder, until as Millis);
      // If the tab has crashed, nobody else would delete its lease.
      if (until !== undefined && (isFormerPage || (until as Millis) <= this.#host.wall())) this.#writer.set(name, {});
    }
    for (const holder of ended) this.#leases.delete(holder);
    return ended;
  }

  /** Returns the time by which the holder has to answer. */
  #ask(holder: string): Millis {
    if (!this.#asked.has(holder)) {
      this.#asked.set(holder, this.#host.wall() + ROLL_CALL_MS);
      this.#writer.announce([[ROLL_CALL, undefined]]);
    }
    return this.#asked.get(holder)!;
  }

  #renew(): void {
    if (this.#own.size === 0) return this.#endLease();
    const wall = this.#host.wall();
    if (wall > this.#until) this.#lapsedAt = wall;
    const until = (this.#until = wall + HELD_MS_MAX);
    this.#writer.set(LEASE + this.name, { value: () => until, isAnnounced: true, isOptional: true });
    this.#cancelRenewal = this.#host.after(RENEW_MS, () => this.#renew());
  }

  #endLease(): void {
    if (this.#cancelRenewal !== undefined) this.#writer.set(LEASE + this.name, { isAnnounced: true });
    this.#cancelRenewal = undefined;
    this.#until = Infinity;
  }
}
