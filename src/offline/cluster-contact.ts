/** What the cache and the outbox need to know of the store's node: whom it reaches, and how far to trust answers. */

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

  /** `store.faults` has cut links. The tab then plays a device of its own, or its neighbours would bridge the cut. */
  get playsDevice(): boolean {
    return this.#host.isCut();
  }

  get isRefused(): boolean {
    return this.#host.isRefused();
  }

  /** No node would get a request, not even this one. */
  get isCutOff(): boolean {
    return this.view === undefined || (this.isLight && !this.reaches(1));
  }

  /**
   * Whether a key that a quorum does not know is really gone. A ring that has continued without some members may lack
   * what only they hold, and then the cached record is the better answer. But where tombstones are reaped, a deleted
   * key looks the same. A light client cannot tell whether they are, and believes the members.
   */
  get trustsAbsence(): boolean {
    return this.isLight || this.view?.members.some(isGone) !== true || (this.reapAfterMs < Infinity && this.reaches(2));
  }

  /** Counts the nodes that store data and answer, this one included. */
  count(): number {
    // Any key's preference list names all nodes that store data.
    const reachable = this.#store.preferenceList("any").filter((node) => node.reachable).length;
    if (reachable !== this.#reachable) this.changedAt = this.#host.parts().clock.now();
    return (this.#reachable = reachable);
  }

  /** Counting is too slow for every request, so the last count stands as long as it is enough. */
  reaches(nodes: number): boolean {
    return this.#reachable >= nodes || this.count() >= nodes;
  }

  /** How many copies a write asks for, however few nodes there are. */
  writersOf(key: Key, w: number | undefined): number {
    const { view } = this;
    return view === undefined ? (w ?? 1) : writersOf(view, key, w);
  }

  policyOf(key: Key) {
    return bucketOf(this.view?.buckets ?? [], key)?.properties.policy;
  }

  /** Whether this node holds the key, and expects as many copies of a write as its cluster can make. */
  expectsQuorum(key: Key, w: number | undefined): boolean {
    const ring = this.#host.ringOf(this.view);
    if (ring?.listOf(key).counted.includes(this.#host.parts().node) !== true) return false;
    return presentMembers(ring.view).length === 1 || this.reaches(this.writersOf(key, w));
  }
}
