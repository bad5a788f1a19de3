/**
 * Tells nodes that are busy from those that are silent: a busy one still answers, but late. To ask another node in its
 * place would add to the load that has made it late.
 *
 * Limits: one time for each node that has answered late.
 */

import type { Config } from "../protocol/config.ts";
import type { Millis, NodeId } from "../protocol/identifiers.ts";
import { BACKLOG_MIN } from "./backlog.ts";

const OVERLOAD_NODES = 3;
const OVERLOAD_REQUESTS = 4;
const QUEUE_REQUESTS = 128;

/** Whether so many nodes are late that the load is the cause, and not single nodes. A stand-in would be late too. */
export function isOverload(underWay: number, lateNodes: number): boolean {
  return lateNodes >= OVERLOAD_NODES && underWay >= OVERLOAD_REQUESTS;
}

/**
 * Whether the requests under way are a queue, even if no answer shows it. That alone is no overload: one slow owner
 * makes a queue as well, and a stand-in ends it.
 */
export function isQueue(underWay: number, lateNodes: number): boolean {
  return underWay >= (lateNodes > 0 ? BACKLOG_MIN : QUEUE_REQUESTS);
}

export class BusyNodes {
  readonly #config: Config;
  readonly #until = new Map<NodeId, Millis>();

  constructor(config: Config) {
    this.#config = config;
  }

  get memory(): unknown {
    return this.#until;
  }

  count(now: Millis): number {
    return [...this.#until.keys()].filter((node) => this.has(node, now)).length;
  }

  has(node: NodeId, now: Millis): boolean {
    return (this.#until.get(node) ?? 0) > now;
  }

  /** A prompt answer changes nothing: a repeated write is answered at once, however long the queue is. */
  onAnswer(node: NodeId, askedAt: Millis, now: Millis): void {
    const config = this.#config;
    const tookMs = now - askedAt;
    // The next answer has to pass the same queue.
    if (config.hedges && tookMs > config.slowReplyMs / 2) this.#until.set(node, now + tookMs + config.slowReplyMs);
  }

  forget(node: NodeId): void {
    this.#until.delete(node);
  }
}
