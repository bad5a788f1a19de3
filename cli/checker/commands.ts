/** The subcommands for the course's exercises. `tabring --help` loads this file, so it loads their code on demand. */

import type { Command, Flags } from "../command.ts";

const TIMEOUT_MS = 600_000;
const SEED: Flags = { seed: ["N", "chooses the random histories, and the numbers in some tasks (default: 1)"] };
const SEARCH: Flags = {
  ...SEED,
  effort: ["FACTOR", "multiplies the length of the search for a node, from 0.01 to 10 (default: 1)"],
  timeout: ["TIME", `give up on a file after this time, without a verdict (default: ${TIMEOUT_MS / 60_000}m)`],
};

export const exercise: Command = {
  summary: "list the course's exercises, or write the starter of one",
  operands: ["[EXERCISE]", "[FOLDER]"],
  details: `Writes solution.js, with the task and the starting code, and the types for an editor. EXERCISE is an id from
the list, or a lecturer's file. By default, FOLDER has the exercise's name. No file is ever overwritten.

  tabring exercise
  tabring exercise broadcast`,
  flags: { ...SEED, hint: ["", "print the exercise's hint, and write nothing"] },
  isOffline: true,
  timeoutMs: TIMEOUT_MS,
  run: async (call) => (await import("./starter.ts")).runExercise(call),
};

export const check: Command = {
  summary: "search for a history in which a solution of an exercise fails",
  operands: ["EXERCISE", "SOLUTION"],
  details: `Runs SOLUTION in a sandbox. Failures are saved beside it, and the next check replays them first. EXERCISE is
an id, or a lecturer's file, which runs outside the sandbox. Exits with 9 if the solution is wrong, with 10 if
the exercise is, and with 1 if the checker reached no verdict.

  tabring check broadcast broadcast/solution.js --watch --open`,
  flags: {
    watch: ["", "check again whenever the file is saved"],
    open: ["", "show the history in a browser, until Ctrl-C; with BROWSER=none, only print the address"],
    ...SEARCH,
  },
  isOffline: true,
  timeoutMs: TIMEOUT_MS,
  run: async (call) => (await import("./check.ts")).runCheck(call),
};

export const mark: Command = {
  summary: "mark a folder of solutions, with partial credit",
  operands: ["EXERCISE", "FOLDER"],
  details: `FOLDER has a file or a folder for each student. A node earns a point without faults, one for each kind of
fault, and one for the full check. Exits with 0 whatever the marks are, with 7 if a file or a student needs your
attention, and with 10 if the exercise is wrong.

  tabring mark register hand-ins --roster students.csv --csv marks.csv --json marks.json`,
  flags: {
    roster: ["FILE", "a CSV file of the students, each of whom gets a row"],
    csv: ["FILE", "write the marks for a spreadsheet; - is standard output"],
    delimiter: ["comma|semicolon", "the delimiter of --csv (default: comma)"],
    json: ["FILE", "write the marks for a program; - is standard output"],
    jobs: ["N", "how many files to check at once (default: one for each core, up to 8)"],
    ...SEARCH,
  },
  isOffline: true,
  timeoutMs: TIMEOUT_MS,
  run: async (call) => (await import("./mark.ts")).runMark(call),
};
