/**
 * Measures a figure of the paper with the real nodes of this store, and prints it as text or, with `--json`, as
 * data. The same seeds give the same figures everywhere.
 *
 *   npm run paper:balance -- --seeds 16                            figures 6 and 8: how evenly load is placed
 *   npm run paper:coordination -- --requests 20000 --seed 1        table 2: clients or servers coordinate
 *   npm run paper:durability -- --seed 1 --seconds 40 --trials 10  figure 5: what durable writes cost
 *   npm run paper:latencies -- --seed 1 --days 3                   figure 4: latencies by day and night
 *   npm run paper:versions -- --seed 1 --seconds 60                section 6.3: versions that reads see
 *   npm run paper:results                                          all of them, for the lab; takes some minutes
 */

import { writeFileSync } from "node:fs";
import { fileURLToPath } from "node:url";
import { formatFigure8, formatImbalance, measureFigure8, measureImbalance, verdictOf } from "./balance.ts";
import { PAPER_TABLE_2, formatCoordination, measureCoordination } from "./coordination.ts";
import { formatDurability, measureDurability } from "./durability.ts";
import { formatLatencies, measureLatencies } from "./latencies.ts";
import { formatResults, measurePaperResults, paperParameters } from "./results.ts";
import { CommandLine } from "../../run-arguments.ts";
import { formatVersions, measureVersions } from "./versions-read.ts";

const RESULTS = "app/lab/paper/paper-results.json";
const [figure = "", ...words] = process.argv.slice(2);

/** Parses `--json` and numeric flags such as `--seed 5`. `numbers` gives each flag's default and maximum. */
function readFlags<Name extends string>(
  numbers: Readonly<Record<Name, readonly [usual: number, max: number]>>,
): Record<Name, number> & { readonly json: boolean } {
  const names = Object.keys(numbers) as Name[];
  const usage = names.map((name) => `[--${name} ${numbers[name][0]}]`).join(" ");
  const line = new CommandLine(`npm run paper:${figure} -- [--json] ${usage}`, words, {
    flags: ["json"],
    values: names,
  });
  const given = names.map((name) => [name, line.number(name, 1, numbers[name][1]) ?? numbers[name][0]]);
  return { ...(Object.fromEntries(given) as Record<Name, number>), json: line.has("json") };
}

function print(json: boolean, data: unknown, text: () => string): void {
  process.stdout.write(`${json ? JSON.stringify(data) : text()}\n`);
}

switch (figure) {
  case "balance": {
    const { json, seeds } = readFlags({ seeds: [16, 1_000] });
    const [figure8, imbalance] = [measureFigure8(seeds), measureImbalance(seeds)];
    const verdict = { bytes: verdictOf(figure8.byBytes), entries: verdictOf(figure8.byEntries) };
    const text = (): string => `${formatFigure8(figure8)}\n\n${formatImbalance(imbalance)}`;
    print(json, { figure8, verdict, imbalance }, text);
    break;
  }
  case "coordination": {
    const { json, requests, seed } = readFlags({ requests: [20_000, 1_000_000], seed: [1, 2 ** 31] });
    const ways = ["server-driven", "client-driven"] as const;
    const figures = ways.map((coordination) => measureCoordination(coordination, requests, seed));
    print(json, { figures, paper: PAPER_TABLE_2 }, () => formatCoordination(figures));
    break;
  }
  case "durability": {
    const { json, seed, seconds, trials } = readFlags({
      seed: [1, 1_000_000],
      seconds: [40, 1_000],
      trials: [10, 1_000],
    });
    const figures = measureDurability(seed, seconds, trials);
    print(json, figures, () => formatDurability(figures));
    break;
  }
  case "latencies": {
    const { json, seed, days } = readFlags({ seed: [1, 1_000_000], days: [3, 30] });
    const figures = measureLatencies(seed, days);
    print(json, figures, () => formatLatencies(figures));
    break;
  }
  case "versions": {
    const { json, seed, seconds } = readFlags({ seed: [1, 1_000_000], seconds: [60, 10_000] });
    const figures = measureVersions(seed, seconds);
    print(json, figures, () => formatVersions(figures));
    break;
  }
  case "results":
    writeFileSync(
      fileURLToPath(new URL(`../../../../${RESULTS}`, import.meta.url)),
      formatResults(measurePaperResults(paperParameters)),
    );
    process.stdout.write(`Written: ${RESULTS}\n`);
    break;
  default:
    process.stderr.write(`There is no figure "${figure}". Run one of the paper:... scripts of package.json.\n`);
    process.exitCode = 2;
}
