/**
 * Puts the pages that the tests open into one folder: the built demo, and `store-page` under `store/`. Playwright
 * does this once before all tests. It also bundles the server, which then starts in a quarter of the time.
 */

import { existsSync } from "node:fs";
import { cp, rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { fileURLToPath } from "node:url";

const DEMO = fileURLToPath(new URL("../../../app/dist", import.meta.url));
export const TEST_PAGES = fileURLToPath(new URL("../../../test-results/pages", import.meta.url));
export const TEST_SERVER = fileURLToPath(new URL("../../../test-results/server.mjs", import.meta.url));

export async function buildServer(): Promise<void> {
  const { build } = await import("esbuild");
  await build({
    entryPoints: [fileURLToPath(new URL("../../../signaling/main.ts", import.meta.url))],
    outfile: TEST_SERVER,
    bundle: true,
    packages: "external",
    platform: "node",
    format: "esm",
  });
}

export default async function buildTestPages(): Promise<void> {
  if (!existsSync(join(DEMO, "index.html")))
    throw new Error('The demo is not built: run "npm run build" first ("npm test -- e2e" does both).');
  await rm(TEST_PAGES, { recursive: true, force: true });
  await cp(DEMO, TEST_PAGES, { recursive: true });
  await writeFile(join(TEST_PAGES, "empty.html"), '<!doctype html><link rel="icon" href="data:,">');
  await buildServer();
  const { build } = await import("vite");
  await build({
    root: fileURLToPath(new URL(".", import.meta.url)),
    base: "./",
    configFile: false,
    logLevel: "error",
    build: { outDir: join(TEST_PAGES, "store"), target: "es2022", modulePreload: { polyfill: false } },
  });
}
