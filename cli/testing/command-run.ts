/** Runs a subcommand of `tabring` in the test's own process, which is much faster than starting one. */

import { PassThrough, Readable } from "node:stream";
import { findCommand, runCommand } from "../command-line.ts";

export interface RunOptions {
  readonly env?: Readonly<Record<string, string>>;
  readonly input?: string | Uint8Array;
  /** Whether the output is a terminal. */
  readonly isTTY?: boolean;
}

export class CommandRun {
  readonly #chunks: Buffer[] = [];
  readonly #interrupt = new AbortController();
  /** The standard error so far. */
  errors = "";
  /** Resolves when the command has ended. */
  readonly ended: Promise<{ code: number; output: string; bytes: Buffer; errors: string }>;

  constructor(args: readonly string[], { env = {}, input, isTTY = false }: RunOptions = {}) {
    const stdin = Object.assign(Readable.from([Buffer.from(input ?? "")]), { isTTY: input === undefined });
    const stdout = Object.assign(new PassThrough(), { isTTY }).on("data", (chunk: Buffer) => this.#chunks.push(chunk));
    const stderr = new PassThrough({ encoding: "utf8" }).on("data", (text: string) => (this.errors += text));
    this.ended = runCommand(findCommand(args)!, { stdin, stdout, stderr, env }, this.#interrupt.signal).then((code) => {
      return { code, output: this.output, bytes: Buffer.concat(this.#chunks), errors: this.errors };
    });
  }

  /** The standard output so far. */
  get output(): string {
    return Buffer.concat(this.#chunks).toString();
  }

  /** Acts like Ctrl-C. */
  interrupt(): CommandRun["ended"] {
    this.#interrupt.abort();
    return this.ended;
  }
}
