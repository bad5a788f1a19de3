/** Builds `app/trace-viewer`, the page that `tabring trace` serves. */

import { svelte } from "@sveltejs/vite-plugin-svelte";
import { type Plugin, type Rolldown, build } from "vite";
import { CSS_TARGET } from "../browsers/minimum-versions.ts";
import { ROOT } from "./syntax.ts";

/** A trace never opens these panels (`panels.ts`), which would bring the simulator's workloads and Yjs with them. */
const UNUSED_PANELS = /[\\/](Quorum|Placements|Carts|SideBySide|Trees)Panel\.svelte$/;

const withoutUnusedPanels: Plugin = {
  name: "without-unused-panels",
  enforce: "pre",
  load: { filter: { id: UNUSED_PANELS }, handler: () => "<!-- Not in the trace viewer. -->" },
};

/** Returns the paths of the modules that the page contains, for their licences. */
export async function buildTraceViewer(outDir: string): Promise<string[]> {
  const { output } = (await build({
    configFile: false,
    root: `${ROOT}app/trace-viewer`,
    base: "./",
    publicDir: false,
    logLevel: "warn",
    plugins: [withoutUnusedPanels, svelte({ configFile: `${ROOT}app/svelte.config.js` })],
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
