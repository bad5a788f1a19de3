/**
 * Tells which outbox entries are held by a tab that is still open. A tab holds an entry while it may still replace or
 * withdraw it, and no other tab sends the entry meanwhile.
 *
 * A held entry names its tab's node, and that tab renews one lease for all its entries. Closing the store ends the
 * lease. If the tab crashes or freezes, the lease runs out and the other tabs take the entries over.
 */

import type { Millis, NodeId } from "../core/protocol/identifiers.ts";
import type { DeviceEntry } from "../driver/device-disk.ts";
import type { Clock } from "../driver/ports.ts";
import type { DeviceWriter } from "./device-writer.ts";
import type { Row } from "./outbox-row.ts";

/** The length of a lease. A longer remainder means that the wall clock was set back, and counts as none. */
export const HELD_MS_MAX: Millis = 5_000;
const RENEW_MS: Millis = 2_000;
export const LEASE = "lease/";

export interface HoldsHost extends Pick<Clock, "wall" | "after"> {
  self(): NodeId;
}

export class Holds {
  readonly #host: HoldsHost;
  readonly #writer: DeviceWriter;
  readonly #own = new Set<Row>();
  /** The end of each other tab's lease, by node. */
  readonly #leases = new Map<NodeId, Millis>();
  #cancelRenewal: (() => void) | undefined;

  constructor(host: HoldsHost, writer: DeviceWriter) {
    this.#host = host;
    this.#writer = writer;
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
    if (this.#own.has(row)) return 0;
    // Entries of 0.3.0 have a time of their own instead of a lease.
    const until = row.holder === undefined ? row.heldUntil : this.#leases.get(row.holder);
    const leftMs = (until ?? 0) - this.#host.wall();
    return leftMs > HELD_MS_MAX ? 0 : Math.max(0, leftMs);
  }

  add(row: Row): void {
    this.#own.add(row);
    if (this.#cancelRenewal === undefined) this.#renew();
  }

  delete(row: Row): void {
    this.#own.delete(row);
  }

  /** Leaves this tab's entries to the other tabs, and to the next visit. */
  end(): void {
    this.#own.clear();
    this.#cancelRenewal?.();
    this.#endLease();
  }

  /** Reads the leases among entries from the disk or from another tab. Returns the nodes whose leases have ended. */
  load(entries: readonly DeviceEntry[]): NodeId[] {
    const ended: NodeId[] = [];
    for (const [name, until] of entries) {
      if (!name.startsWith(LEASE)) continue;
      const node = name.slice(LEASE.length) as NodeId;
      if (node === this.#host.self() && this.#cancelRenewal !== undefined) continue;
      if (until === undefined) ended.push(node);
      else if (node !== this.#host.self() && (until as Millis) > this.#host.wall())
        this.#leases.set(node, until as Millis);
      // The tab has crashed, so nobody else would delete its lease.
      else this.#writer.set(name, {});
    }
    for (const node of ended) this.#leases.delete(node);
    return ended;
  }

  #renew(): void {
    if (this.#own.size === 0) return this.#endLease();
    const until = this.#host.wall() + HELD_MS_MAX;
    this.#writer.set(LEASE + this.#host.self(), { value: () => until, isAnnounced: true, isOptional: true });
    this.#cancelRenewal = this.#host.after(RENEW_MS, () => this.#renew());
  }

  #endLease(): void {
    if (this.#cancelRenewal !== undefined) this.#writer.set(LEASE + this.#host.self(), { isAnnounced: true });
    this.#cancelRenewal = undefined;
  }
}
