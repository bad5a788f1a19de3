/** Checks and reads what the exercises' commands are given. */

import { existsSync, statSync } from "node:fs";
import { parse, resolve } from "node:path";
import { isExerciseId } from "../../app/lab/exercises/titles.ts";
import { savedText } from "../../app/shared/saved-text.ts";
import { readUserFile } from "../../src/server/user-files.ts";
import { usageFailure } from "../arguments.ts";
import type { Call } from "../command.ts";

/** Far above the sandbox's own limit on a source. */
const FILE_BYTES_MAX = 5_000_000;

export interface Chosen {
  /** The id, or the name of the file without its extension. */
  readonly name: string;
  /** The absolute path of a lecturer's exercise. */
  readonly file: string | undefined;
  readonly seed: number;
  readonly effort: number;
}

export function chosenIn({ operands: [given = ""], flags: { seed = "1", effort = "1" } }: Call): Chosen {
  if (!/^\d+$/.test(seed) || Number(seed) >= 2 ** 32)
    throw usageFailure(`--seed is ${JSON.stringify(seed)}`, `Use a whole number below ${2 ** 32}`);
  if (!(Number(effort) >= 0.01 && Number(effort) <= 10))
    throw usageFailure(`--effort is ${JSON.stringify(effort)}`, "Use a number from 0.01 to 10");
  const search = { seed: Number(seed), effort: Number(effort) };
  if (isExerciseId(given)) return { name: given, file: undefined, ...search };
  if (!existsSync(given) || !statSync(given).isFile())
    throw usageFailure(`${JSON.stringify(given)} is neither an exercise nor a file`, '"tabring exercise" lists them');
  // An exercise runs outside the sandbox, so a solution in its place must not be imported.
  if (!/\bexport\s+default\b|\bdefault\s*[,}]/.test(sourceIn(given)))
    throw usageFailure(
      `${JSON.stringify(given)} is not an exercise, because it has no "export default"`,
      "Name the exercise first, and then the solution",
    );
  return { name: parse(given).name, file: resolve(given), ...search };
}

export function bytesIn(file: string): Uint8Array {
  try {
    if (existsSync(file) && statSync(file).size > FILE_BYTES_MAX)
      throw new Error(`it is larger than ${FILE_BYTES_MAX / 1e6} MB`);
    return readUserFile(file);
  } catch (error) {
    throw usageFailure(`${JSON.stringify(file)} cannot be opened: ${(error as Error).message}`, "Check the file");
  }
}

export function sourceIn(file: string): string {
  return savedText(bytesIn(file)).text;
}
