/**
 * `npm run sim:explore:mutants -- [--tables] [--budget SECONDS] [--changed-since REF] [NAME]...`
 *
 * Tests the explored worlds: applies each mutant of `explored-mutants.ts` and `explored-table-mutants.ts` to a copy of
 * the source and searches the world that must catch it. The exit code is 1 if a mutant is not caught.
 *
 * `--budget` stops after that time, and reports how many mutants were not reached. `--changed-since` runs the mutants
 * of changed files first.
 */

import { spawnSync } from "node:child_process";
import { exploredMutants } from "./explored-mutants.ts";
import { exploredTableMutants } from "./explored-table-mutants.ts";
import { CommandLine } from "../run-arguments.ts";
import { changedFirst } from "../mutants/run-changed-first.ts";
import { bundleIn, makeTree, removeTree } from "../mutants/run-mutated.ts";

const MINUTES_MAX = 10;
const USAGE = "npm run sim:explore:mutants -- [--tables] [--budget SECONDS] [--changed-since REF] [NAME]...";
const options = new CommandLine(USAGE, process.argv.slice(2), {
  flags: ["tables"],
  values: ["budget", "changed-since"],
  words: true,
});
const mutants = options.has("tables") ? exploredTableMutants : [...exploredMutants, ...exploredTableMutants];
const names = options.words;
const unknown = names.find((name) => !mutants.some((mutant) => mutant.name === name));
if (unknown !== undefined) options.fail(`unknown mutant ${unknown}`);
const budgetMs = 1_000 * (options.number("budget", 1) ?? Infinity);
const since = options.list("changed-since").at(-1);
const chosen = mutants.filter(({ name }) => names.length === 0 || names.includes(name));
let [caught, missed] = [0, 0];
for (const mutant of since === undefined ? chosen : changedFirst(chosen, since, options)) {
  if (performance.now() > budgetMs) break;
  const tree = makeTree(mutant);
  try {
    const words = [bundleIn(tree, "sim/exhaustive/run-explore.ts"), "--world", mutant.world];
    const { stderr } = spawnSync(process.execPath, words, {
      encoding: "utf8",
      timeout: Math.max(1, Math.ceil(Math.min(MINUTES_MAX * 60_000, budgetMs - performance.now()))),
      maxBuffer: 2 ** 28,
    });
    const found = /^failed: (.*)$/m.exec(stderr)?.[1];
    // A search that the budget has cut short says nothing about its mutant.
    if (found === undefined && performance.now() > budgetMs) break;
    if (found === undefined) missed++;
    else caught++;
    const verdict = found === undefined ? "MISSED" : "caught";
    process.stdout.write(`${verdict}  ${mutant.name.padEnd(40)}${mutant.world.padEnd(34)}${found ?? ""}\n`);
  } finally {
    removeTree(tree);
  }
}
process.stdout.write(`${caught} caught, ${missed} missed, ${chosen.length - caught - missed} not reached\n`);
process.exitCode = missed === 0 ? 0 : 1;
