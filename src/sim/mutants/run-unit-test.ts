/**
 * `tsx run-unit-test.ts FILE TITLE TREE [PATCHED...]`; `run-mutated.ts` starts it in the project's root.
 *
 * Runs the tests of FILE whose titles contain TITLE, and loads the PATCHED files from TREE instead of `src`. Prints a
 * report like `run-to-failure.ts`. If no test ran, it prints only the reason, because that says nothing about a mutant.
 */

import { readFileSync } from "node:fs";
import { resolve } from "node:path";
import { createVitest } from "vitest/node";
import type { SeedsReport } from "./run-to-failure.ts";

const [file = "", title = "", tree = "", ...patched] = process.argv.slice(2);
const texts = new Map(patched.map((path) => [resolve("src", path), readFileSync(resolve(tree, path), "utf8")]));
// The projects of `vitest.config.ts` do not inherit a plugin from here, so this repeats what tests in Node need.
const vitest = await createVitest(
  {
    config: false,
    // The cache goes by the files on disk, and would return a module without its patch.
    fsModuleCache: false,
    watch: false,
    reporters: [{}],
    // Unlike a forked worker, a thread ends when this process is killed at its time limit.
    pool: "threads",
    testNamePattern: title.replace(/[^\w ]/g, "\\$&"),
    testTimeout: 120_000,
    restoreMocks: true,
    unstubGlobals: true,
    setupFiles: ["./tool/checks/property-tests.setup.ts"],
    provide: { propertySeed: 2_007, isFullSize: true },
  },
  {
    resolve: { tsconfigPaths: true },
    plugins: [{ name: "mutant", enforce: "pre", load: (id) => texts.get(resolve(id)) }],
  },
);
const { testModules } = await vitest.runTestSpecifications([
  vitest.getRootProject().createSpecification(resolve("src", file)),
]);
await vitest.close();

const results = testModules.flatMap(({ children }) => [...children.allTests()].map((test) => test.result()));
const failed = results.flatMap(({ state, errors }) =>
  state === "failed" ? [{ seed: 0, invariant: "test", message: errors[0]?.message ?? "" }] : [],
);
if (failed.length > 0 || results.some(({ state }) => state === "passed"))
  process.stdout.write(`${JSON.stringify({ seeds: 1, failed } satisfies SeedsReport)}\n`);
else {
  const reason = testModules[0]?.errors()[0]?.message.split("\n")[0] ?? `"${title}" is missing or was skipped`;
  process.stdout.write(`no test of ${file} ran: ${reason}\n`);
  process.exitCode = 1;
}
