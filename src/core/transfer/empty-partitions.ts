/**
 * Finds out with one request per source which of many owed partitions are empty there, so that a new owner asks for
 * pages only where there are records. In a young or small store that is a handful of 256 partitions.
 *
 * The request is the first question of a tree exchange, with the digest of an empty tree for each partition. Every
 * build answers it, and it reports a partition as different while a write to it is not durable yet.
 *
 * Limits: one request per source at a time, for at most PARTITIONS_PER_REQUEST partitions.
 */

import type { Environment } from "../protocol/environment.ts";
import type { Millis, NodeId, Partition, RequestId } from "../protocol/identifiers.ts";
import type { TreeReply } from "../protocol/message.ts";

const PARTITIONS_PER_REQUEST = 256;

interface Question {
  readonly request: RequestId;
  readonly partitions: readonly Partition[];
  readonly askedAt: Millis;
}

export class EmptyPartitions {
  readonly #env: Environment;
  readonly #questions = new Map<NodeId, Question>();
  /** Sources that have refused since the last `askAgain`. */
  readonly #refusing = new Set<NodeId>();
  /** Partitions that must be copied one by one: their source has records, or did not answer. */
  readonly #toCopy = new Set<Partition>();

  constructor(env: Environment) {
    this.#env = env;
  }

  /** True while a request is unanswered, or a source that refused has not been asked again. */
  get isWaiting(): boolean {
    return this.#questions.size + this.#refusing.size > 0;
  }

  get memory(): unknown {
    return [this.#questions, this.#refusing, this.#toCopy];
  }

  /**
   * Asks about the partitions, which are owed and empty here. Returns those that need no copy for now, because an
   * answer or a source is awaited.
   */
  ask(partitions: readonly Partition[], sourcesOf: (partition: Partition) => readonly NodeId[]): Set<Partition> {
    const awaited = new Set([...this.#questions.values()].flatMap((question) => question.partitions));
    const unknown = partitions.filter((p) => !awaited.has(p) && !this.#toCopy.has(p) && sourcesOf(p).length > 0);
    // So few partitions are all copied in one round trip, which a question before it would only delay.
    if (unknown.length <= this.#env.config.transfersInFlightMax) return awaited;
    const bySource = new Map<NodeId, Partition[]>();
    for (const partition of unknown) {
      awaited.add(partition);
      const source = sourcesOf(partition).find((node) => this.#env.reachable(node) && !this.#refusing.has(node));
      if (source !== undefined) (bySource.get(source) ?? bySource.set(source, []).get(source)!).push(partition);
    }
    for (const [source, asked] of bySource)
      if (!this.#questions.has(source)) this.#send(source, asked.slice(0, PARTITIONS_PER_REQUEST));
    return awaited;
  }

  /** Returns the partitions that are empty at the source, or undefined if the reply is to another request. */
  onReply(from: NodeId, { request, refused, differing }: TreeReply): Partition[] | undefined {
    const question = this.#questions.get(from);
    if (question?.request !== request) return undefined;
    this.#questions.delete(from);
    if (refused.length > 0) this.#refusing.add(from);
    for (const { index } of differing) this.#toCopy.add(index);
    return question.partitions.filter((partition) => !this.#toCopy.has(partition) && !refused.includes(partition));
  }

  /** Sources that have refused may be asked again, and silent ones are given up. */
  askAgain(): void {
    this.#refusing.clear();
    for (const [source, { partitions, askedAt }] of this.#questions) {
      if (this.#env.now - askedAt < this.#env.config.transferTimeoutMs) continue;
      this.#questions.delete(source);
      for (const partition of partitions) this.#toCopy.add(partition);
    }
  }

  onPeerDown(peer: NodeId): void {
    this.#questions.delete(peer);
  }

  /** Nothing is owed any more, so the answers are of no further use. */
  clear(): void {
    this.#questions.clear();
    this.#refusing.clear();
    this.#toCopy.clear();
  }

  #send(source: NodeId, partitions: readonly Partition[]): void {
    if (!this.#env.mayWork("transfer")) return;
    const request = this.#env.nextRequest();
    const nodes = partitions.map((index) => ({ index, digest: 0 }));
    if (this.#env.send(source, { kind: "tree-request", request, level: 0, nodes }, "background"))
      this.#questions.set(source, { request, partitions, askedAt: this.#env.now });
  }
}
