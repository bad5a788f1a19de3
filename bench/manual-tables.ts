/** The few tables that docs/performance.md shows. `tables.ts` has the complete ones. */

import { type Measurement, rowsOf } from "./measurements.ts";
import { conditionsOf } from "./summary.ts";
import { bothEndpoints, nameOf, several, table } from "./tables.ts";

const DRIVERS = 3;

/** One row for Tabring and one for each other library, all driven from three tabs. */
function librariesOf(all: readonly Measurement[]): string {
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

/** Returns the tables, keyed by the titles of their markers in the page. */
export function manualTablesOf(all: readonly Measurement[]): Record<string, string> {
  return {
    Libraries: librariesOf(all),
    DynamoDB: table(rowsOf(all, "dynamodb"), {
      request: (row) => row.request,
      "in flight": (row) => row.inFlight,
      "requests/s, Tabring / dynalite": bothEndpoints("perSecond"),
      ratio: (row) => row.ratio,
      "server's CPU per request, µs": bothEndpoints("cpuMicros"),
    }),
    Rings: table(rowsOf(all, "ring"), {
      tabs: (row) => row.drivers,
      "requests/s": (row) => row.throughput,
      "CPU per request, µs": (row) => row.cpuMicrosPerRequest,
      "idle bytes/s per tab": (row) => row.idleBytes,
    }),
    "Large rings": table(rowsOf(all, "routed"), {
      members: (row) => row.nodes,
      "messages per request": (row) => row.request.messages,
      "idle bytes/s per member": (row) => row.idle.bytes,
      "one join, s": (row) => row.joinMs / 1_000,
    }),
    Lists: table(rowsOf(all, "lists"), {
      "other keys": (row) => row.otherKeys,
      "first list, ms": (row) => row.firstMs,
      "later lists, ms": (row) => row.laterMs,
    }),
    Conditions: conditionsOf(all),
  };
}
