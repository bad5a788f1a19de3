/**
 * The transcript of a scenario: its commands, and under each of them, indented, what happened. Times count from the
 * moment when the cluster is ready. `show` decides how much is written.
 */

import type { Note } from "../../core/dynamo/protocol/note.ts";
import type { Effect } from "../../core/protocol/effect.ts";
import type { NodeEvent } from "../../core/protocol/event.ts";
import type { Millis, NodeId } from "../../core/dynamo/protocol/identifiers.ts";
import { type Names, formatMessage, formatNote, formatTime, isAboutKeys, isNotable, namesOf } from "../transcript.ts";
import type { Simulator } from "../world/simulator.ts";
import { ScenarioError } from "./scenario-words.ts";

/** The indentation of the output lines under a command. */
export const OUTPUT = "  ";

type Shown = "answers" | "events" | "notes" | "partitions" | "messages";

/** Trace events about background work. */
const BACKGROUND: ReadonlySet<Note["what"]> = new Set<Note["what"]>([
  "admission",
  "caught-up",
  "epochs-renewed",
  "exchanged",
  "late-dropped",
  "load",
  "log-gap",
  "partition-opened",
  "peer-down",
  "peer-suspect",
  "peer-up",
  "phase",
  "reap-blocked",
  "rings-differ",
]);

export class ScenarioTranscript {
  readonly names: Names;
  /** While this is set, only `admission` trace events and other lines marked `evenIfQuiet` are logged by `log`. */
  quiet = false;
  /** The virtual time that the transcript shows as 0. */
  startsAt: Millis = 0;
  readonly #lines: string[];
  readonly #simulator: Simulator;
  #shown: Shown = "events";

  /** Output is appended to `lines`, after the command that caused it. */
  constructor(lines: string[], simulator: Simulator) {
    this.#lines = lines;
    this.#simulator = simulator;
    this.names = namesOf((node) => simulator.nameOf(node));
  }

  show(word: string | undefined): void {
    const shown = (["answers", "events", "notes", "partitions", "messages"] as const).find((one) => one === word);
    if (shown === undefined) throw new ScenarioError("show what?");
    this.#shown = shown;
  }

  add(text: string): void {
    this.#lines.push(OUTPUT + text);
  }

  /** Adds a timestamped line about a node. */
  log(node: NodeId, text: string, evenIfQuiet = false): void {
    if (this.quiet && !evenIfQuiet) return;
    this.add(`${formatTime(this.#simulator.now - this.startsAt)} ${this.#simulator.nameOf(node)} ${text}`);
  }

  onStep(node: NodeId, event: NodeEvent, effects: readonly Effect[]): void {
    if (this.#shown === "answers") return;
    const { names } = this;
    if (this.#shown === "messages" && event.kind === "message-received" && isAboutKeys(event.message))
      this.log(node, `< ${names.node(event.from)}: ${formatMessage(event.message, names)}`);
    for (const effect of effects) {
      if (effect.kind === "note" && this.#shouldLog(effect.note))
        this.log(node, `* ${formatNote(effect.note, names)}`, effect.note.what === "admission");
      else if (this.#shown === "messages" && effect.kind === "send" && isAboutKeys(effect.message))
        this.log(node, `> ${names.node(effect.to)}: ${formatMessage(effect.message, names)}`);
    }
  }

  #shouldLog(note: Note): boolean {
    if (this.#shown === "events" && BACKGROUND.has(note.what)) return false;
    return (
      isNotable(note) ||
      (this.#shown === "partitions" && (note.what === "partition-held" || note.what === "partition-dropped"))
    );
  }
}
