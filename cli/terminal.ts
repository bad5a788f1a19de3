/**
 * A command's standard streams. Results go to standard output, and everything else to standard error, so that a pipe
 * receives only data.
 */

import { type Readable, type Writable, addAbortSignal } from "node:stream";
import { CommandFailure } from "./exit-codes.ts";
import { harmless, jsonLine } from "./printable.ts";

/** The parts of `process` that commands use. Tests pass their own. */
export interface Streams {
  readonly stdin: Readable & { readonly isTTY?: boolean };
  readonly stdout: Writable & { readonly isTTY?: boolean };
  readonly stderr: Writable & { readonly isTTY?: boolean; readonly columns?: number };
}

/** A terminal redraws one line. A log gets a new line each time, so it gets fewer. */
const PROGRESS_MS = { terminal: 200, log: 5_000 };
const ERASE_LINE = "\r\x1b[K";

export class Terminal {
  readonly #streams: Streams;
  readonly #signal: AbortSignal;
  #progressAt = performance.now();
  #showsProgress = false;
  isQuiet = false;

  constructor(streams: Streams, signal: AbortSignal) {
    this.#streams = streams;
    this.#signal = signal;
  }

  /** Whether a person reads the output, rather than a file or a pipe. */
  get isInteractive(): boolean {
    return this.#streams.stdout.isTTY === true;
  }

  /** Undefined if standard input is a terminal, where a command would seem to hang. */
  get input(): AsyncIterable<Uint8Array> | undefined {
    const { stdin } = this.#streams;
    return stdin.isTTY === true ? undefined : addAbortSignal(this.#signal, stdin);
  }

  /** Resolves when the output has taken the data, so that a slow reader slows the command down. */
  write(data: string | Uint8Array): Promise<void> {
    const signal = this.#signal;
    if (this.isInteractive) this.endProgress();
    return new Promise((resolve, reject) => {
      signal.throwIfAborted();
      const abort = (): void => reject(signal.reason as Error);
      signal.addEventListener("abort", abort);
      this.#streams.stdout.write(data, (error) => {
        signal.removeEventListener("abort", abort);
        if (error) reject(outputFailure(error));
        else resolve();
      });
    });
  }

  async lines(lines: readonly string[]): Promise<void> {
    if (lines.length > 0) await this.write(`${lines.join("\n")}\n`);
  }

  json(value: object): Promise<void> {
    return this.lines([jsonLine(value)]);
  }

  /** Something that the user should know, but that is not a failure. */
  note(text: string): void {
    if (!this.isQuiet) this.complain(text);
  }

  /** Printed even with `--quiet`. Messages may quote keys and file names, so control characters are escaped. */
  complain(text: string): void {
    this.endProgress();
    this.#streams.stderr.write(`${harmless(text)}\n`);
  }

  /** Prints nothing for work that ends quickly. */
  progress(text: string): void {
    const { stderr } = this.#streams;
    const now = performance.now();
    if (this.isQuiet || now - this.#progressAt < PROGRESS_MS[stderr.isTTY === true ? "terminal" : "log"]) return;
    this.#progressAt = now;
    this.#showsProgress = stderr.isTTY === true;
    // A line that wraps could not be erased.
    stderr.write(this.#showsProgress ? ERASE_LINE + text.slice(0, (stderr.columns || 80) - 1) : `${text}\n`);
  }

  endProgress(): void {
    if (this.#showsProgress) this.#streams.stderr.write(ERASE_LINE);
    this.#showsProgress = false;
  }
}

/** The reader of the output has gone, as `head` does when it has enough. */
export class ClosedOutput extends Error {}

function outputFailure(error: NodeJS.ErrnoException): Error {
  return error.code === "EPIPE"
    ? new ClosedOutput()
    : new CommandFailure("failed", `The output could not be written (${error.message}), so it is incomplete.`);
}
