/** What a measurement has started. `close` undoes it in the opposite order, even if only a part was set up. */

import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";

export class Scope {
  readonly #undo: (() => Promise<unknown>)[] = [];
  #closing: Promise<void> | undefined;

  /** What is started after `close`, by work that ran out of time, is undone at once. */
  defer(undo: () => Promise<unknown>): void {
    this.#undo.push(undo);
    if (this.#closing !== undefined) void this.close();
  }

  async folder(name: string): Promise<string> {
    const folder = await mkdtemp(join(tmpdir(), `tabring-bench-${name}-`));
    this.defer(() => rm(folder, { recursive: true, force: true, maxRetries: 5 }));
    return folder;
  }

  /** May be called again while it runs: by a signal, and then by the code that failed because of it. */
  close(): Promise<void> {
    return (this.#closing = Promise.resolve(this.#closing).then(async () => {
      for (let each = this.#undo.pop(); each !== undefined; each = this.#undo.pop())
        await each().catch((error: unknown) => process.stderr.write(`Not cleaned up: ${String(error)}\n`));
    }));
  }
}
