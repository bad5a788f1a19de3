/** What a subcommand declares, and what it gets to work with. `command-line.ts` has the table of subcommands. */

import type { Store } from "../src/client/api.ts";
import type { EXIT } from "./exit-codes.ts";
import type { Terminal } from "./terminal.ts";

/** For each flag, the placeholder of its value (empty if it takes none) and its help text. */
export type Flags = Readonly<Record<string, readonly [value: string, meaning: string]>>;

export interface Command {
  /** One line for `tabring --help`. */
  readonly summary: string;
  /** The placeholders of the arguments. Optional ones are in square brackets, and come last. */
  readonly operands: readonly string[];
  /** Paragraphs and examples for the command's own `--help`. */
  readonly details: string;
  readonly flags: Flags;
  /** Rewrites the arguments before they are parsed, to accept the flags of another program. */
  readonly translate?: (args: readonly string[]) => readonly string[];
  /** The command never connects, so it lacks the common flags `--link-file`, `--data` and `--timeout`. */
  readonly isOffline?: boolean;
  /** The default of `--timeout`, if it is not the usual one. */
  readonly timeoutMs?: number;
  /** Resolves with the name of the exit code. Nothing means success. */
  run(call: Call): Promise<keyof typeof EXIT | void>;
}

export interface Call {
  readonly operands: readonly string[];
  /** The value of each flag that was given. It is empty for a flag that takes none. */
  readonly flags: Readonly<Partial<Record<string, string>>>;
  readonly isJson: boolean;
  /** How long one step may wait for the cluster. It does not limit a command that makes progress. */
  readonly timeoutMs: number;
  readonly terminal: Terminal;
  /** Aborts when the user interrupts the command, or its output is closed. */
  readonly signal: AbortSignal;
  /** Opens the store, which is closed when the command ends. Check the arguments first, so that mistakes fail fast. */
  connect(): Promise<Store>;
}
