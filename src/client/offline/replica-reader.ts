/**
 * Reads records from the replicas on this device into `KnownRecords`, where the nodes' replies are merged with them.
 * A whole member stores its records nowhere else.
 *
 * - A get asks only the key's holders, so it also reads the member's own copy. A list asks the member itself anyway.
 * - A new tab's replica is still empty, so for NEIGHBOUR_MS its gets and lists read the replica of another tab.
 *
 * Limits: a list reads BYTES_MAX at most. A read that fails or is slow leaves the result to the nodes.
 */

import type { Key, Millis } from "../../core/dynamo/protocol/identifiers.ts";
import { isDeleted } from "../../core/dynamo/replica/dvvset.ts";
import { positionOf, recordAddress } from "../../core/dynamo/ring/address.ts";
import { type WantedKeys, rangeOf } from "../../core/extensions/follow/followed.ts";
import type { Clock, ReplicaView } from "../../host/driver/ports.ts";
import { within } from "../../host/driver/time-limit.ts";
import type { ClusterContact } from "./cluster-contact.ts";
import { type KnownRecords, setOf } from "./known-records.ts";
import { SAVED_LIMITS } from "./shared-records.ts";

/** If the disk takes longer than this, the store goes on without its data, and loads the data when it arrives. */
export const LOADING_MS: Millis = 3_000;
const NEIGHBOUR_MS: Millis = 10_000;
const BYTES_MAX = SAVED_LIMITS.bytes;
/** The first batch of a list is small, because the size of its records is unknown. */
const BATCH = { firstKeys: 16, keys: 4_096, bytes: 1_048_576 };

export class ReplicaReader {
  readonly #cache: KnownRecords;
  readonly #contact: ClusterContact;
  readonly #clock: Pick<Clock, "now" | "after">;
  readonly #loaded: (keys: readonly Key[]) => void;
  #neighbour: Promise<ReplicaView | undefined> | undefined;
  #cancelTimer: (() => void) | undefined;
  /** Whether another tab's replica is being read. It has what this tab would save until it knows its cluster. */
  hasNeighbour = false;

  constructor(
    cache: KnownRecords,
    contact: ClusterContact,
    clock: Pick<Clock, "now" | "after">,
    loaded: (keys: readonly Key[]) => void,
  ) {
    this.#cache = cache;
    this.#contact = contact;
    this.#clock = clock;
    this.#loaded = loaded;
  }

  open(): void {
    const opening = (this.#neighbour = this.#contact.replicas.neighbour?.());
    if (opening === undefined) return;
    void opening.then((replica) => (this.hasNeighbour = replica !== undefined && this.#neighbour === opening));
    this.#cancelTimer = this.#clock.after(NEIGHBOUR_MS, () => this.close());
  }

  close(): void {
    this.#cancelTimer?.();
    void this.#neighbour?.then((replica) => replica?.close());
    this.#neighbour = undefined;
    this.hasNeighbour = false;
  }

  /** Returns undefined if there is nothing to wait for. Never rejects. */
  readKey(key: Key): Promise<void> | undefined {
    const contact = this.#contact;
    if (this.#neighbour !== undefined) return this.readWindow({ prefix: key, isOneKey: true });
    if (!contact.isWhole || contact.holds(key)) return undefined;
    const reading = contact.replicas.storage.read([{ store: "records", key: recordAddress(key, positionOf(key)) }]);
    return this.#briefly(reading.then((records) => void this.#load([key], records)));
  }

  /** Like `readKey`. `isOver` ends the read early. */
  readWindow(wanted: WantedKeys, isOver = () => false): Promise<void> | undefined {
    // A tab that acts as a separate device must not see the other tabs' records.
    if (this.#neighbour === undefined || this.#contact.playsDevice) return undefined;
    return this.#briefly(this.#neighbour.then((replica) => replica && this.#readFrom(replica, wanted, isOver)));
  }

  async #readFrom(replica: ReplicaView, wanted: WantedKeys, isOver: () => boolean): Promise<void> {
    let [last, missing, bytes] = ["", wanted.limit ?? Infinity, 0];
    for (let count = BATCH.firstKeys; missing > 0 && bytes < BYTES_MAX && !isOver();) {
      const range = rangeOf(wanted, last, count);
      const keys = wanted.isOneKey ? [wanted.prefix as Key] : await replica.listKeys(range);
      const records = await replica.recordsOf(keys);
      if (this.#neighbour === undefined) return;
      const present = this.#load(keys, records);
      missing -= present;
      if (wanted.isOneKey || keys.length < range.countMax) return;
      const batchBytes = records.reduce((sum, record) => sum + (record?.length ?? 0), 1);
      bytes += batchBytes;
      last = keys.at(-1)!;
      // A run of deleted keys may be long, so the batches double while they meet some.
      const wantedKeys = Math.max(missing, present < keys.length ? 2 * count : 0);
      count = Math.min(wantedKeys, BATCH.keys, Math.ceil((BATCH.bytes * keys.length) / batchBytes));
    }
  }

  /** Returns the number of keys that are not deleted. */
  #load(keys: readonly Key[], records: readonly (Uint8Array | undefined)[]): number {
    let present = 0;
    const changed = keys.filter((key, i) => {
      const set = records[i] && setOf(records[i]);
      if (set !== undefined && !isDeleted(set)) present++;
      return set !== undefined && this.#cache.addCopy(key, set);
    });
    if (changed.length > 0) this.#loaded(changed);
    return present;
  }

  #briefly(reading: Promise<void>): Promise<void> {
    return within(this.#clock, this.#clock.now() + LOADING_MS, reading, "the device").catch(() => undefined);
  }
}
