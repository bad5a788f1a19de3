/** Builds and serves the page of the benchmark. */

import { fileURLToPath } from "node:url";
import { build } from "vite";
import { type StaticFiles, serveStaticFiles } from "../e2e/support/static-files.ts";

/** Keeps names and writes source maps, for the profile. */
export async function buildPage(outDir: string): Promise<void> {
  await build({
    root: fileURLToPath(new URL(".", import.meta.url)),
    configFile: false,
    logLevel: "warn",
    build: {
      outDir,
      emptyOutDir: true,
      target: "es2022",
      minify: false,
      sourcemap: true,
      modulePreload: { polyfill: false },
    },
  });
}

/** Serves the folder on its own origin. Cross-origin isolation gives the tab its own process and a precise clock. */
export function serve(folder: string): Promise<StaticFiles> {
  return serveStaticFiles(folder, {
    "cross-origin-opener-policy": "same-origin",
    "cross-origin-embedder-policy": "require-corp",
  });
}
