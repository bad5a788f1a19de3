/** What the benchmarks' command lines share: `--help`, `--rounds`, and exit code 2 with the usage for a mistake. */

import { type ParseArgsOptionsConfig, parseArgs } from "node:util";

export const [TEXT, FLAG] = [{ type: "string" }, { type: "boolean" }] as const;

export class CommandLine {
  readonly #usage: string;

  constructor(usage: string) {
    this.#usage = usage;
  }

  refuse(reason: string): never {
    console.error(`${reason} Nothing was measured.\n\n${this.#usage}`);
    process.exit(2);
  }

  parse<Options extends ParseArgsOptionsConfig>(options: Options) {
    if (process.argv.includes("--help")) {
      console.log(this.#usage);
      process.exit();
    }
    try {
      return parseArgs({ options }).values;
    } catch (error) {
      return this.refuse(`${(error as Error).message}.`);
    }
  }

  rounds(given: string | undefined, byDefault: number): number {
    const rounds = Number(given ?? byDefault);
    return Number.isInteger(rounds) && rounds >= 1
      ? rounds
      : this.refuse("--rounds must be a whole number, at least 1.");
  }
}
