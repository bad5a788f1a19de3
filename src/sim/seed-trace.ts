/**
 * Records a run: a line for each event and effect, a checksum over all lines, and a summary (the "story") with only
 * faults, requests, replies and notable trace events. `timelineOf` returns the part of the summary that led to a
 * failure.
 */

import type { Effect } from "../core/protocol/effect.ts";
import type { NodeEvent } from "../core/protocol/event.ts";
import type { NodeId } from "../core/dynamo/protocol/identifiers.ts";
import { type Names, Transcript, formatEffect, formatEvent, formatTime, isNotable, namesOf } from "./transcript.ts";
import type { Simulator } from "./world/simulator.ts";

const TIMELINE_LINES = 50;
const STORY_LINES = 5_000;

export class SeedTrace {
  readonly #simulator: Simulator;
  readonly #names: Names;
  readonly #onLine: ((line: string) => void) | undefined;
  readonly #transcript = new Transcript(TIMELINE_LINES);
  readonly #story = new Transcript(STORY_LINES);

  constructor(simulator: Simulator, onLine: ((line: string) => void) | undefined) {
    this.#simulator = simulator;
    this.#names = namesOf((node) => simulator.nameOf(node));
    this.#onLine = onLine;
  }

  /** The checksum over all lines. */
  get hash(): string {
    return this.#transcript.hash;
  }

  onStep(node: NodeId, event: NodeEvent, effects: readonly Effect[]): void {
    const head = `${formatTime(this.#simulator.now)} ${this.#simulator.nameOf(node)}`;
    const asked = `${head} < ${formatEvent(event, this.#names)}`;
    this.#line(asked);
    if (event.kind === "client-get" || event.kind === "client-put" || event.kind === "client-table")
      this.#story.add(asked);
    for (const effect of effects) {
      const line = `${head} > ${formatEffect(effect, this.#names)}`;
      this.#line(line);
      const isReply = effect.kind === "answer" && ["reply", "table-result"].includes(effect.what.kind);
      if (isReply || (effect.kind === "note" && isNotable(effect.note))) this.#story.add(line);
    }
  }

  /** Adds a line about the simulation as a whole, rather than one node. */
  log(what: string): void {
    const line = `${formatTime(this.#simulator.now)} -- ${what}`;
    this.#line(line);
    this.#story.add(line);
  }

  fail(message: string): void {
    this.#line(`${formatTime(this.#simulator.now)} !! ${message}`);
  }

  /**
   * The last TIMELINE_LINES lines of the summary. If the failure concerns one key, lines about other keys are omitted.
   */
  timelineOf(failure: string): readonly string[] {
    const key = /\b(?:carts|catalogue|sessions)\/\d+/.exec(failure)?.[0];
    const isAbout = (line: string): boolean =>
      key === undefined ||
      line.includes(" -- ") ||
      line.includes(`${key} `) ||
      !/(?:carts|catalogue|sessions)\//.test(line);
    return this.#story.lines.filter(isAbout).slice(-TIMELINE_LINES);
  }

  #line(line: string): void {
    this.#transcript.add(line);
    this.#onLine?.(line);
  }
}
