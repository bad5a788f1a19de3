/**
 * Time controls for a recording of real tabs, which keeps growing. States:
 *
 *   following   shows the latest recorded time
 *   holding     paused at a past time, from which playback can continue slowly or step by step while the tabs keep
 *               running
 *
 * The past cannot be changed: actions always apply to the present.
 */

import type { Millis } from "../../../../src/core/dynamo/protocol/identifiers.ts";
import type { LabAction } from "../worlds/actions.ts";
import type { LabTime } from "./lab-time.ts";
import { countUpTo } from "./value-history.ts";
import type { RecordedWorld } from "../worlds/recorded-world.ts";
import type { TabRecording } from "../tabs/tab-recording.ts";
import type { Flight } from "../worlds/world.ts";

/** While following, each message is shown for this long, because real ones take only a millisecond or two. */
export const SHOWN_MS: Millis = 500;

export class RecordedTime implements LabTime {
  readonly upcoming: readonly unknown[] = [];
  readonly #recording: TabRecording;
  readonly #present: () => Millis;
  #follows = true;
  #now: Millis = 0;
  #made: { readonly world: RecordedWorld; readonly version: number } | undefined;

  /** `present` returns the time to show while following. It must not be later than the end of the recording. */
  constructor(recording: TabRecording, present: () => Millis) {
    this.#recording = recording;
    this.#present = present;
  }

  get now(): Millis {
    return Math.max(this.#now, this.#follows ? 0 : this.beginsAt);
  }

  get beginsAt(): Millis {
    return this.#recording.beginsAt;
  }

  get endsAt(): Millis {
    return Math.max(this.now, this.#edge());
  }

  get follows(): boolean {
    return this.#follows;
  }

  get world(): RecordedWorld {
    const { version } = this.#recording;
    if (this.#made === undefined || this.#made.version !== version || this.#made.world.now !== this.now)
      this.#made = { world: this.#recording.worldAt(this.now), version };
    return this.#made.world;
  }

  /** Switches to following and advances to the present. Call this on every frame. */
  follow(): void {
    this.#follows = true;
    this.#now = Math.max(this.#now, this.#edge());
  }

  /** Pauses at the current time. */
  hold(): void {
    this.#follows = false;
  }

  playTo(at: Millis): void {
    this.seek(Math.max(at, this.now));
  }

  seek(at: Millis): void {
    this.hold();
    this.#now = Math.max(this.beginsAt, Math.min(at, this.#edge()));
  }

  stepRecord(): boolean {
    const { trace } = this.#recording;
    const next = trace[countUpTo(trace, this.now)];
    if (next === undefined || next.at > this.#edge()) return false;
    this.seek(next.at);
    return true;
  }

  act(act: LabAction): void {
    this.#recording.act(act);
  }

  /**
   * Returns the messages to draw. While holding, these are the messages in flight at that time. While following, each
   * message is shown for SHOWN_MS. If `still` is true, messages are drawn halfway along their path, without motion.
   */
  flightsShown(still: boolean): readonly Flight[] {
    if (!this.#follows) return this.world.flightsUnderWay;
    const { now } = this;
    return this.world.flights.flatMap((flight): Flight[] => {
      if (flight.endedAt !== undefined && flight.sentAt + SHOWN_MS <= now) return [];
      const arrives = flight.arrivesAt !== undefined || flight.fate === "arrived" || flight.fate === "late";
      const arrivesAt = arrives && !still ? flight.sentAt + SHOWN_MS : undefined;
      // A message to a frozen node stops moving when it reaches the node, and waits there.
      const stands = flight.fate === "held" && flight.sentAt + SHOWN_MS <= now;
      return [{ ...flight, fate: stands ? "held" : "under-way", arrivesAt, endedAt: undefined, lostBy: undefined }];
    });
  }

  #edge(): Millis {
    return Math.min(this.#recording.now, this.#present());
  }
}
