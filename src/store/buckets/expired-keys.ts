/**
 * Deletes the keys that reads have found expired, one at a time, in the background.
 *
 * Limits: KEYS_MAX queued keys. A key that does not fit in the queue, or whose delete fails, is found again by the next
 * read.
 */

import type { Key } from "../../core/protocol/identifiers.ts";
import type { DvvSet } from "../../core/replica/dvvset.ts";
import { hasExpired } from "../expiry.ts";
import { encodeContext } from "../../wire/context.ts";
import type { RequestHost } from "./request-host.ts";

const KEYS_MAX = 10_000;

export class ExpiredKeys {
  readonly #host: RequestHost;
  readonly #waiting = new Map<Key, DvvSet>();

  constructor(host: RequestHost) {
    this.#host = host;
  }

  onRead(key: Key, set: DvvSet): void {
    if (!hasExpired(this.#host.wall(), set.siblings)) return;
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
