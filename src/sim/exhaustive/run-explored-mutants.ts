/**
 * `npm run sim:explore:mutants -- [--tables] [NAME]...`
 *
 * Tests the explored worlds: applies each mutant of `explored-mutants.ts` and `explored-table-mutants.ts` to a copy of
 * the source and searches the world that must catch it. The exit code is 1 if a mutant is not caught.
 */

import { spawnSync } from "node:child_process";
import { exploredMutants } from "./explored-mutants.ts";
import { exploredTableMutants } from "./explored-table-mutants.ts";
import { CommandLine } from "../run-arguments.ts";
import { bundleIn, makeTree, removeTree } from "../mutants/run-mutated.ts";

const MINUTES_MAX = 10;
const USAGE = "npm run sim:explore:mutants -- [--tables] [NAME]...";
const options = new CommandLine(USAGE, process.argv.slice(2), { flags: ["tables"], words: true });
const mutants = options.has("tables") ? exploredTableMutants : [...exploredMutants, ...exploredTableMutants];
const names = options.words;
const unknown = names.find((name) => !mutants.some((mutant) => mutant.name === name));
if (unknown !== undefined) options.fail(`unknown mutant ${unknown}`);
let missed = 0;
for (const mutant of mutants) {
  if (names.length > 0 && !names.includes(mutant.name)) continue;
  const tree = makeTree(mutant);
  try {
    const words = [bundleIn(tree, "sim/exhaustive/run-explore.ts"), "--world", mutant.world];
    const { stderr } = spawnSync(process.execPath, words, {
      encoding: "utf8",
      timeout: MINUTES_MAX * 60_000,
      maxBuffer: 2 ** 28,
    });
    const found = /^failed: (.*)$/m.exec(stderr)?.[1];
    if (found === undefined) missed++;
    process.stdout.write(`${mutant.name.padEnd(40)}${mutant.world.padEnd(34)}${found ?? "NOT CAUGHT"}\n`);
  } finally {
    removeTree(tree);
  }
}
process.stdout.write(missed === 0 ? "all caught\n" : `${missed} not caught\n`);
process.exitCode = missed === 0 ? 0 : 1;
