/**
 * Runs the server's command line in a child process, for tests and benchmarks. Unlike a server in the test's own
 * process, it can be killed, and an uncaught error ends it as it would in production.
 */

import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { rename, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { fileURLToPath, pathToFileURL } from "node:url";

const ROOT = fileURLToPath(new URL("../../..", import.meta.url));
/** A bundle starts four times as fast as the sources. It must be inside the repository to find `node_modules`. */
const BUNDLE = join(ROOT, "test-results", "server.mjs");
let bundling: Promise<void> | undefined;

async function bundle(): Promise<void> {
  const { build } = await import("esbuild");
  // Write to a temporary file and rename it, because another test process may be starting the bundle right now.
  const outfile = `${BUNDLE}.${process.pid}.mjs`;
  const entryPoints = [join(ROOT, "signaling/main.ts")];
  await build({ entryPoints, outfile, bundle: true, packages: "external", platform: "node", format: "esm" });
  await rename(outfile, BUNDLE);
}

export class ChildServer {
  readonly process: ChildProcess;
  /** The server's standard output so far. */
  output = "";
  /** The server's standard error so far. */
  errors = "";
  readonly #ended: Promise<number | null>;

  /** Starts the server with these arguments. Use {@link printed} to wait until it is ready. */
  static async launch(args: readonly string[], nodeFlags: readonly string[] = []): Promise<ChildServer> {
    await (bundling ??= bundle());
    return new ChildServer([...nodeFlags, BUNDLE, ...args]);
  }

  /** Like {@link launch}, but first runs the code `preload`, which can make system calls fail. Saves it in `folder`. */
  static async start(folder: string, args: readonly string[], preload = ""): Promise<ChildServer> {
    const path = join(folder, "preload.mjs");
    await writeFile(path, preload);
    return ChildServer.launch(args, ["--import", pathToFileURL(path).href]);
  }

  /** Runs Node with these arguments, for a server other than Tabring's. */
  constructor(args: readonly string[], cwd = ROOT, variables: NodeJS.ProcessEnv = {}) {
    const { PORT: _, ...env } = process.env;
    this.process = spawn(process.execPath, args, {
      cwd,
      env: { ...env, ...variables },
      stdio: ["ignore", "pipe", "pipe"],
    });
    this.process.stdout?.setEncoding("utf8").on("data", (text: string) => (this.output += text));
    this.process.stderr?.setEncoding("utf8").on("data", (text: string) => (this.errors += text));
    // An interrupted test run never reaches its cleanup code.
    const kill = (): void => void this.process.kill("SIGKILL");
    process.once("exit", kill);
    this.#ended = once(this.process, "close").then(([code]) => {
      process.off("exit", kill);
      return code as number | null;
    });
  }

  get running(): boolean {
    return this.process.exitCode === null && this.process.signalCode === null;
  }

  /** Waits until the output matches `pattern`, and returns the first group. Throws if the server exits first. */
  async printed(pattern: RegExp): Promise<string> {
    for (let hasEnded = false; ;) {
      const found = pattern.exec(this.output)?.[1];
      if (found !== undefined) return found;
      if (hasEnded) throw new Error(`The server exited before printing ${pattern}:\n${this.output}${this.errors}`);
      const more = once(this.process.stdout!, "data").then(() => false);
      hasEnded = await Promise.race([more, this.#ended.then(() => true)]);
    }
  }

  /** Waits until the server has printed its own cluster's invite link, and returns the link. */
  invite(): Promise<string> {
    return this.printed(/Invite: (\S+)\s/);
  }

  /** Sends the signal, if there is one, and resolves with the exit code when the server has exited. */
  ended(signal?: NodeJS.Signals): Promise<number | null> {
    if (signal !== undefined) this.process.kill(signal);
    return this.#ended;
  }
}
