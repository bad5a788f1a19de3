/** Which nodes are sent the news of which prefixes. A lease ends LEASE_MS after it was last renewed. */

import type { Key, Millis, NodeId } from "../protocol/identifiers.ts";
import { LEASE_MS } from "./followed.ts";

export const LEASES_MAX = 16_384;

interface Lease {
  readonly node: NodeId;
  readonly prefix: string;
  readonly until: Millis;
}

export class Leases {
  /** In the order in which they end. */
  readonly #leases = new Map<string, Lease>();

  get memory(): unknown {
    return this.#leases;
  }

  /** False if there is no room for a new one. */
  renew(node: NodeId, prefix: string, now: Millis): boolean {
    this.#expire(now);
    if (!this.#leases.delete(node + prefix) && this.#leases.size >= LEASES_MAX) return false;
    this.#leases.set(node + prefix, { node, prefix, until: now + LEASE_MS });
    return true;
  }

  on(key: Key, now: Millis): Lease[] {
    if (this.#leases.size === 0) return [];
    this.#expire(now);
    return [...this.#leases.values()].filter(({ prefix }) => key.startsWith(prefix));
  }

  #expire(now: Millis): void {
    for (const [name, { until }] of this.#leases) {
      if (until > now) return;
      this.#leases.delete(name);
    }
  }
}
