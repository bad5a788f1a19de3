/**
 * The simulator can replay a run only if the layers below the driver are synchronous and deterministic. This file
 * checks that they are synchronous. Oxlint bans clocks, timers and `Math.random` there (`.oxlintrc.json`), and
 * `src/core/tsconfig.json` hides the APIs of the DOM and of Node.
 */

import ts from "typescript";
import { expect, test } from "vitest";
import { type Files, files, isTest, readTree } from "./source-tree.ts";
import { everyNode, parse } from "./syntax-tree.ts";

const PURE = /^(src\/(base|core|reconcile|host\/wire|sim(?!\/stores\/))|app\/lab\/model)\/.*\.ts$/;
/** Command-line programs start processes and wait for them. */
const COMMAND = /^src\/sim\/([a-z-]+\/)*run(-[a-z]+)*\.ts$/;

/** Includes top-level `await` and `Promise` as a type, which the linter's rules do not cover. */
const isAsynchronous = (node: ts.Node): boolean =>
  node.kind === ts.SyntaxKind.AsyncKeyword ||
  node.kind === ts.SyntaxKind.AwaitKeyword ||
  ts.isAwaitExpression(node) ||
  (ts.isIdentifier(node) && node.text === "Promise");

function asynchronousCode(files: Files): string[] {
  const found: string[] = [];
  for (const [path, text] of files) {
    if (!PURE.test(path) || isTest(path) || COMMAND.test(path)) continue;
    // Parsing takes most of the time, and few files contain any of these words.
    if (!/\b(async|await|Promise)\b/.test(text)) continue;
    const source = parse(path, text);
    everyNode(source, (node) => {
      if (isAsynchronous(node)) found.push(`${path}:${source.getLineAndCharacterOfPosition(node.getStart()).line + 1}`);
    });
  }
  return found;
}

// Paper: D38.
test("the layers below the driver and the simulator use no promises, async or await", () => {
  for (const line of ["async function f() {}", "let p: Promise<void>;", "await x;", "for await (const x of y);"])
    expect(asynchronousCode(files({ "src/core/a.ts": `export {}; ${line}` })), line).toHaveLength(1);
  expect(asynchronousCode(files({ "src/core/a.ts": "const z = 'Promise'; // await" }))).toEqual([]);
  expect(asynchronousCode(files({ "src/host/driver/a.ts": "await x;", "src/core/a.test.ts": "await x;" }))).toEqual([]);
  expect(asynchronousCode(readTree())).toEqual([]);
});
