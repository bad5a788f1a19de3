/**
 * `npm run tables:bell -- [--classes N] [--whole N] [--json]`
 *
 * Counts how many classes need a recovery after their tabs leave (`bell.ts`), and measures the cost of idle groups. The
 * classes run on bare groups. For comparison, the first `--whole` classes of one kind also run on full nodes. The exit
 * code is 1 if a class needs a recovery although only servers vote, if a write is lost without a recovery, or if an
 * idle group does any work.
 */

import { CommandLine } from "../run-arguments.ts";
import { type Room, RoomOfGroups, RoomOfNodes } from "./bell-rooms.ts";
import { type ClassOutcome, type Lesson, TABS, type Tally, runClass, sleepingCost, tallyOf } from "./bell.ts";

const SLEEPING_GROUPS = 256;

const options = new CommandLine("npm run tables:bell -- [--classes N] [--whole N] [--json]", process.argv.slice(2), {
  flags: ["json"],
  values: ["classes", "whole"],
});
const classes = options.number("classes", 1) ?? 200;
const whole = options.number("whole", 0) ?? 12;
const say = (text: string): void => void (options.has("json") || process.stdout.write(`${text}\n`));

const columns = ["classes", "recoveries", "early", "answered", "lost", "losingClasses"] as const;
const line = (name: string, cells: readonly (string | number)[]): string =>
  name.padEnd(46) + cells.map((cell) => String(cell).padStart(14)).join("");

const rows: (Tally & { readonly name: string })[] = [];

function run(name: string, count: number, lesson: Lesson, Kind: new (seed: number) => Room): Tally {
  const outcomeOf = (seed: number): ClassOutcome => {
    try {
      return runClass(new Kind(seed), seed, lesson);
    } catch (cause) {
      throw new Error(`${name}: class ${seed} failed`, { cause });
    }
  };
  const tally = tallyOf(Array.from({ length: count }, (_, i) => outcomeOf(i + 1)));
  const cells = columns.map((column) => tally[column]);
  rows.push({ name, ...tally });
  say(line(name, cells));
  return tally;
}

const startedAt = performance.now();
const usual = { tabs: TABS, leavingMs: 120_000, silent: 1, atOnce: 0 };
const LEAVINGS: readonly (readonly [name: string, lesson: Omit<Lesson, "server">])[] = [
  ["within 2 min, 4 in 5 say goodbye", { ...usual, silent: 0.2 }],
  ["within 2 min, no goodbyes", usual],
  ["within 30 s, no goodbyes", { ...usual, leavingMs: 30_000 }],
  ["half in one instant, no goodbyes", { ...usual, atOnce: 0.5 }],
  ["all in one instant, no goodbyes", { ...usual, atOnce: 1 }],
];
let recoveriesWithServers = 0;
say(line("", columns));
for (const server of ["servers", "shared", undefined] as const) {
  const rule = server ?? "no server";
  // Without a server, no node would be left to observe the case in which all tabs leave at once.
  const leavings = LEAVINGS.filter(([, { atOnce }]) => server !== undefined || atOnce < 1);
  const tallies = leavings.map(([name, lesson]) =>
    run(`${rule}: ${name}`, classes, { ...lesson, server }, RoomOfGroups),
  );
  if (whole > 0)
    tallies.push(run(`${rule}: 2 min, no goodbyes, whole nodes`, whole, { ...usual, server }, RoomOfNodes));
  if (server === "servers") recoveriesWithServers = tallies.reduce((sum, { recoveries }) => sum + recoveries, 0);
}
const sleeping = { groups: SLEEPING_GROUPS, ...sleepingCost(SLEEPING_GROUPS) };

const lostWithoutRecovery = rows.reduce((sum, row) => sum + row.lostWithoutRecovery, 0);
const sleeps = Object.values(sleeping.asleep).every((count) => count === 0) && sleeping.woke === SLEEPING_GROUPS;
const passed = recoveriesWithServers === 0 && lostWithoutRecovery === 0 && sleeps;
const seconds = Math.round((performance.now() - startedAt) / 1_000);
const costs = Object.entries(sleeping.asleep).map(([name, count]) => `${count} ${name}`);
say("\nearly: while three or more tabs were open. lost: acknowledged writes that a recovery lost.");
say(`Recoveries with tableVotes "servers": ${recoveriesWithServers}.`);
say(`Writes lost without a recovery: ${lostWithoutRecovery}.`);
say(`${SLEEPING_GROUPS} groups asleep for an hour: ${costs.join(", ")}; ${sleeping.woke} served again afterwards.`);
if (options.has("json")) {
  const summary = { rows, recoveriesWithServers, lostWithoutRecovery, sleeping, passed, seconds };
  process.stdout.write(`${JSON.stringify(summary)}\n`);
}
process.exitCode = passed ? 0 : 1;
