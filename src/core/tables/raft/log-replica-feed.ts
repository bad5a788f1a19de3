/**
 * What the leader tracks for one log replica, beyond its progress as a follower: which entries it may have dropped,
 * whether it has reached its bound, and its **backfill**, the snapshot that makes it a full replica. Pages have their
 * own message in flight, so that entries never wait for them. The tables' README explains why this is safe.
 *
 * Limits: one snapshot, which shares the leader's rows.
 */

import type { Millis } from "../../dynamo/protocol/identifiers.ts";
import type { LogOrders, LogReport } from "../group-message.ts";
import type { Snapshot } from "./log.ts";

/** A snapshot that is being sent, and its next page. */
export interface Transfer {
  readonly snapshot: Snapshot;
  page: number;
  elide?: (page: Snapshot["pages"][number]) => Snapshot["pages"][number];
}

export class LogReplicaFeed {
  /** The log replica may have dropped the entries up to this index, or may never have had them. */
  base = 0;
  isFull = false;
  /** False until the node has a log that the leader's entries can continue. */
  isBegun = false;
  backfill: Transfer | undefined;
  pageInFlight: { readonly round: number; attempts: number; retryAt: Millis } | undefined;
  #sentFloor = 0;

  /** `transfer` is the snapshot that the node was already getting as an ordinary learner. */
  constructor(transfer?: Transfer) {
    this.backfill = transfer;
  }

  get memory(): unknown {
    return [this.base, this.isFull, this.isBegun, this.backfill, this.pageInFlight, this.#sentFloor];
  }

  /** The entries after a backfill's snapshot are needed to bring it up to date. */
  limited(floor: number): number {
    return Math.min(floor, this.backfill?.snapshot.at.index ?? Infinity);
  }

  /** Whether the log replica is at its bound, and has not been told yet that it may drop more entries. */
  awaits(floor: number): boolean {
    return this.isFull && this.limited(floor) > this.#sentFloor;
  }

  ordersFor(floor: number, isUrgent: boolean): LogOrders {
    this.#sentFloor = this.limited(floor);
    this.base = Math.max(this.base, this.#sentFloor);
    return { floor: this.#sentFloor, ...(isUrgent && { isUrgent }) };
  }

  onReport({ base, isFull }: LogReport): void {
    this.base = Math.max(this.base, base);
    this.isFull = isFull;
    if (this.limited(Infinity) < this.base) this.dropBackfill();
  }

  /** Returns false if the reply is not that to the page in flight. */
  onPageTaken(round: number, received: number): boolean {
    if (this.backfill === undefined || round < (this.pageInFlight?.round ?? Infinity)) return false;
    this.pageInFlight = undefined;
    this.backfill.page = received;
    if (received >= this.backfill.snapshot.pages.length) this.dropBackfill();
    return true;
  }

  dropBackfill(): void {
    this.backfill = this.pageInFlight = undefined;
  }
}
