/** Builds the pages with Vite's defaults, from a checkout's package. */

import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { svelte } from "@sveltejs/vite-plugin-svelte";
import { build } from "vite";

const PAGES = {
  backups: "pages/backups.ts",
  buckets: "pages/buckets.ts",
  crdt: "pages/crdt.ts",
  files: "pages/files.ts",
  notes: "pages/notes.ts",
  platform: "pages/platform.ts",
  presence: "pages/presence.ts",
  react: "pages/react.ts",
  svelte: "pages/svelte.ts",
  tables: "pages/tables.ts",
  tanstack: "pages/tanstack.ts",
  yjs: "pages/yjs.ts",
  "y-webrtc": "../compare/pages/y-webrtc-features.js",
};
export type PageName = keyof typeof PAGES;

/** Another checkout and the peers have their own copies of these packages, and a page must have only one. */
const SHARED_PACKAGES = ["@tanstack/db", "react", "react-dom", "svelte", "y-protocols", "yjs"];
const EMPTY_PAGE = '<!doctype html><meta charset="utf-8"><link rel="icon" href="data:,">';

/**
 * Each page becomes `NAME.js`, which `empty.html` can import, and `index.html` is the fixture's page. `isReadable`
 * builds from the sources, with names and source maps, for a profile.
 */
export async function buildSite(outDir: string, checkout: string, isReadable: boolean): Promise<void> {
  const moduleOf = (name: string) => join(checkout, isReadable ? `src/${name}.ts` : `dist/src/${name}.js`);
  const input = Object.entries(PAGES).map(([name, path]) => [name, join(import.meta.dirname, path)] as const);
  await build({
    root: import.meta.dirname,
    configFile: false,
    logLevel: "error",
    plugins: [svelte({ configFile: false })],
    resolve: {
      alias: [
        { find: /^tabring$/, replacement: moduleOf("index") },
        { find: /^tabring\/(.+)/, replacement: moduleOf("$1") },
      ],
      dedupe: SHARED_PACKAGES,
    },
    build: {
      outDir,
      ...(isReadable && { minify: false, sourcemap: true }),
      rolldownOptions: { input: Object.fromEntries(input), output: { entryFileNames: "[name].js" } },
    },
  });
  await writeFile(join(outDir, "empty.html"), EMPTY_PAGE);
  await writeFile(join(outDir, "index.html"), `${EMPTY_PAGE}<script type="module" src="notes.js"></script>`);
}
