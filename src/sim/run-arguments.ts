/** Parses command-line options. An invalid option prints the usage and exits with code 2. */

import { type ParseArgsConfig, parseArgs } from "node:util";

export class CommandLine {
  /** The positional arguments. */
  readonly words: readonly string[];
  readonly #usage: string;
  readonly #given: Readonly<Record<string, unknown>>;

  /** `flags` are boolean options, and `values` are options with a value. `words` allows positional arguments. */
  constructor(
    usage: string,
    args: readonly string[],
    names: { readonly flags: readonly string[]; readonly values?: readonly string[]; readonly words?: boolean },
  ) {
    this.#usage = usage;
    const { flags, values = [], words = false } = names;
    const options: NonNullable<ParseArgsConfig["options"]> = {};
    for (const name of flags) options[name] = { type: "boolean" };
    for (const name of values) options[name] = { type: "string", multiple: true };
    try {
      const parsed = parseArgs({ args: [...args], options, allowPositionals: words });
      this.words = parsed.positionals;
      this.#given = parsed.values;
    } catch (error) {
      this.fail((error as Error).message);
    }
  }

  fail(problem: string): never {
    process.stderr.write(`${problem}\nusage: ${this.#usage}\n`);
    process.exit(2);
  }

  has(flag: string): boolean {
    return this.#given[flag] === true;
  }

  /** The items of `--name a,b`. The option may also be given several times. */
  list(name: string): string[] {
    return this.#texts(name).flatMap((text) => text.split(",").filter((item) => item !== ""));
  }

  /** Undefined if the option is not given. */
  number(name: string, min = 0, max = Infinity): number | undefined {
    const text = this.#texts(name).at(-1);
    return text === undefined ? undefined : this.wholeNumber(name, text, min, max);
  }

  wholeNumber(name: string, text: string, min = 0, max = Infinity): number {
    const value = Number(text);
    if (text !== "" && Number.isSafeInteger(value) && value >= min && value <= max) return value;
    const range = max === Infinity ? `of at least ${min}` : `from ${min} to ${max}`;
    return this.fail(`--${name} must be an integer ${range}, but got ${text === "" ? "nothing" : text}`);
  }

  #texts(name: string): readonly string[] {
    return (this.#given[name] ?? []) as readonly string[];
  }
}
