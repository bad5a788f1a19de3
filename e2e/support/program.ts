/** A browser or one of its tools, in a process group of its own, so that one signal also ends its helper processes. */

import { type ChildProcess, spawn } from "node:child_process";
import { waitUntil } from "./tabs.ts";

const OUTPUT_LENGTH_MAX = 10_000;

export class Program {
  readonly #path: string;
  readonly #child: ChildProcess;
  readonly #ended: Promise<unknown>;
  #output = "";

  readonly #killGroup = (): void => {
    try {
      if (this.#child.pid !== undefined) process.kill(-this.#child.pid, "SIGKILL");
    } catch {
      // The group has ended already.
    }
  };

  constructor(path: string, args: readonly string[], env = process.env) {
    this.#path = path;
    this.#child = spawn(path, args, { env, detached: true, stdio: ["ignore", "pipe", "pipe"] });
    const record = (text: unknown) => void (this.#output = (this.#output + String(text)).slice(-OUTPUT_LENGTH_MAX));
    for (const stream of [this.#child.stdout, this.#child.stderr]) stream!.on("data", record);
    this.#child.on("error", record);
    this.#ended = new Promise((resolve) => this.#child.once("exit", resolve).once("error", resolve));
    process.once("exit", this.#killGroup);
  }

  /** Waits until the output matches, and returns the pattern's first group. */
  async printed(pattern: RegExp): Promise<string> {
    let found: string | undefined;
    const hasPrinted = () => (found = pattern.exec(this.#output)?.[1]) !== undefined || `It printed: ${this.#output}`;
    await waitUntil(hasPrinted, { what: `${this.#path} has started`, timeoutMs: 90_000 });
    return found!;
  }

  /** Lets the program clean up before it ends what is left of the group. */
  async stop(): Promise<void> {
    this.#child.kill("SIGTERM");
    await this.#ended;
    await this.kill();
  }

  async kill(): Promise<void> {
    this.#killGroup();
    process.off("exit", this.#killGroup);
    await this.#ended;
  }
}
