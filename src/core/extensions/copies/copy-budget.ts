/**
 * Decides whether this member is **whole**: whether it stores the records of all partitions, and not only its share. A
 * record of a partition that the member does not hold is a **copy**. States of the cluster's data, as seen from here:
 *
 *   measuring  the size of this node's records is unknown, so they are being read
 *   fits       the member is whole, until its records exceed `copyBytesMax` by MARGIN
 *   exceeds    it keeps only its share, until that suggests that all data is within `copyBytesMax` again
 *
 * The size is saved with the node's state, so a crash can lose its latest changes. It is therefore measured again at
 * every MEASURED_EVERY-th start. Limit: a measurement reads a quarter of the budget at most, and extrapolates.
 */

import { horizonOf } from "../../dynamo/horizon/horizon.ts";
import {
  holds,
  isDormant,
  isKeeper,
  memberOf,
  presentMembers,
  remainingMembers,
  stays,
} from "../../dynamo/membership/membership.ts";
import type { DiskOwner } from "../../dynamo/protocol/disk-owner.ts";
import type { SavedCopies, ScannedRecord } from "../../dynamo/protocol/effect.ts";
import { type Environment, scan } from "../../dynamo/protocol/environment.ts";
import type { Key, Millis, Ticket } from "../../dynamo/protocol/identifiers.ts";
import type { MerkleForest } from "../../dynamo/repair/merkle-forest.ts";
import type { DvvSet } from "../../dynamo/replica/dvvset.ts";
import { bytesOf } from "../../dynamo/replica/history-ledger.ts";
import { keyOfRecord, partitionRange, pointOf, rangeFrom } from "../../dynamo/ring/address.ts";

/** Every write is sent to every whole member, so a larger ring keeps no copies. */
export const WHOLE_MEMBERS_MAX = 32;
/** Data near the limit must not make members drop and fetch their copies in turn. */
const MARGIN = 1.25;
/** A share can be much smaller than the average, so an estimate that has proved wrong is not believed for a while. */
const DISTRUST_MS: Millis = 600_000;
const MEASURED_EVERY = 16;
/** The size is saved once it has changed by this part of the budget. */
const SAVED_PART = 1 / 64;
const PAGE = { records: 1_024, bytes: 1_048_576 };

export interface BudgetActions {
  /** Stores the node's state, which includes `saved`. */
  save(): void;
  /** Calls `review` soon. */
  wake(): void;
}

export class CopyBudget implements DiskOwner {
  #judged: { readonly view: object; readonly keeps: boolean } | undefined;
  readonly #env: Environment;
  readonly #forest: Pick<MerkleForest, "root" | "size">;
  readonly #node: BudgetActions;
  #state: "measuring" | "fits" | "exceeds";
  #bytes: number;
  #savedBytes: number;
  /** The measurement in progress. `bytes` is the size of the records up to the address `after`. */
  #measure: { after: string; bytes: number; ticket: Ticket | undefined } | undefined;
  #exceededAt: Millis = -Infinity;

  constructor(
    env: Environment,
    forest: Pick<MerkleForest, "root" | "size">,
    saved: SavedCopies | undefined,
    incarnation: number,
    actions: BudgetActions,
  ) {
    this.#env = env;
    this.#forest = forest;
    this.#node = actions;
    this.#state = saved === undefined ? "measuring" : saved.fits ? "fits" : "exceeds";
    this.#bytes = this.#savedBytes = saved?.bytes ?? 0;
    if (saved === undefined || incarnation % MEASURED_EVERY === 0)
      this.#measure = { after: "", bytes: 0, ticket: undefined };
  }

  get memory(): unknown {
    return [this.#state, this.#bytes, this.#savedBytes, this.#measure, this.#exceededAt];
  }

  get saved(): SavedCopies | undefined {
    return this.#state === "measuring" ? undefined : { bytes: this.#bytes, fits: this.#state === "fits" };
  }

  /**
   * Whether this member may store copies at all. A copy can be of any age, so it is safe only where tombstones are
   * permanent. Otherwise it could bring back a value whose tombstone has been dropped.
   */
  get allowsCopies(): boolean {
    const { config, ring, self } = this.#env;
    if (config.copyBytesMax === 0 || config.capacity === 0 || config.reapAfterMs < Infinity || ring === undefined)
      return false;
    const own = memberOf(ring.view, self);
    if (own === undefined || !(stays(own) || isDormant(own))) return false;
    return horizonOf(ring.view) === undefined && !remainingMembers(ring.view).some(isKeeper);
  }

  /** Whether the copies on this disk stay. They do while their size is unknown, because they may turn out to fit. */
  get keepsCopies(): boolean {
    const view = this.#env.ring?.view;
    if (this.#state === "exceeds" || view === undefined) return false;
    // A page asks for every record that it shows.
    if (this.#judged?.view !== view) {
      const holders = presentMembers(view).filter(({ capacity }) => capacity > 0);
      this.#judged = { view, keeps: this.allowsCopies && holders.length <= WHOLE_MEMBERS_MAX };
    }
    return this.#judged.keeps;
  }

  get isWhole(): boolean {
    return this.#state === "fits" && this.keepsCopies;
  }

  /** Whether this member's records suggest that the cluster's data exceeds the budget. */
  get isExceeded(): boolean {
    return this.#state === "exceeds" && this.#estimate > this.#env.config.copyBytesMax;
  }

  /** Keys are placed by hash, so the partitions that are here stand for all. */
  get #estimate(): number {
    const { ring, self } = this.#env;
    const own = ring && memberOf(ring.view, self);
    const all = [...(ring?.view.claims.keys() ?? [])];
    const here = all.filter((partition) => (own && holds(own, partition)) || this.#forest.root(partition) !== 0);
    return (this.#bytes * all.length) / Math.max(1, here.length);
  }

  /** The store of a record begins. */
  onChanged(key: Key, before: DvvSet | undefined, after: DvvSet | undefined): void {
    const { copyBytesMax } = this.#env.config;
    this.#bytes = Math.max(0, this.#bytes + (after ? bytesOf(key, after) : 0) - (before ? bytesOf(key, before) : 0));
    if (this.#state === "measuring" || Math.abs(this.#bytes - this.#savedBytes) <= SAVED_PART * copyBytesMax) return;
    this.#node.wake();
  }

  /** Another member has reported that the data exceeds the budget, which spares this one fetching it to find out. */
  onExceeded(): void {
    if (this.#state === "fits") this.#enter("exceeds");
  }

  /** `isSettled` means that this member has its whole share. */
  review(isSettled: boolean): void {
    const { config, now } = this.#env;
    if (!this.allowsCopies) return;
    if (this.#measure !== undefined && this.#measure.ticket === undefined) this.#measureOn(this.#measure);
    if (this.#state === "fits" && this.#bytes > MARGIN * config.copyBytesMax) this.#enter("exceeds");
    else if (this.#state === "exceeds" && isSettled && !this.isExceeded && now - this.#exceededAt >= DISTRUST_MS)
      this.#enter("fits");
    else if (this.#state !== "measuring" && Math.abs(this.#bytes - this.#savedBytes) > SAVED_PART * config.copyBytesMax)
      this.#save();
  }

  onScanned(ticket: Ticket, entries: readonly ScannedRecord[], done: boolean): void {
    const measure = this.#measure;
    if (measure?.ticket !== ticket) return;
    measure.ticket = undefined;
    for (const { address, record } of entries)
      if (typeof record !== "string") measure.bytes += bytesOf(keyOfRecord(address), record.set);
    measure.after = entries.at(-1)?.address ?? measure.after;
    if (done) this.#onMeasured(measure.bytes);
    else if (measure.bytes > this.#env.config.copyBytesMax / 4)
      this.#onMeasured(Math.round(measure.bytes / Math.max(pointOf(measure.after), 2 ** -16)));
    this.#node.wake();
  }

  /** The next review reads the page again. */
  onFailed(ticket: Ticket): void {
    if (this.#measure?.ticket === ticket) this.#measure.ticket = undefined;
  }

  #measureOn(measure: { after: string; ticket: Ticket | undefined }): void {
    if (this.#forest.size === 0) return this.#onMeasured(0);
    const range = rangeFrom(measure.after, partitionRange(0, 1));
    measure.ticket = scan(this.#env, this, "records", range, PAGE.records, PAGE.bytes);
  }

  #onMeasured(bytes: number): void {
    [this.#measure, this.#bytes] = [undefined, bytes];
    if (this.#state !== "measuring") return;
    // The node's state is stored soon anyway, and measuring again would cost less than an extra flush.
    this.#state = this.#estimate > MARGIN * this.#env.config.copyBytesMax ? "exceeds" : "fits";
    this.#savedBytes = bytes;
  }

  #enter(state: "fits" | "exceeds"): void {
    if (state === "exceeds") this.#exceededAt = this.#env.now;
    this.#state = state;
    this.#save();
  }

  #save(): void {
    this.#savedBytes = this.#bytes;
    this.#node.save();
  }
}
