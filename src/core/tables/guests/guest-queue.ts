/**
 * Starts the table requests of guests as their limits allow. A request's cost is known only when it has ended, so a
 * person may run only as many as could cost RUNNING_BYTES_MAX, and starts no more while it is in debt. Reads and writes
 * have separate queues, so that a write without a majority does not hold up eventual reads.
 *
 * Limits: those of `guest-requests.ts`.
 */

import type { Budget } from "../../extensions/access/guest-rates.ts";
import type { Person } from "../../dynamo/protocol/person.ts";
import type { Millis } from "../../dynamo/protocol/identifiers.ts";
import { costOf, worstCaseBytes } from "./costs.ts";
import { isPoll, isWrite } from "../request-kinds.ts";
import { PAGE_BYTES_MAX, type TableRequest, type TableResult } from "../table-request.ts";

const RUNNING_BYTES_MAX = { reads: 4 * PAGE_BYTES_MAX, writes: 2 * PAGE_BYTES_MAX, polls: Infinity };

export interface Queued {
  readonly request: TableRequest;
  readonly budget: Budget;
  readonly deadline: Millis;
  /** Sends the request to its group. */
  start(ended: (result: TableResult) => void): void;
  end(result: TableResult): void;
}

interface Queue {
  readonly waiting: Queued[];
  /** The worst-case bytes of further requests that may start. */
  room: number;
  running: number;
}

export class GuestQueue {
  /** When `advance` has something to do. */
  wakeAt: Millis = Infinity;
  readonly #queues = new Map<string, Queue>();

  get memory(): unknown {
    return [...this.#queues].map(([name, { waiting, room }]) => [name, room, waiting.map(({ request }) => request)]);
  }

  add(person: Person, queued: Queued): void {
    const kind = isWrite(queued.request) ? "writes" : isPoll(queued.request) ? "polls" : "reads";
    const name = `${kind} ${person}`;
    const queue = this.#queues.get(name) ?? { waiting: [], room: RUNNING_BYTES_MAX[kind], running: 0 };
    queue.waiting.push(queued);
    this.#queues.set(name, queue);
    this.wakeAt = 0;
  }

  /** Requests end in the middle of a group's work, so their successors start only here. */
  advance(now: Millis): void {
    if (now < this.wakeAt) return;
    this.wakeAt = Infinity;
    for (const [name, queue] of this.#queues) {
      while (this.#startNext(queue, now));
      if (queue.waiting.length + queue.running === 0) this.#queues.delete(name);
    }
  }

  /** Returns false if the queue is empty or has to wait. */
  #startNext(queue: Queue, now: Millis): boolean {
    const [queued] = queue.waiting;
    if (queued === undefined) return false;
    const { request, budget, deadline } = queued;
    const bytes = worstCaseBytes(request);
    const readyAt = budget.readyAt(isWrite(request));
    const isReady = readyAt <= now && bytes <= queue.room;
    if (!isReady && readyAt <= deadline && now < deadline) {
      this.wakeAt = Math.min(this.wakeAt, readyAt > now ? readyAt : deadline);
      return false;
    }
    queue.waiting.shift();
    if (!isReady) {
      queued.end({ outcome: "failed", failure: { code: "overloaded" } });
      return true;
    }
    queue.room -= bytes;
    queue.running++;
    queued.start((result) => {
      budget.charge(costOf(request, result));
      queue.room += bytes;
      queue.running--;
      this.wakeAt = 0;
      queued.end(result);
    });
    return true;
  }
}
