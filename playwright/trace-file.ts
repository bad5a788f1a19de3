/**
 * Collects the trace of one test: JSON lines, each with `what` and `at` (milliseconds since 1970). After a header come
 * the test's own actions, and then the steps, disk writes and states of the nodes (`store-recorder.ts`). The lab reads
 * the file with `app/lab/model/tabs/test-trace-format.ts`, so change FORMAT in both files together.
 *
 * Limits: CHARACTERS_MAX for the nodes' lines, and ACTIONS_MAX. The oldest lines are dropped first, and the header says
 * so. Actions have their own limit, because an old action may have started a fault that lasts until the end.
 */

import { stripVTControlCharacters } from "node:util";

const FORMAT = 3;
const CHARACTERS_MAX = 32 * 1_048_576;
const ACTIONS_MAX = 2_000;
const ERROR_LENGTH_MAX = 4_000;

/** The condition of all devices and the server after an action of the test. */
export interface Conditions {
  /** Two parties can communicate if they have the same side. */
  readonly sides: Readonly<Record<string, string>>;
  readonly frozen: readonly string[];
}

/** How the test ended. */
export interface Outcome {
  readonly title: string;
  /** The message of the test's first error, if it has one. */
  readonly error: string | undefined;
}

const lineOf = (what: string, fields: object = {}): string =>
  `${JSON.stringify({ what, at: performance.timeOrigin + performance.now(), ...fields })}\n`;

export class TraceFile {
  readonly #batches: string[] = [];
  readonly #actions: string[] = [];
  #characters = 0;
  #isTruncated = false;

  add(lines: string): void {
    this.#batches.push(lines);
    this.#characters += lines.length;
    while (this.#characters > CHARACTERS_MAX) {
      this.#characters -= this.#batches.shift()!.length;
      this.#isTruncated = true;
    }
  }

  /** Says in the header that the trace lacks some of its oldest lines. */
  markTruncated(): void {
    this.#isTruncated = true;
  }

  addAction(label: string, conditions: Conditions): void {
    this.#actions.push(lineOf("action", { label, ...conditions }));
    if (this.#actions.length <= ACTIONS_MAX) return;
    this.#actions.shift();
    this.#isTruncated = true;
  }

  /** Call this before the last flush. The nodes that write a line afterwards are those that were still running. */
  addEnd(): void {
    this.add(lineOf("end"));
  }

  text({ title, error }: Outcome): string {
    const body = this.#actions.join("") + this.#batches.join("");
    const header = lineOf("tabring-trace", {
      format: FORMAT,
      title,
      error: error && stripVTControlCharacters(error).slice(0, ERROR_LENGTH_MAX),
      isTruncated: this.#isTruncated,
      // A reader cannot otherwise tell that a download has stopped at the end of a line.
      lines: body.split("\n").length - 1,
    });
    return header + body;
  }
}
