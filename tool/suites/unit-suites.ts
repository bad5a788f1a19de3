/**
 * Assigns each unit test file to a suite: "quick" runs in `npm test`, "rest" in `npm run test:rest`, and "long" only in
 * `npm run test:long`. A file that no list names belongs to "rest", so CI runs it and `npm test` does not grow.
 */

import { readdirSync } from "node:fs";
import { fileURLToPath } from "node:url";

export type Suite = "quick" | "rest" | "long";

/** Prefixes of the paths that `npm test` runs: the protocol, and the path that an application's data takes. */
export const QUICK = [
  // These layers are synchronous, so most of their tests take milliseconds.
  "src/base/",
  "src/core/",
  "src/reconcile/",
  "src/host/wire/frame.test.ts",
  "src/host/wire/link.test.ts",
  // Tests of whole stores and servers cost more, so each file is chosen by name.
  "src/server/http/signaling.test.ts",
  "src/server/http/http-server.test.ts",
  "src/server/store-server.test.ts",
  "src/client/bindings/checks/check.test.ts",
  "src/client/bindings/crdt.test.ts",
  "src/client/bindings/edited-value.test.ts",
  "src/host/browser/indexeddb-storage.test.ts",
  "src/host/driver/driver.test.ts",
  "src/host/driver/journal.test.ts",
  "src/client/offline/drafts.test.ts",
  "src/client/offline/guesses.test.ts",
  "src/client/offline/guest-outbox.test.ts",
  "src/client/store/access/scopes.test.ts",
  "src/client/store/access/sessions.test.ts",
  "src/client/store/buckets/delete.test.ts",
  "src/client/store/buckets/guest-buckets.test.ts",
  "src/client/store/buckets/live-bucket.test.ts",
  "src/client/store/buckets/plain-bucket.test.ts",
  "src/client/store/faults.test.ts",
  "src/client/store/store.test.ts",
  "src/client/store/tables/table-calls.test.ts",
  "src/sim/stores/edits/",
  // The rules for the source.
  "tool/checks/",
];

/** Prefixes of the paths of slow tests that rarely break. A single test joins them with `@long` in its title. */
export const LONG = [
  "app/lab/assignments/break-it.test.ts",
  "app/lab/assignments/pictures.test.ts",
  "app/lab/exercises/grade.test.ts",
  "app/lab/exercises/ladder/strictness.test.ts",
  "app/lab/exercises/limits.test.ts",
  "app/lab/exercises/nodes/systematic.test.ts",
  "app/lab/exercises/sandbox/hidden-names.test.ts",
  "app/lab/exercises/strictness.test.ts",
  "e2e/node/aws-cli.test.ts",
  "e2e/node/backup-script.test.ts",
  "e2e/node/move.test.ts",
  "app/lab/model/views/request-waterfall.test.ts",
  "app/lab/model/worlds/seed-world.test.ts",
  "app/lab/model/worlds/simulated-world.test.ts",
  "src/sim/paper/figures/",
  "src/sim/capacity/capacity-load.test.ts",
  "src/sim/exhaustive/horizon-model.test.ts",
  "src/sim/exhaustive/small-world.test.ts",
  "src/sim/idle-cost.test.ts",
  "src/sim/light-clients-swarm.test.ts",
  "src/sim/mutants/run-unit-test.test.ts",
  "src/sim/run-pool.test.ts",
  "src/sim/swarm.test.ts",
  "src/sim/tables/table-workload.test.ts",
  "src/sim/thousand-visitors.test.ts",
  "src/client/store/buckets/list-costs.test.ts",
  "src/client/store/large-ring.test.ts",
  "src/client/store/slow-background.test.ts",
  "src/sim/stores/application/busy-edits.test.ts",
  "src/sim/stores/application/ending.test.ts",
  "src/sim/stores/years/years.test.ts",
  "src/host/wire/recent-writes-bytes.test.ts",
  "src/host/wire/tree-exchange-bytes.test.ts",
];

export function suiteOf(path: string): Suite {
  const isIn = (prefixes: readonly string[]): boolean => prefixes.some((prefix) => path.startsWith(prefix));
  if (isIn(LONG)) return "long";
  // The first test in a browser costs a start of Chromium and a second compilation of the library.
  return isIn(QUICK) && !path.endsWith(".browser.test.ts") ? "quick" : "rest";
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
