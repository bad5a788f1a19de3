/**
 * The signaling server's memory of who has been online. A member that was online without the others may have data that
 * they lack, and only the server sees such a visit (`client/offline/awaited-members.ts`).
 *
 * Limits: VISITORS_MAX members for each cluster, and ENTRIES_MAX in all. The oldest are forgotten first, which moves
 * the start of the memory forward.
 */

import type { Millis, NodeId } from "../../core/dynamo/protocol/identifiers.ts";

/** So many fit into one signaling message. */
export const VISITORS_MAX = 256;
const ENTRIES_MAX = 100_000;

/** A member in a cluster's room, or one that has been there. All times are the server's. */
export interface Visitor {
  readonly node: NodeId;
  /** When it entered the room. Null unless it is there now. */
  readonly arrivedAt: Millis | null;
  /** The start of its latest visit that has ended, and its last sign of life then. Null if the server knows none. */
  readonly cameAt: Millis | null;
  readonly leftAt: Millis | null;
}

/** All visitors of a cluster, or those that have changed. */
export interface VisitNews {
  readonly time: Millis;
  /** The server knows of every visit after this time. */
  readonly since: Millis;
  readonly visitors: Visitor[];
}

interface Cluster {
  since: Millis;
  /** In the order of their last change, as are the clusters. */
  readonly visitors: Map<NodeId, Visitor>;
}

export class VisitLog {
  readonly #wall: () => Millis;
  readonly #entriesMax: number;
  readonly #clusters = new Map<string, Cluster>();
  #entries = 0;
  #time: Millis = 0;
  /** The `since` of the clusters that have no entry. */
  #since: Millis;

  constructor(wall: () => Millis, entriesMax = ENTRIES_MAX) {
    this.#wall = wall;
    this.#entriesMax = entriesMax;
    this.#since = this.#now();
  }

  report(name: string): VisitNews {
    const { since = this.#since, visitors } = this.#clusters.get(name) ?? {};
    return { time: this.#now(), since, visitors: [...(visitors?.values() ?? [])] };
  }

  arrive(name: string, node: NodeId): VisitNews {
    const { cameAt = null, leftAt = null } = this.#clusters.get(name)?.visitors.get(node) ?? {};
    return this.#record(name, { node, arrivedAt: this.#now(), cameAt, leftAt });
  }

  /** A dead socket is noticed a minute late. Its member has not been online during those `silentMs`. */
  leave(name: string, node: NodeId, silentMs: Millis): VisitNews {
    const leftAt = Math.max(0, this.#now() - Math.floor(silentMs));
    const cameAt = this.#clusters.get(name)?.visitors.get(node)?.arrivedAt ?? leftAt;
    return this.#record(name, { node, arrivedAt: null, cameAt, leftAt });
  }

  /** Never goes back, because a visit must not seem older than what members have recorded before it. */
  #now(): Millis {
    return (this.#time = Math.max(this.#time, Math.floor(this.#wall())));
  }

  #record(name: string, visitor: Visitor): VisitNews {
    const cluster = this.#clusters.get(name) ?? { since: this.#since, visitors: new Map<NodeId, Visitor>() };
    const { visitors } = cluster;
    this.#clusters.delete(name);
    this.#clusters.set(name, cluster);
    if (!visitors.delete(visitor.node)) this.#entries++;
    visitors.set(visitor.node, visitor);
    if (visitors.size > VISITORS_MAX) {
      const all = [...visitors.values()];
      this.#forget(cluster, all.find(({ arrivedAt }) => arrivedAt === null) ?? all[0]!);
    }
    if (this.#entries > this.#entriesMax) this.#forgetCluster();
    return { time: this.#now(), since: cluster.since, visitors: [visitor] };
  }

  #forget(cluster: Cluster, { node, arrivedAt, leftAt }: Visitor): void {
    cluster.visitors.delete(node);
    cluster.since = Math.max(cluster.since, arrivedAt === null ? leftAt! : this.#now());
    this.#entries--;
  }

  #forgetCluster(): void {
    const [name, oldest] = this.#clusters.entries().next().value!;
    for (const visitor of [...oldest.visitors.values()]) this.#forget(oldest, visitor);
    this.#clusters.delete(name);
    this.#since = Math.max(this.#since, oldest.since);
  }
}
