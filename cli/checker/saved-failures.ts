/** Keeps the plans of a solution's latest failures in a hidden file beside it. A check also works without the file. */

import { existsSync, writeFileSync } from "node:fs";
import { basename, dirname, join } from "node:path";
import { isDeepStrictEqual } from "node:util";
import * as v from "valibot";
import { planSchema } from "../../app/lab/exercises/nodes/plan.ts";
import { decodeText } from "../../src/host/driver/text-encodings.ts";
import { readUserFile } from "../../src/server/user-files.ts";
import { parseJson } from "../../src/host/driver/json-text.ts";
import type { Terminal } from "../terminal.ts";

const FAILURES_MAX = 20;

const failureSchema = v.object({ workload: v.string(), plan: planSchema });
export type SavedFailure = v.InferOutput<typeof failureSchema>;

export class SavedFailures {
  /** The latest comes first. */
  readonly all: readonly SavedFailure[] = [];
  readonly #path: string;
  readonly #terminal: Terminal;

  constructor(solution: string, terminal: Terminal) {
    this.#path = join(dirname(solution), `.${basename(solution)}.failures.json`);
    this.#terminal = terminal;
    if (!existsSync(this.#path)) return;
    try {
      const saved = parseJson(decodeText(readUserFile(this.#path), "strict"), "lenient");
      this.all = v.parse(v.array(failureSchema), saved).slice(0, FAILURES_MAX);
    } catch {
      terminal.note(`${this.#path} cannot be read, so earlier failures are not replayed. You can delete it.`);
    }
  }

  saveWith(failure: SavedFailure): void {
    const stored: unknown = JSON.parse(JSON.stringify(failure));
    const others = this.all.filter((each) => !isDeepStrictEqual(each, stored));
    try {
      writeFileSync(this.#path, `${JSON.stringify([failure, ...others].slice(0, FAILURES_MAX))}\n`);
    } catch (error) {
      this.#terminal.note(`The failure could not be saved for the next check (${(error as Error).message}).`);
    }
  }
}
