/**
 * All figures of the paper that this project reproduces, as plain data for the lab's page: figure 4
 * (latencies over days), figure 5 (durability and latency), figure 6 (nodes out of balance), figure 8
 * (placements), table 2 (coordination), and the versions of section 6.3. Everything is simulated, so the same
 * parameters give the same figures on every machine.
 */

import { type CoordinationFigures, PAPER_TABLE_2, measureCoordination } from "./coordination.ts";
import { type Imbalance, type Point, measureFigure8, measureImbalance } from "./balance.ts";
import { type Latency, type Loss, measureDurability } from "./durability.ts";
import { type LatencyFigures, measureLatencies } from "./latencies.ts";
import { PAPER_VERSIONS, type VersionFigures, measureVersions } from "./versions-read.ts";

export interface PaperParameters {
  /** The number of days to simulate for figure 4. */
  readonly days: number;
  /** The simulated seconds over which versions are counted for section 6.3. */
  readonly watchedSeconds: number;
  /** The number of clusters for each placement. */
  readonly clusters: number;
  readonly seed: number;
  /** For figure 5: seconds of simulated load, and the number of trials in which everything crashes. */
  readonly seconds: number;
  readonly trials: number;
  /** The number of requests to measure for table 2. */
  readonly requests: number;
}

export interface PaperResults {
  readonly command: string;
  readonly parameters: PaperParameters;
  readonly figure4: LatencyFigures;
  readonly versions: VersionFigures;
  readonly paperVersions: typeof PAPER_VERSIONS;
  readonly figure5: readonly Latency[];
  readonly losses: readonly Loss[];
  readonly figure6: readonly Imbalance[];
  readonly figure8: readonly Point[];
  readonly table2: readonly CoordinationFigures[];
  readonly paperTable2: typeof PAPER_TABLE_2;
}

export const paperParameters: PaperParameters = {
  days: 3,
  watchedSeconds: 60,
  clusters: 4,
  seed: 1,
  seconds: 10,
  trials: 2,
  requests: 4_000,
};

export function measurePaperResults(parameters: PaperParameters): PaperResults {
  const { days, watchedSeconds, clusters, seed, seconds, trials, requests } = parameters;
  const { latencies, losses } = measureDurability(seed, seconds, trials);
  return {
    command: "npm run paper:results",
    parameters,
    figure4: measureLatencies(seed, days),
    versions: measureVersions(seed, watchedSeconds),
    paperVersions: PAPER_VERSIONS,
    figure5: rounded(latencies),
    losses,
    figure6: rounded(measureImbalance(clusters)),
    figure8: rounded(measureFigure8(clusters).byBytes),
    table2: rounded(
      (["server-driven", "client-driven"] as const).map((way) => measureCoordination(way, requests, seed)),
    ),
    paperTable2: PAPER_TABLE_2,
  };
}

/** Returns a copy of the data with all numbers rounded to three decimal places. */
export function rounded<Data>(data: Data): Data {
  const round = (_: string, value: unknown): unknown =>
    typeof value === "number" ? Math.round(value * 1_000) / 1_000 : value;
  return JSON.parse(JSON.stringify(data, round)) as Data;
}

/** The contents of the file that the lab draws from: JSON with one figure per line. */
export function formatResults(results: PaperResults): string {
  const lines = Object.entries(results).map(([name, value]) => `${JSON.stringify(name)}:${JSON.stringify(value)}`);
  return `{\n${lines.join(",\n")}\n}\n`;
}
