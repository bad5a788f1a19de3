/**
 * Reads the cached records and files again that were last confirmed before the floor, and drops those that the cluster
 * no longer has or the guest may no longer read. Otherwise a device would keep what others have deleted until it reads
 * that very key. Each result is saved, so short visits add up, and none counts as a use.
 *
 * Limits: one read at a time, at RATE_SHARE of a guest's requests and at most BYTES_PER_MS. Each open tab reviews the
 * records in its own memory.
 */

import { AccessError } from "../../base/errors.ts";
import { pruned } from "../../core/dynamo/horizon/markers.ts";
import type { Key, Millis } from "../../core/dynamo/protocol/identifiers.ts";
import { type DvvSet, EMPTY, isDeleted } from "../../core/dynamo/replica/dvvset.ts";
import { keptGet, pause } from "./kept-requests.ts";
import type { RequestHost } from "./request-host.ts";
import type { NodeHost } from "./node-host.ts";
import { type DeviceFile, isNamedBy } from "./device-files.ts";
import type { Device } from "./device.ts";

const RATE_SHARE = 0.1;
const PAUSE_MS_MIN: Millis = 50;
const BYTES_PER_MS = 32;

export class CacheReview {
  readonly #host: RequestHost;
  readonly #store: NodeHost;
  readonly #device: Device;
  #isComplete = true;
  #pauseMs: Millis = 0;

  constructor(host: RequestHost, store: NodeHost, device: Device) {
    this.#host = host;
    this.#store = store;
    this.#device = device;
  }

  /** Returns false if something is left for another attempt. */
  async run(): Promise<boolean> {
    const device = this.#device;
    const { files, stamps } = device;
    for (const file of await files.confirmedBefore(stamps.floor)) await this.#reviewFile(file);
    await this.#reviewRecords();
    return this.#isComplete;
  }

  async #reviewRecords(): Promise<void> {
    const { cache, outbox, stamps } = this.#device;
    // Delivering an entry compares it with the cached record, and then confirms that record.
    const isDue = (key: Key) => cache.isOutdated(key) && outbox.rowsOf(key).length === 0;
    for (const key of cache.keys()) {
      if (!isDue(key)) continue;
      const before = cache.get(key);
      const { generation } = stamps;
      const set = await this.#read(key);
      if (set !== undefined && isDue(key) && cache.get(key) === before)
        cache.review(key, isDeleted(set) ? EMPTY : set, generation);
    }
  }

  async #reviewFile(file: DeviceFile): Promise<void> {
    const { files, stamps } = this.#device;
    const { generation } = stamps;
    const manifest = await this.#read(file.key);
    if (manifest === undefined) return;
    let isLive = isNamedBy(manifest, file);
    if (isLive === undefined) {
      // The manifest is sealed, but an upload's record is deleted together with its chunks.
      const record = await this.#read(file.prefix.replace("/$chunks/", "/uploads/").slice(0, -1) as Key);
      if (record === undefined) return;
      isLive = record.siblings.some(({ value }) => value !== null);
    }
    if (isLive) await files.confirm(file, generation);
    else await files.drop(file.prefix, () => true);
  }

  /** Undefined unless nodes that know the key's past have replied. A key that the role excludes reads as empty. */
  async #read(key: Key): Promise<DvvSet | undefined> {
    const host = this.#host;
    const device = this.#device;
    const { contact, stamps } = device;
    const canAsk = () => device.isOpen && !device.receipts.isCheckDue && contact.canReview && contact.knowsPast(key);
    if (canAsk()) await pause(host, this.#pauseMs, host.closed);
    const rate = this.#store.guest()?.rights?.limits.requestsPerSecond ?? Infinity;
    this.#pauseMs = Math.max(PAUSE_MS_MIN, 1_000 / (RATE_SHARE * rate));
    try {
      if (canAsk()) {
        const { set } = await keptGet(host, key, {}, true);
        for (const { value } of set.siblings) this.#pauseMs += (value?.length ?? 0) / BYTES_PER_MS;
        if (canAsk()) return pruned(set, stamps.floor);
      }
    } catch (error) {
      // An expired grant, for example, may still be renewed.
      if (error instanceof AccessError && error.reason === "rights") return EMPTY;
    }
    this.#isComplete = false;
    return undefined;
  }
}
