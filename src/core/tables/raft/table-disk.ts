/**
 * The group's write path to disk. Memory is ahead of the disk. One transaction runs at a time and includes all changes
 * so far, so the disk always holds a state that memory once had. A failed transaction is merged into the next one.
 *
 * A message that promises something, such as a vote or an acknowledgement, waits here until that is flushed.
 *
 * Limits: one pending change per key; HELD_MAX waiting messages.
 */

import { assert } from "../../../base/assert.ts";
import type { Millis, NodeId, Ticket } from "../../dynamo/protocol/identifiers.ts";
import type { GroupHost } from "../group-host.ts";
import type { GroupMessage } from "../group-message.ts";

/** Keys begin with the number of their group. */
export const diskPrefix = (group = 0): string => `table/${group}/`;
export const DISK_PREFIX = diskPrefix();
/** How long a change that needs no flush waits to be batched with one that does. */
const LAZY_MS = 200;
const RETRY_MS = 500;
const FAILURES_MAX = 2;
const HELD_MAX = 1_024;

export type Held = readonly [to: NodeId, message: GroupMessage];

interface Batch {
  readonly writes: Map<string, string | null>;
  readonly held: Held[];
  isStrict: boolean;
}

const newBatch = (): Batch => ({ writes: new Map(), held: [], isStrict: false });

export class TableDisk {
  readonly #host: GroupHost;
  #next = newBatch();
  #running: (Batch & { readonly ticket: Ticket }) | undefined;
  /** When the next transaction is due; Infinity if nothing has changed. */
  #dueAt: Millis = Infinity;
  #failures = 0;

  constructor(host: GroupHost) {
    this.#host = host;
  }

  get memory(): unknown {
    return [this.#next, this.#running, this.#dueAt, this.#failures];
  }

  get wakeAt(): Millis {
    return this.#running === undefined ? this.#dueAt : Infinity;
  }

  get isIdle(): boolean {
    return this.#running === undefined && this.#dueAt === Infinity;
  }

  get isFailing(): boolean {
    return this.#failures >= FAILURES_MAX;
  }

  /** Whether the disk has every entry and page that memory has, and no transaction is running. */
  get lacksOnlyState(): boolean {
    return this.#running === undefined && [...this.#next.writes.keys()].every((key) => key.endsWith("/state"));
  }

  /** Writes or deletes a key. If the change is "strict", later messages wait until it is flushed. */
  set(key: string, text: string | null, how: "strict" | "lazy" = "strict"): void {
    this.#next.writes.set(diskPrefix(this.#host.groupNumber) + key, text);
    this.changed(how);
  }

  /** Schedules a transaction because the replica's state has changed. "strict" requires a flush. */
  changed(how: "strict" | "lazy"): void {
    if (how === "strict") this.#next.isStrict = true;
    if (this.#failures > 0 && this.#dueAt < Infinity) return;
    this.#dueAt = Math.min(this.#dueAt, this.#host.now + (how === "strict" ? 0 : LAZY_MS));
  }

  /** Holds the message until all strict changes so far are flushed. Returns false if they already are. */
  holds(to: NodeId, message: GroupMessage): boolean {
    const batch = this.#next.isStrict ? this.#next : this.#running;
    if (batch?.isStrict !== true) return false;
    if (batch.held.push([to, message]) > HELD_MAX) batch.held.shift();
    return true;
  }

  /** Returns a function that tells whether all changes so far are stored. */
  watch(): () => boolean {
    this.changed("strict");
    const batch = this.#next;
    return () => this.#next !== batch && this.#running !== batch && this.#failures === 0;
  }

  /** Begins a transaction if one is due. */
  flush(state: () => string): void {
    if (this.wakeAt > this.#host.now) return;
    assert(this.#running === undefined, "disk transactions must not overlap");
    const batch = this.#next;
    batch.writes.set(`${diskPrefix(this.#host.groupNumber)}state`, state());
    this.#running = Object.assign(batch, { ticket: this.#host.store([...batch.writes], batch.isStrict) });
    this.#next = newBatch();
    this.#dueAt = Infinity;
  }

  /** Returns the messages that may be sent now, or undefined if the ticket does not belong to this disk. */
  onStored(ticket: Ticket, isStored: boolean): readonly Held[] | undefined {
    const [batch, next] = [this.#running, this.#next];
    if (batch?.ticket !== ticket) return undefined;
    this.#running = undefined;
    this.#failures = isStored ? 0 : this.#failures + 1;
    if (isStored) return batch.held;
    const held = [...batch.held, ...next.held].slice(-HELD_MAX);
    this.#next = {
      writes: new Map([...batch.writes, ...next.writes]),
      held,
      isStrict: batch.isStrict || next.isStrict,
    };
    this.#dueAt = this.#host.now + (this.isFailing ? RETRY_MS : 0);
    return [];
  }
}
