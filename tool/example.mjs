/** `npm run example NAME`: serves an application from `examples/` with Vite or its own server, passing on flags. */

import { existsSync, readdirSync } from "node:fs";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { installPackages, requireNode, root } from "./packages.mjs";

const FLAGS = { host: "lets phones on this network open the example", port: "sets the port, as in --port 3000" };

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

// Run the server in this process, so that it receives Ctrl-C directly and only once.
process.chdir(join(examples, name));
const hasOwnServer = existsSync("server.ts");
const program = hasOwnServer ? join(examples, name, "server.ts") : join(root, "node_modules", "vite", "bin", "vite.js");
if (hasOwnServer) {
  await (await import("vite")).build({ configFile: "../vite.config.ts", logLevel: "error" });
  (await import("tsx/esm/api")).register();
}
process.argv = [process.execPath, program, ...(hasOwnServer ? [] : ["--config", "../vite.config.ts"]), ...flags];
await import(pathToFileURL(program).href);
