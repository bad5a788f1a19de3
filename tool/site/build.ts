/**
 * Builds the documentation site into `tool/site/dist`: the manual, the API reference, and the demo with its lab. All
 * URLs are relative, so any static host can serve the result from any folder.
 *
 *   npm run docs:build   builds the site, and fails if a link or an anchor is dead
 *   npm run docs:dev     serves the site, and reloads a page of the manual when its file changes
 */

import { execFile } from "node:child_process";
import { readFileSync, readdirSync, rmSync, statSync, writeFileSync } from "node:fs";
import { promisify } from "node:util";
import { build, createServer } from "vitepress";
import { ENGINE_FLAGS } from "../../src/sim/engine-flags.mjs";
import { deadLinks } from "./dead-links.ts";
import { GENERATED, OUTPUT, ROOT } from "./paths.ts";
import { redirects } from "./redirects.ts";
import { generateReference } from "./reference.ts";

const SITE = `${ROOT}tool/site`;

/** Runs in a child process, so that it overlaps with TypeDoc. */
async function buildDemo(): Promise<void> {
  const args = ["node_modules/vite/bin/vite.js", "build", "app", "--outDir", `${ROOT}${GENERATED}/public/demo`];
  await promisify(execFile)(process.execPath, [...ENGINE_FLAGS, ...args], {
    cwd: ROOT,
    env: { ...process.env, VITE_MANUAL: "../docs/" },
  });
}

function assertNoDeadLinks(): void {
  const files = readdirSync(OUTPUT, { recursive: true, encoding: "utf8" })
    .map((path) => path.replaceAll("\\", "/"))
    .filter((path) => statSync(`${OUTPUT}/${path}`).isFile())
    .map((path) => [path, path.endsWith(".html") ? readFileSync(`${OUTPUT}/${path}`, "utf8") : ""] as const);
  const dead = deadLinks(new Map(files));
  if (dead.length > 0) throw new Error(`The site has dead links:\n${dead.join("\n")}`);
}

rmSync(ROOT + GENERATED, { recursive: true, force: true });
await Promise.all([buildDemo(), generateReference()]);

if (process.argv.includes("--dev")) {
  const server = await createServer(SITE);
  (await server.listen()).printUrls();
} else {
  await build(SITE);
  for (const [path, html] of redirects()) writeFileSync(`${OUTPUT}/${path}`, html);
  assertNoDeadLinks();
  console.log("The site is in tool/site/dist.");
}
