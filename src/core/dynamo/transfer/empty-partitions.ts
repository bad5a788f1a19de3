/**
 * Uses one request per source to find which of many owed partitions are empty there, so that a new owner requests pages
 * only for partitions that have records. In a new or small store, only a handful of the 256 partitions do.
 *
 * The request is the first message of a tree exchange, with the digest of an empty tree for each partition. The reply
 * reports a partition as different while a write to it is not yet durable.
 *
 * Limits: one request per source at a time, for at most PARTITIONS_PER_REQUEST partitions.
 */

import { silentMs } from "../load/silence.ts";
import type { Environment } from "../protocol/environment.ts";
import type { Millis, NodeId, Partition, RequestId } from "../protocol/identifiers.ts";
import type { TreeReply } from "../protocol/message.ts";

const PARTITIONS_PER_REQUEST = 256;

interface Query {
  readonly request: RequestId;
  readonly partitions: readonly Partition[];
  readonly askedAt: Millis;
}

export class EmptyPartitions {
  readonly #env: Environment;
  readonly #queries = new Map<NodeId, Query>();
  /** Sources that have refused since the last `askAgain`. */
  readonly #refusing = new Set<NodeId>();
  /** Partitions that must be copied individually, because their source has records or did not reply. */
  readonly #toCopy = new Set<Partition>();

  constructor(env: Environment) {
    this.#env = env;
  }

  /** True while a request is outstanding, or a source that refused has not been retried. */
  get isWaiting(): boolean {
    return this.#queries.size + this.#refusing.size > 0;
  }

  get memory(): unknown {
    return [this.#queries, this.#refusing, this.#toCopy];
  }

  /**
   * Queries the sources of `partitions`, which must be owed and locally empty. Returns the partitions that should not
   * be copied yet, because they are waiting for a reply or a source.
   */
  ask(partitions: readonly Partition[], sourcesOf: (partition: Partition) => readonly NodeId[]): Set<Partition> {
    const awaited = new Set([...this.#queries.values()].flatMap((query) => query.partitions));
    const unknown = partitions.filter((p) => !awaited.has(p) && !this.#toCopy.has(p) && sourcesOf(p).length > 0);
    // This few partitions can all be copied in one round trip, so querying first would only add delay.
    if (unknown.length <= this.#env.config.transfersInFlightMax) return awaited;
    const bySource = new Map<NodeId, Partition[]>();
    for (const partition of unknown) {
      awaited.add(partition);
      const source = sourcesOf(partition).find((node) => this.#env.reachable(node) && !this.#refusing.has(node));
      if (source !== undefined) (bySource.get(source) ?? bySource.set(source, []).get(source)!).push(partition);
    }
    for (const [source, asked] of bySource)
      if (!this.#queries.has(source)) this.#send(source, asked.slice(0, PARTITIONS_PER_REQUEST));
    return awaited;
  }

  /** Returns the partitions that are empty at the source, or undefined if the reply belongs to another request. */
  onReply(from: NodeId, { request, refused, differing }: TreeReply): Partition[] | undefined {
    const query = this.#queries.get(from);
    if (query?.request !== request) return undefined;
    this.#queries.delete(from);
    if (refused.length > 0) this.#refusing.add(from);
    for (const { index } of differing) this.#toCopy.add(index);
    return query.partitions.filter((partition) => !this.#toCopy.has(partition) && !refused.includes(partition));
  }

  /** Allows sources that refused to be retried, and gives up on requests that have timed out. */
  askAgain(): void {
    this.#refusing.clear();
    for (const [source, { partitions, askedAt }] of this.#queries) {
      if (silentMs(this.#env, source, askedAt) < this.#env.config.transferTimeoutMs) continue;
      this.#queries.delete(source);
      for (const partition of partitions) this.#toCopy.add(partition);
    }
  }

  onPeerDown(peer: NodeId): void {
    this.#queries.delete(peer);
  }

  /** Discards all state. Called when no partitions are owed any more. */
  clear(): void {
    this.#queries.clear();
    this.#refusing.clear();
    this.#toCopy.clear();
  }

  #send(source: NodeId, partitions: readonly Partition[]): void {
    if (!this.#env.mayWork("transfer")) return;
    const request = this.#env.nextRequest();
    const nodes = partitions.map((index) => ({ index, digest: 0 }));
    if (this.#env.send(source, { kind: "tree-request", request, level: 0, nodes }, "background"))
      this.#queries.set(source, { request, partitions, askedAt: this.#env.now });
  }
}
