/**
 * Limits a follower's requests for the later pages of lists, which are known to be large, to LATER_PAGES_MAX for each
 * member. The other requests wait in the order of their arrival.
 */

import type { Millis, NodeId } from "../../dynamo/protocol/identifiers.ts";
import type { Following, Source } from "./following.ts";

const LATER_PAGES_MAX = 2;

export class LaterPages {
  /** The sources that are sending a later page. */
  readonly sending = new Map<Source, NodeId>();
  readonly #queues = new Map<NodeId, { readonly waiting: Map<Source, Following>; movedAt: Millis }>();

  isFull(node: NodeId): boolean {
    return [...this.sending.values()].filter((other) => other === node).length >= LATER_PAGES_MAX;
  }

  enqueue(node: NodeId, source: Source, following: Following): void {
    if (!this.#queues.has(node)) this.#queues.set(node, { waiting: new Map(), movedAt: -Infinity });
    this.#queues.get(node)!.waiting.set(source, following);
  }

  dequeue(node: NodeId, source: Source): void {
    const waiting = this.#queues.get(node)?.waiting;
    if (waiting?.delete(source) === true && waiting.size === 0) this.#queues.delete(node);
  }

  /** When a page last arrived from the member, if this source waits for its turn there. */
  movedAt(node: NodeId, source: Source): Millis {
    const queue = this.#queues.get(node);
    return queue?.waiting.has(source) === true ? queue.movedAt : -Infinity;
  }

  /** A page has arrived from the member. Returns the requests that wait for it, oldest first. */
  onPage(node: NodeId, now: Millis): Iterable<[Source, Following]> {
    const queue = this.#queues.get(node);
    if (queue !== undefined) queue.movedAt = now;
    return queue?.waiting ?? [];
  }
}
