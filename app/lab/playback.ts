/**
 * Controls the playback speed of simulated time, and performs the moves of a lesson.
 *
 * At the automatic speed, time slows down only while a message of interest is in flight. Otherwise it runs in real
 * time, or HURRY times faster while a lesson is waiting. The speed never affects the simulation's results.
 */

import type { Millis } from "../../src/core/dynamo/protocol/identifiers.ts";
import type { LabTime } from "./model/time/lab-time.ts";
import type { LabAction } from "./model/worlds/actions.ts";
import type { Flight } from "./model/worlds/world.ts";
import type { Move, Stop, Wait } from "./lessons/lesson.ts";

/** The speed setting that adapts to the messages in flight. */
export const AUTOMATIC = 0;
const HURRY = 30;
/** Real time to cross the ring: for messages about the selected key, and for gossip updates and data transfers. */
const [KEY_HOP_MS, NEWS_HOP_MS] = [700, 130];
/** The same for table messages, whose requests need more hops. */
const TABLE_HOP_MS = 350;
/** The playback step. It is shorter than any message latency in a lesson, so that no message is skipped. */
const SLICE_MS: Millis = 5;

interface Viewer {
  readonly time: LabTime;
  readonly key: string;
  readonly request: number | undefined;
}

export class Playback {
  /** The text that explains the event at which playback has paused. */
  stoppedAt: string | undefined;
  readonly #viewer: Viewer;
  readonly #act: (act: LabAction) => void;
  #moves: Move[] = [];
  #wait: (Omit<Wait, "stops"> & { readonly until: Millis; readonly stops: Stop[] }) | undefined;

  constructor(viewer: Viewer, act: (act: LabAction) => void) {
    this.#viewer = viewer;
    this.#act = act;
  }

  get performing(): boolean {
    return this.#wait !== undefined;
  }

  /** Replaces the remaining moves, and performs the new ones up to their first wait. */
  begin(moves: readonly Move[]): void {
    this.#moves = [...moves];
    this.#goOn();
  }

  /** Performs all remaining moves immediately, without pausing at stops. */
  finish(): void {
    while (this.#wait !== undefined) {
      this.#viewer.time.playTo(this.#wait.until);
      this.#goOn();
    }
  }

  /** The real time in which this message should cross the ring; 0 if it is not watched. */
  hopMs(flight: Flight): number {
    const { kind, key, request } = flight;
    if (this.#wait?.follows) return this.#wait.follows(flight) ? (this.#wait.hopMs ?? KEY_HOP_MS) : 0;
    if (kind === "table-message") return this.#wait?.hopMs ?? TABLE_HOP_MS;
    const viewer = this.#viewer;
    const isOfKey = key === viewer.key || (request !== undefined && request === viewer.request);
    if (!isOfKey && kind !== "gossip-news" && kind !== "gossip-entry" && kind !== "transfer-page") return 0;
    return this.#wait?.hopMs ?? (isOfKey ? KEY_HOP_MS : NEWS_HOP_MS);
  }

  /** Advances by `realMs` of real time, but not past a stop or the last move. `realMs` may be Infinity during moves. */
  pass(realMs: number, speed: number): void {
    const { time } = this.#viewer;
    const { performing } = this;
    this.stoppedAt = undefined;
    for (let left = realMs; left > 0.001 && performing === this.performing;) {
      const wait = this.#wait;
      const pace = speed === AUTOMATIC ? this.#pace() : speed;
      const spanMs = Math.min(SLICE_MS, left * pace);
      time.playTo(Math.min(time.now + spanMs, wait?.until ?? Infinity));
      left -= spanMs / pace;
      if (wait === undefined) continue;
      const isOver = time.now >= wait.until;
      const [stop] = wait.stops;
      if (stop !== undefined && (stop.when?.(time.world) ?? isOver)) {
        wait.stops.shift();
        this.stoppedAt = stop.says;
        return;
      }
      if (isOver) this.#goOn();
    }
  }

  #pace(): number {
    let pace = this.performing ? (this.#wait?.speed ?? HURRY) : 1;
    for (const flight of this.#viewer.time.world.flightsUnderWay)
      if (flight.fate === "under-way" && flight.arrivesAt !== undefined)
        pace = Math.min(pace, Math.max(1, flight.arrivesAt - flight.sentAt) / this.hopMs(flight));
    return pace;
  }

  #goOn(): void {
    this.#wait = this.stoppedAt = undefined;
    for (let move = this.#moves.shift(); move !== undefined; move = this.#moves.shift()) {
      if (move.do === "wait") {
        this.#wait = { ...move, until: this.#viewer.time.now + move.forMs, stops: [...(move.stops ?? [])] };
        return;
      }
      this.#act(move);
    }
  }
}
