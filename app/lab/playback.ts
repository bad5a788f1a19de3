/**
 * Decides how simulated time passes while somebody watches, and performs the moves of a lesson.
 *
 * At the automatic speed, time is slow only while a watched message is on its way. Otherwise it is real time, or
 * HURRY times that while a lesson waits. The speed never changes what happens, only how long it takes to watch.
 */

import type { Millis } from "../../src/core/protocol/identifiers.ts";
import type { LabTime } from "../../src/lab/time/lab-time.ts";
import type { LabAction } from "../../src/lab/worlds/actions.ts";
import type { Flight } from "../../src/lab/worlds/world.ts";
import type { Move, Stop, Wait } from "./lessons/lesson.ts";

/** The speed that follows what there is to see. */
export const AUTOMATIC = 0;
const HURRY = 30;
/** The real time in which a message about the chosen key crosses the ring, and news or data for a new owner. */
const [KEY_HOP_MS, NEWS_HOP_MS] = [700, 130];
/** The same for a message of the tables, whose requests need more hops. */
const TABLE_HOP_MS = 350;
/** Shorter than any message takes in a lesson, so that none is missed. */
const SLICE_MS: Millis = 5;

interface Viewer {
  readonly time: LabTime;
  readonly key: string;
  readonly request: number | undefined;
}

export class Playback {
  /** What the event says at which the moves have stopped. */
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

  /** Performs all remaining moves at once, without stops. */
  finish(): void {
    while (this.#wait !== undefined) {
      this.#viewer.time.playTo(this.#wait.until);
      this.#goOn();
    }
  }

  /** The real time in which this message should cross the ring; 0 if it is not watched. */
  hopMs({ kind, key, request }: Flight): number {
    if (kind === "table-message") return this.#wait?.hopMs ?? TABLE_HOP_MS;
    const viewer = this.#viewer;
    const isOfKey = key === viewer.key || (request !== undefined && request === viewer.request);
    if (!isOfKey && kind !== "gossip-news" && kind !== "gossip-entry" && kind !== "transfer-page") return 0;
    return this.#wait?.hopMs ?? (isOfKey ? KEY_HOP_MS : NEWS_HOP_MS);
  }

  /** Lets real time pass, but not beyond a stop or the last move. `realMs` may be Infinity during moves. */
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
    let pace = this.performing ? HURRY : 1;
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
