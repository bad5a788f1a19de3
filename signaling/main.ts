#!/usr/bin/env node
/**
 * The `tabring` command. It starts a server (`cli/serve.ts`), or runs a subcommand such as `tabring export`
 * (`cli/command-line.ts`). Each loads only its own code, because loading takes most of the time of a start.
 */

import { createRequire } from "node:module";
import { commandsHelp, findCommand, runAndExit } from "../cli/command-line.ts";
import { fail, say } from "../cli/process-output.ts";

async function main(): Promise<void> {
  const args = process.argv.slice(2);
  const command = findCommand(args);
  if (command !== undefined && command.name !== "help") return runAndExit(command);
  if (command !== undefined || args.includes("--help") || args.includes("-h"))
    return say(`${(await import("../cli/settings.ts")).HELP}\n\n${await commandsHelp()}`);
  if (args.includes("--version") || args.includes("-v"))
    return say((createRequire(import.meta.url)("tabring/package.json") as { version: string }).version);
  await (await import("../cli/serve.ts")).serve(args);
}

// Keep serving if the output pipe is closed (`npm start | head`) or the output goes to a full disk.
for (const stream of [process.stdout, process.stderr]) stream.on("error", () => {});
main().catch(fail);
