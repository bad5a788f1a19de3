/** Runs `npm start` as a newcomer does, in a copy of the repository in which nothing is installed or built. */

import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync } from "node:fs";
import { join } from "node:path";
import { USER_ENV } from "./folders.ts";
import { COMMAND_MS_MAX } from "./user-command.ts";

export async function checkFirstStart(clone: string): Promise<void> {
  const args = ["start.mjs", "--host", "127.0.0.1", "--port", "0"];
  const child = spawn(process.execPath, args, { cwd: clone, env: USER_ENV, timeout: COMMAND_MS_MAX });
  const closed = once(child, "close");
  child.once("exit", () => {
    // An npm that has stalled would outlive the child and keep its pipes open.
    if (child.killed) for (const stream of [child.stdout, child.stderr]) stream.destroy();
  });
  let output = "";
  const started = new Promise<void>((resolve) => {
    for (const stream of [child.stdout, child.stderr])
      stream.setEncoding("utf8").on("data", (text: string) => {
        output += text;
        if (output.includes("Ctrl-C stops")) resolve();
      });
  });
  try {
    await Promise.race([started, closed]);
    assert(!child.killed, `The demo did not start within ${COMMAND_MS_MAX / 1000} s:\n${output}`);
    const address = /^Start here: (\S+?)#\/start\?\S*secret=/m.exec(output)?.[1];
    assert(address !== undefined, `Check DEMO_PACKAGES in tool/packages.mjs. The demo did not start:\n${output}`);
    assert.doesNotMatch(output, /EBADENGINE|deprecat/i);
    assert.match(await (await fetch(address)).text(), /<title>Tabring/);
    assert(!existsSync(join(clone, "node_modules/vitest")), "The demo installed the test tools.");
  } finally {
    child.kill();
    await closed;
  }
}
