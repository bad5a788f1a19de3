/**
 * Builds what `tabring exercise`, `check` and `mark` load by path: the worker, with the exercises and the sandbox, and
 * the page that draws a history. No entry point imports them, and they need no further package.
 */

import { copyFileSync } from "node:fs";
import { createRequire } from "node:module";
import { join } from "node:path";
import { type Rolldown, build } from "vite";
import { buildLocalPage } from "./local-page.ts";
import { ROOT } from "./syntax.ts";

/** Returns the paths of the modules that both contain, for their licences. */
export async function buildChecker(outDir: string): Promise<string[]> {
  const { output } = (await build({
    configFile: false,
    root: ROOT,
    publicDir: false,
    logLevel: "warn",
    ssr: { noExternal: true },
    build: {
      ssr: `${ROOT}cli/checker/worker.ts`,
      outDir,
      emptyOutDir: true,
      target: "node26",
      rolldownOptions: {
        checks: { bundlerTimings: false, ineffectiveDynamicImport: false },
        output: { entryFileNames: "worker.js", codeSplitting: false, minify: true },
      },
    },
  })) as Rolldown.RolldownOutput;
  // The interpreter looks for this file beside its own code.
  const wasm = createRequire(import.meta.url).resolve("@jitl/quickjs-wasmfile-release-sync/wasm");
  copyFileSync(wasm, join(outDir, "emscripten-module.wasm"));
  return [...output[0].moduleIds, ...(await buildLocalPage("app/checker-page", join(outDir, "page")))];
}
