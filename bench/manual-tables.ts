/** The table that docs/performance.md shows. `tables.ts` has the complete ones. */

import { type Measurement, rowsOf } from "./measurements.ts";
import { nameOf, several, table } from "./tables.ts";

const DRIVERS = 3;

/** One row for Tabring and one for each other library, all driven from three tabs. */
export function librariesOf(all: readonly Measurement[]): string {
  const ycsb = [
    ...rowsOf(all, "closed").map((row) => ({ ...row, ...row.tabring, system: "tabring" as const })),
    ...rowsOf(all, "peer"),
  ].filter((row) => row.drivers === DRIVERS);
  const converged = rowsOf(all, "converged").filter((row) => row.drivers === DRIVERS && row.perCall === 1);
  const live = rowsOf(all, "live").filter((row) => row.drivers === DRIVERS && row.system !== "floor");
  const best = (system: string, workload: string): number | undefined => {
    const rates = ycsb.filter((row) => row.system === system && row.workload === workload).map((row) => row.throughput);
    return rates.length === 0 ? undefined : Math.max(...rates);
  };
  return table(live, {
    library: ({ system }) => nameOf(system),
    "YCSB A / B, requests/s": ({ system }) => several(best(system, "a"), best(system, "b")),
    "visible in another tab, ms": (row) => row.p50Ms,
    "writes/s on all disks": ({ system }) => converged.find((row) => row.system === system)?.storedPerSecond,
  });
}
