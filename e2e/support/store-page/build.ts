/**
 * Assembles the pages that the tests open in one folder: the built demo, this folder's page under `store/`, and
 * the pages `notes/`, `login/`, `invited/`, `writes/`, `edits/`, `cart/` and `boards/`. Playwright runs this once
 * before all tests.
 */

import { existsSync } from "node:fs";
import { cp, rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { fileURLToPath } from "node:url";

const DEMO = fileURLToPath(new URL("../../../app/dist", import.meta.url));
export const TEST_PAGES = fileURLToPath(new URL("../../../test-results/pages", import.meta.url));
/** The pages that the tests with the tag `@smoke` open. Each page costs a build of the whole library. */
const SMOKE_PAGES = ["writes"];
const PAGES = [...SMOKE_PAGES, "store", "notes", "login", "invited", "edits", "cart", "boards"];

export default async function buildTestPages(): Promise<void> {
  if (!existsSync(join(DEMO, "index.html")))
    throw new Error('The demo is not built: run "npm run build" first ("npm test -- e2e" does both).');
  await rm(TEST_PAGES, { recursive: true, force: true });
  await cp(DEMO, TEST_PAGES, { recursive: true });
  await writeFile(join(TEST_PAGES, "empty.html"), '<!doctype html><link rel="icon" href="data:,">');
  const { build } = await import("vite");
  for (const name of process.env["TABRING_SUITE"] === "quick" ? SMOKE_PAGES : PAGES)
    await build({
      root: fileURLToPath(new URL(`../${name}-page`, import.meta.url)),
      base: "./",
      configFile: false,
      logLevel: "error",
      // Without a built package, the paths of tsconfig.json would give a page the entry point for Node.
      resolve: { alias: { tabring: fileURLToPath(new URL("../../../src/index.ts", import.meta.url)) } },
      build: { outDir: join(TEST_PAGES, name), target: "es2022", modulePreload: { polyfill: false } },
    });
}
