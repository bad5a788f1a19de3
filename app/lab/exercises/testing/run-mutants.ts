/**
 * `npm run exercises:mutants -- [ID...] [--style NAME] [--sample N] [--match TEXT] [--seed 1] [--list] [--verbose]`
 *
 * Tests the checkers of the exercises: mutates each right solution, and checks every mutant as a student's code. The
 * exit code is 1 if a right solution is refused, if a mutant passes without an explanation among the exercise's
 * `survivors`, or if an explanation is stale.
 *
 * `--sample` checks at most N mutants of each style, chosen by the seed, and `--match` only those whose names contain
 * the text. `--list` prints the names and checks nothing. `--verbose` prints every verdict. The explanations are for
 * seed 1: where the task depends on the seed, another one has other mutants.
 */

import { parseArgs } from "node:util";
import { Prng } from "../../../../src/base/prng.ts";
import { check } from "../check.ts";
import { EXERCISES } from "../index.ts";
import { type ExerciseId, isExerciseId } from "../titles.ts";
import { mutantsOf } from "./mutants.ts";
import { rightSolutions } from "./solution-set.ts";
import { SOLUTIONS } from "./solutions.ts";

const [TEXT, FLAG] = [{ type: "string" }, { type: "boolean" }] as const;
const { values: options, positionals } = parseArgs({
  allowPositionals: true,
  options: { style: TEXT, sample: TEXT, match: TEXT, seed: TEXT, list: FLAG, verbose: FLAG },
});
const seed = Number(options.seed ?? 1);
const sample = Number(options.sample ?? Number.MAX_SAFE_INTEGER);

function fail(message: string): void {
  console.log(message);
  process.exitCode = 1;
}

async function checkMutants(id: ExerciseId, style: string, right: string): Promise<Record<string, number>> {
  const all = mutantsOf(right);
  const reasons = new Map(
    (SOLUTIONS[id].survivors[style] ?? []).flatMap(({ why, mutants }) => mutants.map((name) => [name, why] as const)),
  );
  for (const name of reasons.keys())
    if (!all.some((mutant) => mutant.name === name)) fail(`  STALE, no such mutant: "${name}"`);
  const matching = all.filter(({ name }) => name.includes(options.match ?? ""));
  const chosen = new Set(Prng.fromNumber(seed).shuffled(matching).slice(0, sample));
  const counts = { mutants: chosen.size, counterexample: 0, error: 0, explained: 0, unexplained: 0 };
  if (options.list) {
    for (const { name } of chosen) console.log(`  ${name}`);
    return { mutants: chosen.size };
  }
  const control = await check(EXERCISES[id], right, seed);
  if (control.outcome !== "passed") {
    fail(`  REFUSED, although it is right: ${control.summary}`);
    return {};
  }
  for (const { name, source } of all.filter((mutant) => chosen.has(mutant))) {
    const { outcome, summary } = await check(EXERCISES[id], source, seed).catch((cause: unknown) => {
      throw new Error(`The checker itself failed on the mutant "${name}".`, { cause });
    });
    const why = reasons.get(name);
    if (outcome !== "passed") {
      counts[outcome === "failed" ? "counterexample" : "error"]++;
      if (why !== undefined) fail(`  STALE, no longer survives: "${name}"\n    ${summary}`);
      else if (options.verbose) console.log(`  ${outcome}: ${name}\n    ${summary}`);
    } else if (why === undefined) {
      counts.unexplained++;
      fail(`  UNEXPLAINED: "${name}",`);
    } else {
      counts.explained++;
      console.log(`  survives: ${name}\n    ${why}`);
    }
  }
  return counts;
}

const ids = positionals.length > 0 ? positionals : Object.keys(SOLUTIONS);
const table: Record<string, Record<string, number>> = {};
if (!ids.every(isExerciseId)) fail(`The exercises are ${Object.keys(SOLUTIONS).join(", ")}.`);
else if (![seed, sample].every((number) => Number.isInteger(number) && number >= 0))
  fail("--seed and --sample take whole numbers.");
else {
  for (const id of ids)
    for (const [style, right] of rightSolutions(SOLUTIONS[id], seed)) {
      if (style !== (options.style ?? style)) continue;
      console.log(`${id}, ${style}`);
      const row = (table[id] ??= {});
      for (const [column, count] of Object.entries(await checkMutants(id, style, right)))
        row[column] = (row[column] ?? 0) + count;
    }
  if (Object.keys(table).length === 0) fail(`No solution has the style "${options.style}".`);
  else console.table(table);
}
