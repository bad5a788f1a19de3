/**
 * `npm start`: installs missing packages, builds the demo if its sources are newer than the last build, and becomes
 * the server, which prints the address and the invite link. Arguments after `npm start --` are passed to the server
 * (`--port 9000`, `--https`, see `--help`).
 */

import { readdirSync, statSync } from "node:fs";
import { join } from "node:path";
import { installPackages, requireNode, root, runTool } from "./tool/packages.mjs";

/**
 * When the newest file or folder under `path` was written; 0 if there is none. Tests and earlier builds do not
 * count.
 */
function newestMs(path) {
  const stat = statSync(path, { throwIfNoEntry: false });
  if (stat === undefined || /\.test\.ts$/.test(path)) return 0;
  if (!stat.isDirectory()) return stat.mtimeMs;
  // A folder's own time changes when a file in it is deleted.
  return readdirSync(path)
    .filter((name) => name !== "dist" && name !== "node_modules")
    .reduce(
      (newest, name) => Math.max(newest, newestMs(join(path, name))),
      path === join(root, "app") ? 0 : stat.mtimeMs,
    );
}

requireNode();
await installPackages();

const builtMs = newestMs(join(root, "app", "dist", "index.html"));
const sources = ["app", "src", "package-lock.json", "package.json"].map((name) => join(root, name));
if (sources.some((source) => newestMs(source) > builtMs)) {
  console.log("Building the demo …");
  const { code } = await runTool("vite/bin/vite.js", ["build", "app", "--logLevel", "warn"]);
  if (code !== 0) {
    console.error("The demo could not be built; see above.");
    process.exit(1);
  }
}

// So the shop is still there when all tabs were closed, phones reach it, and its tabs can show a vote among themselves.
// A later flag of the same name wins.
process.argv.splice(2, 0, "--keep", "--host", "0.0.0.0", "--table-votes", "shared");
// The server runs in this same process, so that Ctrl-C reaches it once and directly.
const server = join(root, "signaling", "main.ts");
process.argv[1] = server;
const { tsImport } = await import("tsx/esm/api");
await tsImport("./signaling/main.ts", import.meta.url);
