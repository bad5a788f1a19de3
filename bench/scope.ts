/** The resources that a measurement has started. `close` releases them in reverse order, even after a partial setup. */

import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";

export class Scope {
  readonly #undo: (() => Promise<unknown>)[] = [];
  #closing: Promise<void> | undefined;

  /** A resource that is registered after `close`, by work that timed out, is released immediately. */
  defer(undo: () => Promise<unknown>): void {
    this.#undo.push(undo);
    if (this.#closing !== undefined) void this.close();
  }

  async folder(name: string): Promise<string> {
    const folder = await mkdtemp(join(tmpdir(), `tabring-bench-${name}-`));
    this.defer(() => rm(folder, { recursive: true, force: true, maxRetries: 5 }));
    return folder;
  }

  /**
   * May be called again while it runs: first by a signal handler, then by the code that failed because of the signal.
   */
  close(): Promise<void> {
    return (this.#closing = Promise.resolve(this.#closing).then(async () => {
      for (let each = this.#undo.pop(); each !== undefined; each = this.#undo.pop())
        await each().catch((error: unknown) => process.stderr.write(`Not cleaned up: ${String(error)}\n`));
    }));
  }
}
