/**
 * Collects the trace of one test: JSON lines, each with `what` and `at` (milliseconds since 1970). After a header come
 * the steps, disk writes and states of the nodes (`store-recorder.ts`), and the test's own actions.
 *
 * Limits: CHARACTERS_MAX. The oldest lines are dropped first, and the header says so.
 */

const FORMAT = 1;
const CHARACTERS_MAX = 32 * 1_048_576;

/** The condition of all devices and the server after an action of the test. */
export interface Conditions {
  /** Two parties can communicate if they have the same side. */
  readonly sides: Readonly<Record<string, string>>;
  readonly frozen: readonly string[];
  readonly stopped: readonly string[];
}

export class TraceFile {
  readonly #batches: string[] = [];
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

  addAction(label: string, conditions: Conditions): void {
    const at = performance.timeOrigin + performance.now();
    this.add(`${JSON.stringify({ what: "action", at, label, ...conditions })}\n`);
  }

  text(title: string): string {
    const header = { what: "tabring-trace", format: FORMAT, title, isTruncated: this.#isTruncated };
    return `${JSON.stringify(header)}\n${this.#batches.join("")}`;
  }
}
