/** `tabring exercise`: lists the exercises, or writes the files with which a student starts one. */

import { existsSync, mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { EXERCISE_TITLES, RETIRED_EXERCISES } from "../../app/lab/exercises/titles.ts";
import { usageFailure } from "../arguments.ts";
import type { Call } from "../command.ts";
import { CommandFailure } from "../exit-codes.ts";
import { harmless, jsonLine } from "../printable.ts";
import { chosenIn } from "./inputs.ts";
import { runJob } from "./run-job.ts";

export async function runExercise(call: Call): Promise<void> {
  const { operands, flags, isJson, terminal } = call;
  if (operands.length === 0) {
    if ("hint" in flags) throw usageFailure("EXERCISE is missing", "Use tabring exercise EXERCISE --hint");
    const offered = Object.entries(EXERCISE_TITLES).filter(([id]) => !RETIRED_EXERCISES.includes(id));
    return terminal.lines(offered.map(([id, title]) => (isJson ? jsonLine({ id, title }) : id.padEnd(20) + title)));
  }
  const chosen = chosenIn(call);
  if ("hint" in flags) {
    const { hint } = await runJob(call, chosen, "describe", undefined);
    return terminal.lines([isJson ? jsonLine({ hint }) : harmless(hint || "This exercise has no hint.")]);
  }
  const folder = operands[1] ?? chosen.name;
  if (/^$|\.m?js$/.test(folder))
    throw usageFailure(`FOLDER is ${JSON.stringify(folder)}`, "Name a folder, in which solution.js will be written");
  const solution = join(folder, "solution.js");
  const named = [operands[0]!, solution].map((word) => (/^[\w./\\:-]+$/.test(word) ? word : `"${harmless(word)}"`));
  const command = `npx tabring check ${named.join(" ")}${"seed" in flags ? ` --seed ${chosen.seed}` : ""}`;
  const files = Object.entries(await runJob(call, chosen, "starter", `${command} --watch --open`));
  const paths = files.map(([name]) => join(folder, name));
  const taken = paths.find((path) => existsSync(path));
  if (taken !== undefined)
    throw usageFailure(`${JSON.stringify(taken)} exists already`, "Name another folder after the exercise");
  try {
    mkdirSync(folder, { recursive: true });
    for (const [name, text] of files) writeFileSync(join(folder, name), text, { flag: "wx" });
  } catch (error) {
    throw new CommandFailure("failed", `The starter could not be written (${(error as Error).message}).`);
  }
  if (isJson) return terminal.json({ files: paths, command });
  return terminal.lines([`The task is in ${named[1]!}. Check it with:`, "", `  ${command} --watch --open`]);
}
