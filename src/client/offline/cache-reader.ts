/**
 * Reads a large cache (`record-cache.ts`) as it is needed. A store opens with only the keys of such a cache. A call or
 * a list then waits for its own records, and the rest follows after the page's first screen, because the cache's limits
 * apply to all records.
 */

import type { Key, Millis } from "../../core/dynamo/protocol/identifiers.ts";
import type { DeviceDisk } from "../../host/driver/device-disk.ts";
import type { Clock } from "../../host/driver/ports.ts";
import { within } from "../../host/driver/time-limit.ts";
import { CACHED, type RecordCache, cachedName } from "./record-cache.ts";

/** If the disk takes longer than this, the store goes on without its data, and loads the data when it arrives. */
export const LOADING_MS: Millis = 3_000;
const REST_AFTER_MS: Millis = 5_000;
/** Sooner once the cache has grown, or a series of short visits would never evict anything. */
const REST_AFTER_GROWTH_MS: Millis = 500;
/** After this many reads, one read of all remaining records is cheaper than going on. */
const READS_MAX = 32;

export class CacheReader {
  readonly #cache: RecordCache;
  readonly #disk: Pick<DeviceDisk, "read">;
  readonly #clock: Pick<Clock, "now" | "after">;
  readonly #loaded: (keys: readonly Key[]) => void;
  /** The reads in flight, by the prefix of their names. */
  readonly #reads = new Map<string, Promise<void>>();
  #count = 0;
  #cancelRest: (() => void) | undefined;
  #hasGrown = false;
  #isClosed = false;

  constructor(
    cache: RecordCache,
    disk: DeviceDisk,
    clock: Pick<Clock, "now" | "after">,
    loaded: (keys: readonly Key[]) => void,
  ) {
    this.#cache = cache;
    this.#disk = disk;
    this.#clock = clock;
    this.#loaded = loaded;
  }

  /** Called once the cache has its keys. */
  start(): void {
    this.#readRestAfter(this.#hasGrown ? REST_AFTER_GROWTH_MS : REST_AFTER_MS);
  }

  /** Called when a record may have been added to the disk. */
  onGrowth(): void {
    if (!this.#hasGrown) this.#readRestAfter(REST_AFTER_GROWTH_MS);
    this.#hasGrown = true;
  }

  #readRestAfter(ms: Millis): void {
    if (this.#isClosed || this.#cache.unread.size === 0) return;
    this.#cancelRest?.();
    this.#cancelRest = this.#clock.after(ms, () => void this.read("", false));
  }

  close(): void {
    this.#isClosed = true;
    this.#cancelRest?.();
  }

  /** Returns undefined if these records are in memory already, or do not exist. Never rejects. */
  read(prefix: string, isOneKey: boolean): Promise<void> | undefined {
    const { unread } = this.#cache;
    const isUnread = isOneKey ? unread.has(prefix as Key) : [...unread].some((key) => key.startsWith(prefix));
    if (!isUnread || this.#isClosed) return undefined;
    const wanted = isOneKey ? cachedName(prefix as Key) : CACHED + prefix;
    for (const [name, reading] of this.#reads) if (wanted.startsWith(name)) return reading;
    const name = ++this.#count > READS_MAX ? CACHED : wanted;
    const loading = this.#disk
      .read(name)
      .then((entries) => void (this.#isClosed || this.#loaded(this.#cache.loadUnread(name, entries))))
      .finally(() => this.#reads.delete(name));
    const reading = within(this.#clock, this.#clock.now() + LOADING_MS, loading, "the device").catch(() => undefined);
    this.#reads.set(name, reading);
    return reading;
  }
}
