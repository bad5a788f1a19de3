/** Runs one seed of any workload, for the command line and its workers. */

import type { SeedOrder, SeedReport } from "./seed-order.ts";

/**
 * These workloads run whole stores, which are asynchronous and lie above the simulator's layer. The commands therefore
 * load them by name, and only when they are asked for.
 */
const WHOLE_STORES: Readonly<Record<string, string>> = {
  restores: "../server/table-history/testing/restore-seed.ts",
  application: "./stores/application/application-seed.ts",
  edits: "./stores/application/application-seed.ts",
  days: "./stores/days/days-seed.ts",
};

const moduleOf = ({ workloads = [] }: SeedOrder["options"]): string | undefined =>
  workloads === "mixed" ? undefined : workloads.map((name) => WHOLE_STORES[name]).find(Boolean);

export const hasWholeStores = (options: SeedOrder["options"]): boolean => moduleOf(options) !== undefined;

export async function runAnyOrder(order: SeedOrder): Promise<SeedReport> {
  const path = moduleOf(order.options);
  if (path === undefined) return (await import("./seed-order.ts")).runOrder(order);
  const workload = (await import(path)) as { runOrder(order: SeedOrder): Promise<SeedReport> };
  return workload.runOrder(order);
}
