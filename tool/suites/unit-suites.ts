/**
 * Assigns each unit test file to a suite: "quick" runs in `npm test`, "rest" in `npm run test:rest`, and "long" only in
 * `npm run test:long`. A file that neither list names is quick, unless it runs in a browser, so no file can fall
 * between the commands.
 */

import { readdirSync } from "node:fs";
import { fileURLToPath } from "node:url";

export type Suite = "quick" | "rest" | "long";

/** Prefixes of the paths that `npm test` leaves to `npm run test:rest`. */
export const REST = [
  // The demo, the lab and the paper's experiments.
  "app/",
  "src/lab/",
  "src/paper/",
  // Tests that start the server and the command line as processes.
  "cli/main.test.ts",
  "e2e/",
  // Tools, and tests that build the library or run the manual.
  "bench/",
  "tool/docs/page-snippets-compile.test.ts",
  "tool/docs/page-snippets-run.test.ts",
  "tool/docs/reference/",
  "tool/fuzz/",
  "tool/package/",
  "tool/site/",
  // React runs in two versions, each in a browser of its own.
  "src/bindings/react",
  // Slow tests of the library and the server: most files that take over 5 seconds.
  "signaling/node/retirement.test.ts",
  "signaling/node/server-clock.test.ts",
  "signaling/node/table-votes.test.ts",
  "signaling/rooms/vanishing-clients.test.ts",
  "signaling/storage/data-folder.test.ts",
  "signaling/storage/file-storage.test.ts",
  "signaling/storage/released-log/",
  "signaling/storage/snapshot.test.ts",
  "signaling/table-history/point-in-time.test.ts",
  "src/bindings/checks/",
  "src/bindings/tanstack/collection.test.ts",
  "src/bindings/yjs/yjs-guests.test.ts",
  "src/files/collection.test.ts",
  "src/files/device-first.test.ts",
  "src/sim/exhaustive/horizon-model.test.ts",
  "src/sim/exhaustive/small-world.test.ts",
  "src/sim/fence.test.ts",
  "src/sim/guests/guest-workload.test.ts",
  "src/sim/light-clients-swarm.test.ts",
  "src/sim/older-builds/",
  "src/store/access/scopes",
  "src/store/backup/archive.test.ts",
  "src/store/backup/restore-guests.test.ts",
  "src/store/backup/table-backup.test.ts",
  "src/store/buckets/bulk-calls.test.ts",
  "src/store/buckets/imports.test.ts",
  "src/store/buckets/long-clocks.test.ts",
  "src/store/buckets/short-lived-writers.test.ts",
  "src/store/large-keys.test.ts",
  "src/store/recorded-",
  "src/store/several-servers.test.ts",
  "src/store/slow-background.test.ts",
  "src/store/slow-lines.test.ts",
  "src/store/tables/slow-tables.test.ts",
  "src/store/tables/spare-seats.test.ts",
  "src/store/tables/table-costs.test.ts",
  "src/store/tables/table-partitions.test.ts",
  "src/testing/application/ending.test.ts",
  "src/testing/years/years.test.ts",
  "src/wire/codec.test.ts",
  "src/wire/guest-proof.test.ts",
  "src/wire/tree-exchange-bytes.test.ts",
];

/** Prefixes of the paths of slow tests that rarely break. This list takes precedence over `REST`. */
export const LONG = [
  "app/lab/assignments/break-it.test.ts",
  "app/lab/exercises/nodes/replication-strictness.test.ts",
  "app/lab/exercises/strictness.test.ts",
  "e2e/node/aws-cli.test.ts",
  "e2e/node/backup-script.test.ts",
  "e2e/node/move.test.ts",
  "src/lab/views/request-waterfall.test.ts",
  "src/lab/worlds/seed-world.test.ts",
  "src/lab/worlds/simulated-world.test.ts",
  "src/paper/figures/",
  "src/sim/run-pool.test.ts",
  "src/sim/swarm.test.ts",
  "src/sim/tables/table-workload.test.ts",
  "src/sim/thousand-visitors.test.ts",
  "src/store/buckets/list-costs.test.ts",
  "src/store/large-ring.test.ts",
  "src/wire/recent-writes-bytes.test.ts",
];

function suiteOf(path: string): Suite {
  const isIn = (prefixes: readonly string[]): boolean => prefixes.some((prefix) => path.startsWith(prefix));
  if (isIn(LONG)) return "long";
  // The first test in a browser costs a start of Chromium and a second compilation of the library.
  return isIn(REST) || path.endsWith(".browser.test.ts") ? "rest" : "quick";
}

/** The paths of all unit test files, relative to the repository root. */
export function unitTestFiles(folder = ""): string[] {
  const root = fileURLToPath(new URL("../..", import.meta.url));
  return readdirSync(root + folder, { withFileTypes: true }).flatMap((entry) => {
    if (/^(\..*|node_modules|dist|test-results)$/.test(entry.name)) return [];
    if (entry.isDirectory()) return unitTestFiles(`${folder}${entry.name}/`);
    return entry.name.endsWith(".test.ts") ? [folder + entry.name] : [];
  });
}

const SUITES_OF_COMMAND = new Map<string, readonly Suite[]>([
  ["quick", ["quick"]],
  ["rest", ["rest"]],
  ["all", ["quick", "rest"]],
]);

/** The files that a test command must not run. Without a command, as in `npx vitest`, every file may run. */
export function excludedFiles(command: string | undefined): string[] {
  if (command === undefined) return [];
  const suites = SUITES_OF_COMMAND.get(command);
  if (suites === undefined) throw new Error(`TABRING_SUITE must be quick, rest or all, but is "${command}".`);
  return unitTestFiles().filter((path) => !suites.includes(suiteOf(path)));
}
