/** `npm run example NAME`: serves an application from `examples/` with Vite, passing on flags. */

import { existsSync, readdirSync } from "node:fs";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { installPackages, requireNode, root } from "./packages.mjs";

const FLAGS = { host: "lets phones on this network open the example", port: "sets the port, as in --port 3000" };
/** The links of boards name this port, so it has to be the same at every start. */
const KANBAN_SEED_PORT = 8788;

requireNode();
const examples = join(root, "examples");
const names = readdirSync(examples).filter((name) => existsSync(join(examples, name, "index.html")));
const [name, ...flags] = process.argv.slice(2);
if (["login", "board", "starter"].includes(name)) {
  console.error('The starter has replaced the examples "login" and "board". It runs in a folder of its own:');
  console.error("  npm install\n  npx tabring create ../my-app");
  process.exit(2);
}
if (!names.includes(name)) {
  console.error(`Name one of the examples: ${names.join(", ")}. For instance: npm run example todo -- --host`);
  for (const [flag, use] of Object.entries(FLAGS)) console.error(`  --${flag}  ${use}`);
  process.exit(2);
}
await installPackages();
await import("./package/build-package.mjs");

// Run the server in this process, so that it receives Ctrl-C directly and only once.
process.chdir(join(examples, name));
const config = name === "kanban" ? await startSignalingApart() : "../vite.config.ts";
const program = join(root, "node_modules", "vite", "bin", "vite.js");
process.argv = [process.execPath, program, "--config", config, ...flags];
await import(pathToFileURL(program).href);

/** Runs the kanban as it would be deployed, with the signaling server on another origin. Returns Vite's config. */
async function startSignalingApart() {
  const { startServer } = await import("tabring/server");
  const host = flags.some((flag) => flag.startsWith("--host")) ? "0.0.0.0" : "localhost";
  const server = await startServer({ mailbox: true, host, port: KANBAN_SEED_PORT }).catch((error) => {
    console.error(error.message);
    process.exit(1);
  });
  process.env.VITE_SEED = `ws://${(server.network[0] ?? server.address).host}/signal`;
  console.log(`The signaling server with its mailbox is at ${process.env.VITE_SEED}.`);
  return "vite.config.ts";
}
