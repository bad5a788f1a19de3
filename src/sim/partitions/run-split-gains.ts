/** `npm run tables:splits` prints the measurements of `split-gains.ts`. They do not depend on the computer. */

import { CommandLine } from "../run-arguments.ts";
import { CPU_COSTS, LOADS, groupsUnder, writesPerSecond } from "./split-gains.ts";

const CLUSTERS = [
  ["16 tabs", 0, 16],
  ["4 tabs", 0, 4],
  ["3 servers, 8 tabs", 3, 8],
  ["1 server, 8 tabs", 1, 8],
] as const;

new CommandLine("npm run tables:splits", process.argv.slice(2), { flags: [], values: [] });
const print = (...cells: string[]) =>
  process.stdout.write(
    `${cells
      .map((cell) => cell.padEnd(20))
      .join("")
      .trimEnd()}\n`,
  );

print(
  `Each request, message and disk transaction takes ${CPU_COSTS.eachMs} ms of CPU, ` +
    `plus ${CPU_COSTS.kibibyteMs} ms per KiB.`,
);
print("writes a second", "1 group", "2 groups", "4 groups");
for (const [name, servers, tabs] of CLUSTERS) {
  const rates = [1, 2, 4].map((groups) => writesPerSecond(servers, tabs, groups));
  print(name, ...rates.map((rate) => `${Math.round(rate)} (${(rate / rates[0]!).toFixed(2)}x)`));
}
print("\nGroups after a minute at four times splitAtWrites:");
for (const load of Object.keys(LOADS)) print(load, String(groupsUnder(load, 60)));
