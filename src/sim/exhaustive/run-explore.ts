/**
 * `npm run sim:explore -- [--tables] [--world NAME]... [--json] [--verify] [--budget SECONDS]`
 *
 * Searches every state of the worlds in `explored-worlds.ts` and `explored-table-worlds.ts`. `--tables` selects only
 * the table worlds, and `--world` selects worlds by name. If an invariant fails, the command prints a shortest schedule
 * that leads to the failure. The exit code is 1 if an invariant fails or a world is too large. `--verify` also takes
 * each node step from a second path, if there is one, and compares the results. This is slower, but checks that no two
 * different states are treated as one.
 *
 * `--budget` searches the worlds in random order until that time has passed. A search is abandoned after a quarter of
 * the budget, so that one large world cannot take it all. An abandoned search proves nothing, but is not a failure.
 */

import { Prng } from "../../base/prng.ts";
import { DynamoNode } from "../../core/dynamo-node.ts";
import { tableWorlds } from "./explored-table-worlds.ts";
import { exploredWorlds } from "./explored-worlds.ts";
import { type Explorable, type SearchOutcome, explore } from "./explorer.ts";
import { GroupWorld } from "./group-world.ts";
import { CommandLine } from "../run-arguments.ts";
import { SmallWorld } from "./small-world.ts";

const STATES_MAX = 16_000_000;
const LINE_CHARACTERS_MAX = 240;
const BUDGET_SHARE_PER_WORLD = 0.25;

interface Row extends Omit<SearchOutcome<unknown>, "violation" | "overflowed"> {
  readonly name: string;
  readonly violations: number;
  readonly seconds: number;
  readonly outOfTime: boolean;
}

interface Search {
  readonly name: string;
  readonly about: string;
  make(): Explorable<unknown, unknown> & { describePath(path: readonly unknown[]): readonly string[] };
}

const USAGE = "npm run sim:explore -- [--tables] [--world NAME]... [--json] [--verify] [--budget SECONDS]";
const options = new CommandLine(USAGE, process.argv.slice(2), {
  flags: ["tables", "json", "verify"],
  values: ["world", "budget"],
});
const isJson = options.has("json");
const verifiesMemory = options.has("verify");
const budgetMs = 1_000 * (options.number("budget", 1) ?? Infinity);
const ofTables = tableWorlds.map((world): Search => ({ ...world, make: () => new GroupWorld(world, verifiesMemory) }));
const ofBuckets = exploredWorlds.map((world): Search => ({
  ...world,
  make: () => new SmallWorld({ ...world, verifiesMemory, makeNode: (node) => new DynamoNode(node) }),
}));
const searches = options.has("tables") ? ofTables : [...ofBuckets, ...ofTables];
const chosen = options.list("world").map((name) => {
  const world = searches.find((known) => known.name === name);
  return world ?? options.fail(`--world must be one of ${searches.map((known) => known.name).join(", ")}`);
});
const out = (text: string): boolean => process.stdout.write(text);
const err = (text: string): boolean => process.stderr.write(text);

function run(named: Search): Row {
  const startedAt = performance.now();
  const deadline = Math.min(budgetMs, startedAt + budgetMs * BUDGET_SHARE_PER_WORLD);
  const world = named.make();
  let outOfTime = false;
  const shouldStop = (): boolean => (outOfTime = performance.now() > deadline);
  const outcome = explore(world, STATES_MAX, shouldStop);
  const { states, transitions, finals, depthMax, complete, overflowed, violation } = outcome;
  const seconds = Number(((performance.now() - startedAt) / 1_000).toFixed(1));
  if (overflowed && !outOfTime) err(`${named.name}: too many states, so nothing is proved. Make the world smaller.\n`);
  if (violation !== undefined) {
    err(`${named.name}: ${named.about}\n`);
    for (const line of world.describePath(violation.path))
      err(`${line.length > LINE_CHARACTERS_MAX ? `${line.slice(0, LINE_CHARACTERS_MAX - 3)}...` : line}\n`);
    const { error } = violation;
    err(`failed: ${error instanceof Error ? error.message : String(error)}\n`);
    err(`replay: npm run sim:explore -- --world ${named.name}\n`);
  }
  const violations = violation === undefined ? 0 : 1;
  return { name: named.name, states, transitions, finals, depthMax, complete, violations, seconds, outOfTime };
}

const columns = ["states", "transitions", "finals", "depthMax", "seconds"] as const;
const line = (name: string, cells: readonly string[], end: string): string =>
  `${name.padEnd(34)}${cells.map((cell) => cell.padStart(13)).join("")}  ${end}\n`;

if (!isJson) out(line("world", columns, ""));
const rows: Row[] = [];
const selected = chosen.length > 0 ? chosen : searches;
for (const named of budgetMs === Infinity ? selected : Prng.fromNumber(Date.now()).shuffled(selected)) {
  if (performance.now() > budgetMs) break;
  const row = run(named);
  rows.push(row);
  const end = row.complete
    ? "complete"
    : row.violations > 0
      ? "VIOLATED"
      : row.outOfTime
        ? "out of time"
        : "OVERFLOWED";
  if (!isJson)
    out(
      line(
        row.name,
        columns.map((column) => String(row[column])),
        end,
      ),
    );
}
const sum = (column: "states" | "transitions" | "finals" | "violations"): number =>
  rows.reduce((total, row) => total + row[column], 0);
const summary = {
  worlds: rows,
  states: sum("states"),
  complete: rows.length === selected.length && rows.every((row) => row.complete),
  outOfTime: rows.filter((row) => row.outOfTime).length,
  notReached: selected.length - rows.length,
  violations: sum("violations"),
};
const unfinished =
  budgetMs === Infinity ? "" : `; ${summary.outOfTime} worlds ran out of time, ${summary.notReached} were not reached`;
if (isJson) out(`${JSON.stringify(summary)}\n`);
else
  out(
    `${summary.states} distinct states, ${summary.complete ? "complete" : "NOT complete"}, ` +
      `${summary.violations} violations${unfinished}\n`,
  );
process.exitCode = rows.every((row) => row.complete || row.outOfTime) ? 0 : 1;
