/**
 * Marks and prunes the records that the node reads from its disk anyway (`markers.ts`), so forgetting costs no reads of
 * its own. The scrub shows it every record in turn. While the scrub's pages have much to mark or prune, the sweep asks
 * for the next one at once, so that it keeps up with any rate of deletes.
 */

import type { ScannedRecord } from "../../dynamo/protocol/effect.ts";
import type { Environment } from "../../dynamo/protocol/environment.ts";
import type { Key } from "../../dynamo/protocol/identifiers.ts";
import type { Scrub } from "../../dynamo/repair/scrub.ts";
import type { DvvSet } from "../../dynamo/replica/dvvset.ts";
import type { Replica } from "../../dynamo/replica/replica.ts";
import { keyOfRecord } from "../../dynamo/ring/address.ts";
import { floorOf, horizonOf } from "../../dynamo/horizon/horizon.ts";
import { pruned } from "../../dynamo/horizon/markers.ts";

/** A page with this many changes is followed by the next one at once. */
const BUSY_PAGE_RECORDS = 16;

export interface KeyedRecord {
  readonly key: Key;
  readonly set: DvvSet;
}

export interface SweepActions {
  /** Lets a keeping server mark these records (`marking.ts`). Returns how many it has marked. */
  mark(records: readonly KeyedRecord[]): number;
  /** The round that `all` started has ended. */
  swept(): void;
}

export class Sweep {
  readonly #env: Environment;
  readonly #replica: Pick<Replica, "prune">;
  readonly #scrub: Pick<Scrub, "onSlice" | "rounds" | "restart">;
  readonly #node: SweepActions;
  /** During `all`: the count of the scrub's rounds at which every record has been seen. */
  #until: number | undefined;
  /** The floor and the generation for which busy pages were last hurried, and the count of rounds that ends it. */
  #hurry: { readonly horizon: string; readonly until: number } | undefined;

  constructor(
    env: Environment,
    replica: Pick<Replica, "prune">,
    scrub: Pick<Scrub, "onSlice" | "rounds" | "restart">,
    actions: SweepActions,
  ) {
    this.#env = env;
    this.#replica = replica;
    this.#scrub = scrub;
    this.#node = actions;
  }

  get memory(): unknown {
    return [this.#until, this.#hurry];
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

  /** A page of the scrub's round, or a suspect leaf. */
  onScrubbed(entries: readonly ScannedRecord[], inRound: boolean): void {
    // A marker that the disk refuses makes its leaf suspect, so marking such a leaf could go on for ever.
    const changes = this.onScanned(entries) + (inRound ? this.#node.mark(recordsOf(entries)) : 0);
    if (this.#until !== undefined && this.#scrub.rounds >= this.#until) {
      this.#until = undefined;
      this.#node.swept();
    } else if (this.#until !== undefined || (changes >= BUSY_PAGE_RECORDS && this.#mayHurry())) this.#scrub.onSlice();
  }

  /**
   * One pass for each step of the horizon is enough. The changes may have no effect, as on a fenced node or a full
   * disk, and the sweep would then read the same records in an endless loop.
   */
  #mayHurry(): boolean {
    const { floor, begun } = horizonOf(this.#env.ring?.view)!;
    const horizon = `${floor} ${begun}`;
    // The current round may have begun anywhere, so only the end of the next one completes a pass.
    if (this.#hurry?.horizon !== horizon) this.#hurry = { horizon, until: this.#scrub.rounds + 2 };
    return this.#scrub.rounds < this.#hurry.until;
  }
}

function recordsOf(entries: readonly ScannedRecord[]): KeyedRecord[] {
  return entries.flatMap(({ address, record }) =>
    typeof record === "string" ? [] : [{ key: keyOfRecord(address), set: record.set }],
  );
}
