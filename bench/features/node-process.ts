/** Runs Node in a process of its own, and measures it. */

import { spawn } from "node:child_process";
import { once } from "node:events";
import type { Readable } from "node:stream";
import { text } from "node:stream/consumers";
import type { Rig, Sample } from "./trial.ts";

/** `maxRSS` would include the memory that the process shared with its parent until `exec`. */
const REPORT_MEMORY =
  'data:text/javascript,process.on("exit", () => ' +
  'process.getBuiltinModule("fs").writeSync(3, String(process.memoryUsage.rss())))';

/** Rejects unless the process exits with 0. */
export async function runNode(
  { scope }: Rig,
  args: readonly string[],
  env = {},
): Promise<Sample & { readonly output: string }> {
  const startedAt = performance.now();
  const child = spawn(process.execPath, ["--import", REPORT_MEMORY, ...args], {
    stdio: ["ignore", "pipe", "pipe", "pipe"],
    env: { ...process.env, ...env },
  });
  const closed = once(child, "close");
  scope.defer(async () => child.kill("SIGINT") && (await closed));
  const [output, errors, bytes] = await Promise.all(child.stdio.slice(1).map((stream) => text(stream as Readable)));
  await closed;
  if (child.exitCode !== 0) throw new Error(`The process exited with ${child.exitCode}. ${errors}${output}`);
  return { ms: performance.now() - startedAt, bytes: Number(bytes), output: output! };
}
