/** Builds a page that a command serves over loopback. */

import { svelte } from "@sveltejs/vite-plugin-svelte";
import { type Plugin, type Rolldown, build } from "vite";
import { CSS_TARGET } from "../browsers/minimum-versions.ts";
import { ROOT } from "./syntax.ts";

/** Returns the paths of the modules that the page contains, for their licences. */
export async function buildLocalPage(folder: string, outDir: string, plugins: Plugin[] = []): Promise<string[]> {
  const { output } = (await build({
    configFile: false,
    root: ROOT + folder,
    base: "./",
    publicDir: false,
    logLevel: "warn",
    plugins: [...plugins, svelte({ configFile: `${ROOT}app/svelte.config.js` })],
    build: {
      outDir,
      emptyOutDir: true,
      target: "es2022",
      cssTarget: CSS_TARGET,
      assetsInlineLimit: 0,
      modulePreload: { polyfill: false },
      // The page is loaded over loopback, so one file is simpler than many, and no slower.
      chunkSizeWarningLimit: Infinity,
      rolldownOptions: {
        checks: { bundlerTimings: false, ineffectiveDynamicImport: false },
        output: { codeSplitting: false },
      },
    },
  })) as Rolldown.RolldownOutput;
  return output.flatMap((each) => (each.type === "chunk" ? each.moduleIds : []));
}
