/**
 * The flags with which the test commands start Node. Tests, seeds and compilers allocate many short-lived objects, and
 * run most functions too briefly to repay their optimization. These flags save a fifth to a third of the CPU time.
 * Newer versions of Node have a cheaper compiler, and lack the last flag.
 *
 * This file is JavaScript because `test.mjs` loads it before any package is installed.
 */
export const ENGINE_FLAGS = [
  "--min-semi-space-size=64",
  "--max-semi-space-size=64",
  ...(process.versions.node.startsWith("20.") ? ["--interrupt-budget=1000000"] : []),
];
