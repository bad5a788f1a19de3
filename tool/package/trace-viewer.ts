/** Builds `app/trace-viewer`, the page that `tabring trace` serves. */

import type { Plugin } from "vite";
import { buildLocalPage } from "./local-page.ts";

/** A trace never opens these panels (`panels.ts`), which would bring the simulator's workloads and Yjs with them. */
const UNUSED_PANELS = /[\\/](Carts|SideBySide)Panel\.svelte$/;

const withoutUnusedPanels: Plugin = {
  name: "without-unused-panels",
  enforce: "pre",
  load: { filter: { id: UNUSED_PANELS }, handler: () => "<!-- Not in the trace viewer. -->" },
};

/** Returns the paths of the modules that the page contains, for their licences. */
export function buildTraceViewer(outDir: string): Promise<string[]> {
  return buildLocalPage("app/trace-viewer", outDir, [withoutUnusedPanels]);
}
