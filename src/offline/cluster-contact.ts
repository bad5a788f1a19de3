/**
 * What the cache and outbox need to know about the node: which peers it reaches, and how far to trust their replies.
 */

import type { Store } from "../api.ts";
import { bucketOf } from "../core/membership/buckets.ts";
import { isGone, presentMembers } from "../core/membership/membership.ts";
import type { Key, Millis } from "../core/protocol/identifiers.ts";
import { writersOf } from "../core/requests/request-quorum.ts";
import type { StoreHost } from "../store/parts.ts";

export class ClusterContact {
  /** When the node opened, or when the number of reachable nodes last changed. */
  changedAt: Millis = 0;
  readonly #store: Pick<Store, "preferenceList">;
  readonly #host: StoreHost;
  #reachable = 0;

  constructor(store: Pick<Store, "preferenceList">, host: StoreHost) {
    this.#store = store;
    this.#host = host;
  }

  get view() {
    return this.#host.driver().view;
  }

  get isLight(): boolean {
    return this.#host.parts().light === true;
  }

  get reapAfterMs(): Millis {
    return this.#host.parts().reapAfterMs ?? Infinity;
  }

  /**
   * True while `store.faults` partitions this tab. The tab must then act as a separate device, or the other tabs of its
   * browser would bridge the partition through the shared cache and outbox.
   */
  get playsDevice(): boolean {
    return this.#host.isCut();
  }

  get isRefused(): boolean {
    return this.#host.isRefused();
  }

  /** True if no node, not even this one, would receive a request. */
  get isCutOff(): boolean {
    return this.view === undefined || (this.isLight && !this.reaches(1));
  }

  /**
   * Whether a key that is unknown to a quorum really does not exist. A ring that has continued without some members may
   * lack data that only they hold, and the cached record is then the better answer. But if tombstones are reaped, a
   * deleted key looks the same. A light client cannot tell whether tombstones are reaped, so it trusts the members.
   */
  get trustsAbsence(): boolean {
    return this.isLight || this.view?.members.some(isGone) !== true || (this.reapAfterMs < Infinity && this.reaches(2));
  }

  /** Counts the reachable nodes that store data, including this node. */
  count(): number {
    // Any key's preference list names all nodes that store data.
    const reachable = this.#store.preferenceList("any").filter((node) => node.reachable).length;
    if (reachable !== this.#reachable) this.changedAt = this.#host.parts().clock.now();
    return (this.#reachable = reachable);
  }

  /** Counting is too slow to do for every request, so the last count is reused as long as it is high enough. */
  reaches(nodes: number): boolean {
    return this.#reachable >= nodes || this.count() >= nodes;
  }

  /** The number of copies that a write requires, regardless of how many nodes exist. */
  writersOf(key: Key, w: number | undefined): number {
    const { view } = this;
    return view === undefined ? (w ?? 1) : writersOf(view, key, w);
  }

  policyOf(key: Key) {
    return bucketOf(this.view?.buckets ?? [], key)?.properties.policy;
  }

  /** Whether this node holds the key and expects a write to get as many copies as the cluster can make. */
  expectsQuorum(key: Key, w: number | undefined): boolean {
    const ring = this.#host.ringOf(this.view);
    if (ring?.listOf(key).counted.includes(this.#host.parts().node) !== true) return false;
    return presentMembers(ring.view).length === 1 || this.reaches(this.writersOf(key, w));
  }
}
