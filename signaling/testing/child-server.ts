/**
 * For tests: the server in a process of its own, started as people start it, so that an uncaught error ends it here
 * too.
 */

import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { fileURLToPath, pathToFileURL } from "node:url";
import { build } from "esbuild";

const ROOT = fileURLToPath(new URL("../..", import.meta.url));
/** In the project, so that it finds its packages; one for each process of the test runner. */
const BUNDLE = join(ROOT, "test-results", `child-server-${process.env["VITEST_POOL_ID"]}.mjs`);
/** A bundle starts in a quarter of the time. */
let bundling: Promise<unknown> | undefined;

export class ChildServer {
  readonly process: ChildProcess;
  /** What it has printed so far. */
  output = "";
  errors = "";
  readonly #ended: Promise<number | null>;

  /** `preload`: code of a module that runs before the server, to make system calls fail. It is stored in `folder`. */
  static async start(folder: string, args: readonly string[], preload = ""): Promise<ChildServer> {
    const path = join(folder, "preload.mjs");
    await writeFile(path, preload);
    await (bundling ??= build({
      entryPoints: [join(ROOT, "signaling/main.ts")],
      outfile: BUNDLE,
      bundle: true,
      packages: "external",
      platform: "node",
      format: "esm",
    }));
    return new ChildServer(["--import", pathToFileURL(path).href, BUNDLE, ...args]);
  }

  private constructor(args: readonly string[]) {
    const { PORT: _, ...env } = process.env;
    this.process = spawn(process.execPath, args, { cwd: ROOT, env, stdio: ["ignore", "pipe", "pipe"] });
    this.process.stdout?.on("data", (text: Buffer) => (this.output += text.toString()));
    this.process.stderr?.on("data", (text: Buffer) => (this.errors += text.toString()));
    this.#ended = once(this.process, "close").then(([code]) => code as number | null);
  }

  /** Resolves with the first group of `pattern` as soon as the server has printed a match. */
  async printed(pattern: RegExp): Promise<string> {
    for (;;) {
      const found = pattern.exec(this.output)?.[1];
      if (found !== undefined) return found;
      if (this.process.exitCode !== null) throw new Error(`The server ended. It said:\n${this.output}${this.errors}`);
      await Promise.race([once(this.process.stdout!, "data"), this.#ended]);
    }
  }

  /** Its exit code, once it has ended by itself or after the signal. */
  ended(signal?: NodeJS.Signals): Promise<number | null> {
    if (signal !== undefined) this.process.kill(signal);
    return this.#ended;
  }
}
