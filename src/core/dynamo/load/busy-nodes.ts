/**
 * Distinguishes busy nodes from unresponsive ones: a busy node still replies, but late. Sending its requests to another
 * node as well would add to the load that made it late.
 *
 * Limits: one timestamp per node that has replied late.
 */

import type { Config } from "../protocol/config.ts";
import type { Millis, NodeId } from "../protocol/identifiers.ts";
import { BACKLOG_MIN } from "./backlog.ts";

const OVERLOAD_NODES = 3;
const OVERLOAD_REQUESTS = 4;
const QUEUE_REQUESTS = 128;

/** Whether so many nodes are late that the cause is overall load. A fallback node would then be late too. */
export function isOverload(inFlight: number, lateNodes: number): boolean {
  return lateNodes >= OVERLOAD_NODES && inFlight >= OVERLOAD_REQUESTS;
}

/**
 * Whether enough requests are in flight to count as a queue, even if no reply shows it. A queue alone does not imply
 * overload: a single slow owner also causes one, and a fallback node clears it.
 */
export function isQueue(inFlight: number, lateNodes: number): boolean {
  return inFlight >= (lateNodes > 0 ? BACKLOG_MIN : QUEUE_REQUESTS);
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

  /**
   * A prompt reply does not clear the busy state, because a retried write is answered immediately despite any queue.
   */
  onAnswer(node: NodeId, askedAt: Millis, now: Millis): void {
    const config = this.#config;
    const tookMs = now - askedAt;
    // The next reply has to pass through the same queue.
    if (config.hedges && tookMs > config.slowReplyMs / 2) this.#until.set(node, now + tookMs + config.slowReplyMs);
  }

  forget(node: NodeId): void {
    this.#until.delete(node);
  }
}
