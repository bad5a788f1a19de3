/** The output of the server's process. Subcommands have a `Terminal` instead. */

import { TabringError } from "../src/base/errors.ts";

export const say = (text: string): void => void process.stdout.write(`${text}\n`);

/** Prints the error and ends the process. */
export function fail(error: unknown): void {
  const text = error instanceof TabringError ? error.message : error instanceof Error ? error.stack : String(error);
  process.stderr.write(`${text}\n`);
  process.exit(1);
}
