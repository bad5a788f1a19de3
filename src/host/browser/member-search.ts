/**
 * Chooses the nodes that a guest dials while it has no link. Anybody can enter a room with an id that looks like a
 * member's and then stall every attempt, so a guest does not wait for its attempts: it keeps starting new ones, with
 * the nodes that it has not tried for the longest time.
 *
 * Limits: three nodes per second, and each node once in 5 s. It remembers only the current candidates.
 */

import { TokenBucket } from "../../base/token-bucket.ts";
import type { Millis, NodeId } from "../../core/dynamo/protocol/identifiers.ts";

export const SEARCH_EVERY_MS = 1_000;
const PER_SECOND = 3;
const AGAIN_AFTER_MS = 5_000;

export class MemberSearch {
  readonly #random: (count: number) => Uint8Array;
  readonly #rate: TokenBucket;
  #dueAt = new Map<NodeId, Millis>();

  constructor(random: (count: number) => Uint8Array, now: Millis) {
    this.#random = random;
    this.#rate = new TokenBucket(PER_SECOND, PER_SECOND, now);
  }

  /** The candidates to dial now. */
  next(candidates: readonly NodeId[], now: Millis): NodeId[] {
    // A new candidate queues behind those that are already due, so a stream of new ids cannot starve a member. The
    // random part spreads many guests over the members.
    this.#dueAt = new Map(candidates.map((node) => [node, this.#dueAt.get(node) ?? now - this.#random(1)[0]!]));
    const chosen = [...this.#dueAt]
      .sort(([, a], [, b]) => a - b)
      .filter(([, dueAt]) => dueAt <= now && this.#rate.tryTake(1, now))
      .map(([node]) => node);
    for (const node of chosen) this.#dueAt.set(node, now + AGAIN_AFTER_MS);
    return chosen;
  }
}
