/**
 * Deletes the keys that reads have found expired, one at a time, in the background.
 *
 * A reader's clock may be ahead, and a delete cannot be undone. A value is therefore deleted once it has expired by
 * another device's clock too. A store that has heard no other device waits for a day, which covers a wrong time zone.
 * If the value seems to have expired long ago, the timestamp of an earlier write must confirm that.
 *
 * Limits: KEYS_MAX queued keys. A key that does not fit in the queue, or whose delete fails, is found again by the next
 * read.
 */

import type { Key, Millis } from "../../../core/dynamo/protocol/identifiers.ts";
import type { DvvSet } from "../../../core/dynamo/replica/dvvset.ts";
import { deadlineOf, hasExpired } from "../../values/expiry.ts";
import { encodeContext } from "../../../host/wire/context.ts";
import type { RequestHost } from "../../offline/request-host.ts";

const DAY_MS = 86_400_000;
const KEYS_MAX = 10_000;
const LONG_AGO_MS = 30 * DAY_MS;

export class ExpiredKeys {
  readonly #host: RequestHost;
  readonly #waiting = new Map<Key, DvvSet>();
  #firstRead: { readonly wall: Millis; readonly now: Millis } | undefined;
  /** The latest timestamp among the versions that are too old to have been dated by this store. */
  #confirmed: Millis = 0;

  constructor(host: RequestHost) {
    this.#host = host;
  }

  onRead(key: Key, set: DvvSet): void {
    const first = (this.#firstRead ??= { wall: this.#host.wall(), now: this.#host.now() });
    for (const { at } of set.siblings) if (at < first.wall - DAY_MS) this.#confirmed = Math.max(this.#confirmed, at);
    // Reading the clocks would be a large part of the cost of a long list.
    if (set.siblings.every(({ value }) => deadlineOf(value) === undefined)) return;
    const [wall, now] = [this.#host.wall(), this.#host.now()];
    if (!hasExpired(wall, set.siblings)) return;
    if (!hasExpired(this.#host.expiry.confirmed() ?? wall - DAY_MS, set.siblings)) return;
    const isLongAgo = hasExpired(wall - LONG_AGO_MS, set.siblings);
    if (isLongAgo && !hasExpired(this.#confirmed + now - first.now, set.siblings)) return;
    if (this.#waiting.has(key) || this.#waiting.size >= KEYS_MAX) return;
    if (this.#waiting.set(key, set).size === 1) void this.#deleteAll();
  }

  async #deleteAll(): Promise<void> {
    for (const [key, { clock, siblings }] of this.#waiting) {
      const context = encodeContext({ key, clock, first: this.#host.self() });
      // The delete must neither replace nor hide a value that was written since the read.
      const options = { context, operation: this.#host.ids().common(key, clock), policy: "siblings" } as const;
      const terms = { at: Math.max(...siblings.map(({ at }) => at)), siblingsMax: 1 };
      // A guest's store rejects the put without sending it if the role does not allow it.
      await this.#host.put(key, null, options, terms).catch(() => undefined);
      this.#waiting.delete(key);
    }
  }
}
