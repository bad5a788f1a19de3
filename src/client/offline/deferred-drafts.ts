/**
 * Spares the disk the drafts of a busy page on a fast link. Saving a draft and deleting it a moment later costs as much
 * as the write itself. So during a stream of quick acknowledgements, such as an import, a new draft is saved only if
 * its call is still in flight after one or two ticks. Writes at a person's pace, and on a slow link, are saved at once.
 */

import type { Millis } from "../../core/dynamo/protocol/identifiers.ts";
import type { PageHost } from "./open-pages.ts";
import type { Row } from "./outbox-row.ts";

const TICK_MS: Millis = 50;
/** An acknowledgement within this time is quick, and defers the drafts of the same time after it. */
const QUICK_MS: Millis = 2 * TICK_MS;
/** This many quick acknowledgements without a pause make a stream. */
const STREAM_LENGTH = 32;

export class DeferredDrafts {
  readonly #host: PageHost;
  readonly #save: (row: Row) => void;
  /** The deferred entries, each with the tick in which its call began. */
  readonly #rows = new Map<Row, number>();
  #tick = 0;
  #cancelTick: (() => void) | undefined;
  #quickAt: Millis = -Infinity;
  #streak = 0;

  constructor(host: PageHost, save: (row: Row) => void) {
    this.#host = host;
    this.#save = save;
  }

  has(row: Row): boolean {
    return this.#rows.has(row);
  }

  onAcknowledged({ at }: Row): void {
    const wall = this.#host.wall();
    if (wall - at >= QUICK_MS) return;
    this.#streak = Math.abs(wall - this.#quickAt) < QUICK_MS ? this.#streak + 1 : 1;
    this.#quickAt = wall;
  }

  /** Returns false if the entry must be saved now. `former` is an earlier draft of the same call. */
  defer(row: Row, former: Row | undefined): boolean {
    const isBusy = this.#streak >= STREAM_LENGTH && Math.abs(this.#host.wall() - this.#quickAt) < QUICK_MS;
    const tick = former === undefined ? this.#tick : this.#rows.get(former);
    if (!isBusy || tick === undefined) return false;
    this.#rows.set(row, tick);
    this.#cancelTick ??= this.#host.after(TICK_MS, () => this.#onTick());
    return true;
  }

  delete(row: Row): void {
    this.#rows.delete(row);
  }

  /** Also saves the next drafts at once, until another stream begins. */
  saveAll(): void {
    this.#quickAt = -Infinity;
    this.#cancelTick?.();
    this.#cancelTick = undefined;
    this.#saveBefore(Infinity);
  }

  #onTick(): void {
    this.#saveBefore(this.#tick++);
    this.#cancelTick = this.#rows.size === 0 ? undefined : this.#host.after(TICK_MS, () => this.#onTick());
  }

  #saveBefore(end: number): void {
    for (const [row, tick] of this.#rows) if (tick < end && this.#rows.delete(row)) this.#save(row);
  }
}
