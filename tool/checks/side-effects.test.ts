/** A bundler drops a module whose exports are unused, unless `sideEffects` in `package.json` lists it. */

import { readFileSync } from "node:fs";
import { build } from "esbuild";
import { expect, test } from "vitest";
import { ROOT } from "../package/syntax.ts";

test("a bundle that only imports the inspector still listens for its shortcut", async () => {
  const stdin = { contents: `import "./src/inspector.ts";`, resolveDir: ROOT };
  const { outputFiles } = await build({ stdin, bundle: true, format: "esm", write: false, logLevel: "error" });
  expect(outputFiles[0]!.text.includes(`addEventListener("keydown", onKeyDown)`)).toBe(true);
});

test("each source file with a side effect is also listed in its compiled form", () => {
  const { sideEffects } = JSON.parse(readFileSync(`${ROOT}package.json`, "utf8")) as { sideEffects: string[] };
  const compiled = sideEffects.filter((path) => path.endsWith(".ts")).map((path) => `./dist${path.slice(1, -2)}js`);
  expect(compiled.filter((path) => !sideEffects.includes(path))).toEqual([]);
});
