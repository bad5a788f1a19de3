/** Builds the pages of `join` and `everyday` as an application would: with Vite's defaults, from the package. */

import { execFileSync } from "node:child_process";
import { writeFile } from "node:fs/promises";
import { join, relative } from "node:path";
import { build } from "vite";
import type { Scope } from "../scope.ts";

const ROOT = join(import.meta.dirname, "..", "..");
const SCRIPTS = {
  join: { tabring: "bench/join/tabring.ts", "y-webrtc": "bench/compare/pages/y-webrtc-join.js" },
  everyday: { tabring: "bench/everyday/tabring.ts", "y-webrtc": "bench/compare/pages/y-webrtc-everyday.js" },
};
const EMPTY_PAGE = `<!doctype html><link rel="icon" href="data:,">`;

export type Joiner = keyof typeof SCRIPTS.join;

/** `profile` builds from the sources, with names and source maps, and with the entry point at `/page.js`. */
export type Source = "package" | "sources" | "profile";

/** Returns the folder to serve. Beside the page, it has `/empty.html`, which runs no script. */
export async function buildJoinPage(
  scope: Scope,
  system: Joiner,
  source: Source,
  part: keyof typeof SCRIPTS = "join",
): Promise<string> {
  if (source === "package" && system === "tabring")
    execFileSync("npm", ["run", "--silent", "prepare"], { cwd: ROOT, stdio: ["ignore", 2, 2] });
  const [root, outDir] = [await scope.folder("sources"), await scope.folder("page")];
  const script = `<script type="module" src="${relative(root, join(ROOT, SCRIPTS[part][system]))}"></script>`;
  await writeFile(join(root, "index.html"), EMPTY_PAGE + script);
  const readable = { minify: false, sourcemap: true, rolldownOptions: { output: { entryFileNames: "page.js" } } };
  await build({
    root,
    configFile: false,
    logLevel: "error",
    resolve: { alias: { tabring: join(ROOT, source === "package" ? "dist/src/index.js" : "src/index.ts") } },
    build: { outDir, ...(source === "profile" && readable) },
  });
  await writeFile(join(outDir, "empty.html"), EMPTY_PAGE);
  return outDir;
}
