/**
 * What the cache and outbox need to know about the node: which peers it reaches, and how far to trust their replies.
 */

import type { Store } from "../api.ts";
import { toHex } from "../base/bytes.ts";
import { Prng } from "../base/prng.ts";
import { bucketOf } from "../core/membership/buckets.ts";
import { isGone, presentMembers } from "../core/membership/membership.ts";
import type { Key, Millis, NodeId } from "../core/protocol/identifiers.ts";
import type { ClientWrite } from "../core/protocol/message.ts";
import { OperationDots } from "../core/replica/operation-dots.ts";
import { writersOf } from "../core/requests/request-quorum.ts";
import type { StoreHost } from "../store/parts.ts";

export class ClusterContact {
  /** When the node opened, or when the number of reachable nodes last changed. */
  changedAt: Millis = 0;
  readonly #store: Pick<Store, "preferenceList">;
  readonly #host: StoreHost;
  #reachable = 0;
  #dots: { readonly node: NodeId; readonly chooser: OperationDots } | undefined;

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

  /** The write's policy if that is last-write-wins, whether the write or its bucket sets it. */
  lastWinsPolicy(key: Key, write: Pick<ClientWrite, "policy">): "last-write-wins" | undefined {
    const policy = write.policy ?? bucketOf(this.view?.buckets ?? [], key)?.properties.policy;
    return policy === "last-write-wins" ? policy : undefined;
  }

  /** Chooses the dots of this node's writes. */
  dots(): OperationDots {
    const { node, random, guest } = this.#host.parts();
    if (this.#dots?.node !== node) {
      const words = new DataView(Uint8Array.from(random(16)).buffer);
      const prng = new Prng([words.getUint32(0), words.getUint32(4), words.getUint32(8), words.getUint32(12)]);
      // Members never reap the tombstones of writers they do not know, such as light clients (`reaping.ts`). That makes
      // resending safe forever, so a member that reaps queues its writes under an unknown writer id.
      const writer = guest || this.reapAfterMs === Infinity ? node : (toHex(random(16)) as NodeId);
      this.#dots = { node, chooser: new OperationDots(writer, prng) };
    }
    return this.#dots.chooser;
  }

  /** Whether this node holds the key and expects a write to get as many copies as the cluster can make. */
  expectsQuorum(key: Key, w: number | undefined): boolean {
    const ring = this.#host.ringOf(this.view);
    if (ring?.listOf(key).counted.includes(this.#host.parts().node) !== true) return false;
    return presentMembers(ring.view).length === 1 || this.reaches(this.writersOf(key, w));
  }
}
