/**
 * All deadlines of a node in one table, so that the host needs a single timer. A timer is a name with one
 * deadline; setting it again moves the deadline.
 *
 * The table is a binary heap with lazy deletion: it skips an entry whose timer has been moved or cleared since.
 */

import type { Millis, RequestId } from "./identifiers.ts";

/** Timers that exist once per request. */
export type RequestTimer =
  | "forward-slow"
  | "forward-timeout"
  | "get-slow"
  | "get-timeout"
  | "put-slow"
  | "put-timeout"
  | "queue-timeout"
  | "sizes-timeout"
  | "survey-timeout"
  | "update-timeout";

/** Timers that exist once per node. */
export type NodeTimer =
  | "admission"
  | "announce"
  | "anti-entropy"
  | "buffer"
  | "buffer-ended"
  | "catch-up"
  | "departure"
  | "detector"
  | "exchange"
  | "fence"
  | "flush"
  | "follow"
  | "relay"
  | "copies"
  | "gather"
  | "generations"
  | "gossip"
  | "gossip-next"
  | "gossip-soon"
  | "grace"
  | "dormancy"
  | "hand-over"
  | "hint-scan"
  | "history"
  | "liveness"
  | "merge"
  | "opening"
  | "persist"
  | "queue"
  | "reap"
  | "rebalance"
  | "scrub"
  | "scrub-doubt"
  | "slow-peers"
  | "start"
  | "tables"
  | "transfer"
  | "versions"
  | "view-again"
  | "view-overdue"
  | "view-turn";

export type TimerName = NodeTimer | `${RequestTimer}:${RequestId}`;

/** Splits a timer name into its kind and request id. `request` is 0 for a {@link NodeTimer}. */
export function parseTimerName(name: TimerName): {
  readonly kind: NodeTimer | RequestTimer;
  readonly request: RequestId;
} {
  const colon = name.indexOf(":");
  if (colon < 0) return { kind: name as NodeTimer, request: 0 };
  return { kind: name.slice(0, colon) as RequestTimer, request: Number(name.slice(colon + 1)) };
}

/** A deadline in the table. */
export interface Timer {
  readonly at: Millis;
  readonly order: number;
  readonly name: string;
  /** Set if the timer was created by `replace`. */
  readonly request: RequestId | undefined;
  isSet: boolean;
}

function nameOf({ name, request }: Timer): string {
  return request === undefined ? name : `${name}:${request}`;
}

function before(a: Timer, b: Timer): boolean {
  return a.at < b.at || (a.at === b.at && a.order < b.order);
}

/** A part with a deadline for each guest keeps a table of its own, with other names, and checks it at its tick. */
export class TimerTable<Name extends string = TimerName> {
  readonly #heap: Timer[] = [];
  readonly #current = new Map<Name, Timer>();
  #order = 0;
  #size = 0;

  get size(): number {
    return this.#size;
  }

  /** All timers that are set, in the order in which they expire. */
  get memory(): unknown {
    const live = this.#heap.filter((timer) => timer.isSet).sort((a, b) => (before(a, b) ? -1 : 1));
    return live.map((timer) => ({ name: nameOf(timer), at: timer.at }));
  }

  set(name: Name, at: Millis): void {
    this.stop(this.#current.get(name));
    this.#current.set(name, this.#start(name, undefined, at));
  }

  clear(name: Name): void {
    this.stop(this.#current.get(name));
    this.#current.delete(name);
  }

  has(name: Name): boolean {
    return this.#current.has(name);
  }

  /** The earliest deadline of all other timers, or Infinity. It looks at every timer, so it is for an idle node. */
  earliestExcept(names: ReadonlySet<string>): Millis {
    let earliest = Infinity;
    for (const { name, at, isSet } of this.#heap) if (isSet && !names.has(name)) earliest = Math.min(earliest, at);
    return earliest;
  }

  /** For a request that holds its own timer handle. Most such timers never expire, so no name string is built. */
  replace(old: Timer | undefined, kind: RequestTimer, request: RequestId, at: Millis): Timer {
    this.stop(old);
    return this.#start(kind, request, at);
  }

  stop(timer: Timer | undefined): void {
    if (timer?.isSet !== true) return;
    timer.isSet = false;
    this.#size--;
  }

  /** The next deadline; undefined when none is set. */
  earliest(): Millis | undefined {
    while (this.#heap[0]?.isSet === false) this.#pop();
    return this.#heap[0]?.at;
  }

  /** Removes one timer that is due by `now` and returns its name; undefined when none is due. */
  expire(now: Millis): Name | undefined {
    const at = this.earliest();
    if (at === undefined || at > now) return undefined;
    const timer = this.#heap[0]!;
    const name = nameOf(timer) as Name;
    this.stop(timer);
    this.#current.delete(name);
    return name;
  }

  /** Removes all timers that are due by `now`, and returns their names. */
  expireAll(now: Millis): Name[] {
    const names: Name[] = [];
    for (let name = this.expire(now); name !== undefined; name = this.expire(now)) names.push(name);
    return names;
  }

  #start(name: Timer["name"], request: RequestId | undefined, at: Millis): Timer {
    const timer = { at, order: this.#order++, name, request, isSet: true };
    this.#size++;
    this.#push(timer);
    if (this.#heap.length > 64 && this.#heap.length > 4 * this.#size)
      for (const each of this.#heap.splice(0)) if (each.isSet) this.#push(each);
    return timer;
  }

  #push(entry: Timer): void {
    const heap = this.#heap;
    let i = heap.length;
    heap.push(entry);
    while (i > 0) {
      const parent = (i - 1) >> 1;
      if (!before(entry, heap[parent]!)) break;
      heap[i] = heap[parent]!;
      i = parent;
    }
    heap[i] = entry;
  }

  #pop(): void {
    const heap = this.#heap;
    const last = heap.pop()!;
    if (heap.length === 0) return;
    let i = 0;
    for (;;) {
      let child = 2 * i + 1;
      if (child >= heap.length) break;
      if (child + 1 < heap.length && before(heap[child + 1]!, heap[child]!)) child++;
      if (!before(heap[child]!, last)) break;
      heap[i] = heap[child]!;
      i = child;
    }
    heap[i] = last;
  }
}
