/** Runs one seed of any workload, for the command line and its workers. */

import { type SeedOrder, type SeedReport, runOrder } from "./seed-order.ts";

/**
 * Seeds with restores run whole stores and the server's archive of tables, which are asynchronous and lie above the
 * simulator's layer. The commands therefore load them by name, and only when they are asked for.
 */
const RESTORES = "../../signaling/table-history/testing/restore-seed.ts";

export const hasRestores = ({ workloads }: SeedOrder["options"]): boolean =>
  workloads !== "mixed" && workloads?.includes("restores") === true;

export async function runAnyOrder(order: SeedOrder): Promise<SeedReport> {
  if (!hasRestores(order.options)) return runOrder(order);
  const restores = (await import(RESTORES)) as { runOrder(order: SeedOrder): Promise<SeedReport> };
  return restores.runOrder(order);
}
