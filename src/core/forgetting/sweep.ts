/**
 * Marks and prunes the records that the node reads from its disk anyway (`markers.ts`), so forgetting costs no reads of
 * its own. The scrub shows it every record in turn. While the scrub's pages have much to mark or prune, the sweep asks
 * for the next one at once, so that it keeps up with any rate of deletes.
 */

import { filesOfUpload } from "../access/file-parts.ts";
import { keepMsOf } from "../backup/history-ledger.ts";
import type { ScannedRecord } from "../protocol/effect.ts";
import type { Environment } from "../protocol/environment.ts";
import type { Key, Millis } from "../protocol/identifiers.ts";
import { recordDigest } from "../repair/merkle-forest.ts";
import type { Scrub } from "../repair/scrub.ts";
import { deadlineOf } from "../replica/deadline.ts";
import type { DvvSet } from "../replica/dvvset.ts";
import type { Replica } from "../replica/replica.ts";
import { keyOfRecord } from "../ring/address.ts";
import { type Generation, floorOf } from "./horizon.ts";
import { hasMarkerFrom, marked, pruned } from "./markers.ts";

/** A page with this many changes is followed by the next one at once. */
const BUSY_PAGE_RECORDS = 16;
/** A value is kept this long after its deadline, for readers whose clocks are behind the server's. */
const EXPIRED_MARGIN_MS: Millis = 86_400_000;

export interface SweepActions {
  /** The time at the node's start plus its running time, so a jump of the clock does not move it. */
  wall(): Millis;
  /** The number for new markers; undefined if this node must not mark. */
  marking(): Generation | undefined;
  /** The round that `all` started has ended. */
  swept(): void;
}

export class Sweep {
  readonly #env: Environment;
  readonly #replica: Pick<Replica, "mark" | "prune">;
  readonly #scrub: Pick<Scrub, "onSlice" | "rounds" | "restart">;
  readonly #node: SweepActions;
  /** During `all`: the count of the scrub's rounds at which every record has been seen. */
  #until: number | undefined;

  constructor(
    env: Environment,
    replica: Pick<Replica, "mark" | "prune">,
    scrub: Pick<Scrub, "onSlice" | "rounds" | "restart">,
    actions: SweepActions,
  ) {
    this.#env = env;
    this.#replica = replica;
    this.#scrub = scrub;
    this.#node = actions;
  }

  get memory(): unknown {
    return this.#until;
  }

  /** Reads all records, as fast as admission control allows. */
  all(): void {
    this.#until = this.#scrub.restart();
    this.#scrub.onSlice();
  }

  /** Records that the node has read for any purpose. Pruning those of a comparison at once ends the difference. */
  onScanned(entries: readonly ScannedRecord[]): number {
    const floor = floorOf(this.#env.ring?.view);
    const stale = floor === 0 ? [] : recordsOf(entries).filter(({ set }) => pruned(set, floor) !== set);
    for (const { key } of stale) this.#replica.prune(key);
    return stale.length;
  }

  /** A page of the scrub. */
  onScrubbed(entries: readonly ScannedRecord[]): void {
    const changes = this.onScanned(entries) + this.#mark(entries);
    this.#reportLeftovers(entries);
    if (this.#until !== undefined && this.#scrub.rounds >= this.#until) {
      this.#until = undefined;
      this.#node.swept();
    } else if (this.#until !== undefined || changes >= BUSY_PAGE_RECORDS) this.#scrub.onSlice();
  }

  /** Values that may be garbage need ordinary deletes, which `store/leftovers.ts` makes. */
  #reportLeftovers(entries: readonly ScannedRecord[]): void {
    if (this.#node.marking() === undefined) return;
    const expiredBy = this.#node.wall() - EXPIRED_MARGIN_MS;
    const keys = recordsOf(entries).flatMap(({ key, set }) => {
      const values = set.siblings.filter(({ value }) => value !== null);
      const hasExpired = values.every(({ value }) => (deadlineOf(value) ?? Infinity) <= expiredBy);
      return values.length > 0 && (hasExpired || filesOfUpload(key).length > 0) ? [key] : [];
    });
    if (keys.length > 0) this.#env.note({ what: "leftovers", keys });
  }

  #mark(entries: readonly ScannedRecord[]): number {
    const generation = this.#node.marking();
    if (generation === undefined) return 0;
    const { config } = this.#env;
    let count = 0;
    for (const { key, set } of recordsOf(entries)) {
      // A point-in-time read merges the history's records with the current one, so it needs the entries for longer.
      const stamp = generation + Math.ceil((keepMsOf(config, key) ?? 0) / 1_000);
      // A key that is deleted and written again all the time would otherwise collect a marker in each round.
      if (!Number.isSafeInteger(stamp) || hasMarkerFrom(set.clock, stamp)) continue;
      const withMarkers = marked(set, stamp, config.spareClockEntriesMax);
      if (withMarkers === set || !this.#env.mayAnswer(key)) continue;
      this.#replica.mark(key, recordDigest(key, set), withMarkers);
      count++;
    }
    return count;
  }
}

function recordsOf(entries: readonly ScannedRecord[]): { readonly key: Key; readonly set: DvvSet }[] {
  return entries.flatMap(({ address, record }) =>
    typeof record === "string" ? [] : [{ key: keyOfRecord(address), set: record.set }],
  );
}
