/** `npm run example NAME`: starts an application of `examples/` in Vite. Arguments after `--` are Vite's. */

import { existsSync, readdirSync } from "node:fs";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { installPackages, requireNode, root } from "./packages.mjs";

const FLAGS = { host: "lets phones in this network open it", port: "followed by a number, chooses the port" };

requireNode();
const examples = join(root, "examples");
const names = readdirSync(examples).filter((name) => existsSync(join(examples, name, "index.html")));
const [name, ...flags] = process.argv.slice(2);
if (!names.includes(name)) {
  console.error(`Name one of the examples: ${names.join(", ")}. For instance: npm run example todo -- --host`);
  for (const [flag, use] of Object.entries(FLAGS)) console.error(`  --${flag}  ${use}`);
  process.exit(2);
}
await installPackages();
await import("./package/build-package.mjs");

// Vite runs in this same process, so that Ctrl-C reaches it once and directly.
const vite = join(root, "node_modules", "vite", "bin", "vite.js");
process.chdir(join(examples, name));
process.argv = [process.execPath, vite, "--config", "../vite.config.ts", ...flags];
await import(pathToFileURL(vite).href);
