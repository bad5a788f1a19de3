/** Orders mutants for a run that may not have time for all of them (`--changed-since REF`). */

import { spawnSync } from "node:child_process";
import { posix } from "node:path";
import { fileURLToPath } from "node:url";
import { Prng } from "../../base/prng.ts";
import type { CommandLine } from "../run-arguments.ts";
import { type Mutant, patchesOf } from "./mutants.ts";

/**
 * Puts first the mutants that patch a file that differs from the commit `ref`, counting uncommitted changes. Both
 * groups are shuffled, so that repeated runs reach different mutants.
 */
export function changedFirst<M extends Mutant>(mutants: readonly M[], ref: string, line: CommandLine): M[] {
  const cwd = fileURLToPath(new URL("../../..", import.meta.url));
  const diff = spawnSync("git", ["diff", "--name-only", "--end-of-options", ref, "--"], { cwd, encoding: "utf8" });
  if (diff.status !== 0) line.fail(`--changed-since ${ref}: ${diff.error?.message ?? diff.stderr.trim()}`);
  const changed = new Set(diff.stdout.split("\n"));
  const isChanged = (mutant: M): boolean => patchesOf(mutant).some(({ file }) => changed.has(posix.join("src", file)));
  const shuffled = Prng.fromNumber(Date.now()).shuffled(mutants);
  return [...shuffled.filter(isChanged), ...shuffled.filter((mutant) => !isChanged(mutant))];
}
