/**
 * `npm start`: installs the demo's packages, rebuilds the demo if its sources have changed, and starts the server,
 * which prints its address and the invite link. Arguments after `npm start --` are passed to the server, for example
 * `--port 9000`, `--https` or `--help`.
 */

import { join } from "node:path";
import { isDemoStale } from "./tool/demo-build.mjs";
import { installDemoPackages, requireNode, root, runTool } from "./tool/packages.mjs";

requireNode();
await installDemoPackages();

if (isDemoStale()) {
  console.log("Building the demo …");
  const env = { TABRING_OMIT_BROWSER_CHECK: "1" };
  const { code } = await runTool("vite/bin/vite.js", ["build", "app", "--logLevel", "warn"], { env });
  if (code !== 0) {
    console.error("The demo could not be built; see above.");
    process.exit(1);
  }
}

// These defaults keep the data of all shops after their tabs have closed, let phones connect, and give the tabs votes
// for tables. The user's flags come later, so they override the defaults.
process.argv.splice(2, 0, "--keep", "--mailbox", "--host", "0.0.0.0", "--table-votes", "shared");
// Run the server in this process, so that it receives Ctrl-C directly and only once.
const server = join(root, "signaling", "main.ts");
process.argv[1] = server;
const { tsImport } = await import("tsx/esm/api");
await tsImport("./signaling/main.ts", import.meta.url);
