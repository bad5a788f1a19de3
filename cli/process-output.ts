/** The output of the server's process. Subcommands have a `Terminal` instead. */

import { TabringError } from "../src/base/errors.ts";
import { InvalidArgumentError } from "../src/host/driver/invalid-argument.ts";

export const say = (text: string): void => void process.stdout.write(`${text}\n`);

/** Prints the error and ends the process. Only an unexpected error needs its stack. */
export function fail(error: unknown): void {
  const isExpected = error instanceof TabringError || error instanceof InvalidArgumentError;
  const text = isExpected ? error.message : error instanceof Error ? error.stack : String(error);
  process.stderr.write(`${text}\n`);
  process.exit(1);
}
