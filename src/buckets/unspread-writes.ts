/**
 * Writes of this store that fewer nodes have than they asked for. The store tries each of them again when more nodes
 * answer, with its operation id, so that it counts once. A later write of the same key takes its place.
 *
 * States of a write: waiting, under way, spread (it is forgotten).
 */

import { NotReadyError, QuorumError, TabringError } from "../base/errors.ts";
import type { Key, Millis } from "../core/protocol/identifiers.ts";
import type { PutOptions, PutResult } from "../api.ts";
import type { KeptWrite, RequestHost } from "./kept-requests.ts";
import { LiveSource } from "../live.ts";

const AGAIN_MS: Millis = 2_000;

interface Waiting extends KeptWrite {
  readonly options: PutOptions;
}

export class UnspreadWrites {
  readonly count = new LiveSource(0, "live");
  readonly #host: Pick<RequestHost, "put" | "pause" | "isOpen">;
  readonly #isSpread: (key: Key, result: PutResult, w: number | undefined) => boolean;
  readonly #waiting = new Map<Key, Waiting>();
  #running = false;

  constructor(
    host: Pick<RequestHost, "put" | "pause" | "isOpen">,
    isSpread: (key: Key, result: PutResult, w: number | undefined) => boolean,
  ) {
    this.#host = host;
    this.#isSpread = isSpread;
  }

  /** The latest write of a key, and whether enough nodes have it. */
  wrote(key: Key, write: KeptWrite, options: PutOptions, reached: boolean): void {
    if (reached) this.#waiting.delete(key);
    else this.#waiting.set(key, { ...write, options });
    this.count.set(this.#waiting.size);
    if (this.#waiting.size > 0 && !this.#running) void this.#run();
  }

  async #run(): Promise<void> {
    this.#running = true;
    while (this.#waiting.size > 0 && this.#host.isOpen()) {
      await this.#host.pause(AGAIN_MS);
      for (const [key, write] of [...this.#waiting]) {
        if (this.#waiting.get(key) !== write) continue;
        const isOver = await this.#tryAgain(key, write);
        if (isOver && this.#waiting.get(key) === write) this.#waiting.delete(key);
        this.count.set(this.#waiting.size);
        // The others would wait for the same nodes.
        if (!isOver) break;
      }
    }
    this.#running = false;
  }

  /** Returns true if the write has spread, or never will because the store refuses it. */
  async #tryAgain(key: Key, { value, context, operation, at, options }: Waiting): Promise<boolean> {
    try {
      const { signal: _, ...rest } = options;
      const result = await this.#host.put(key, value, { ...rest, context, operation }, at);
      return this.#isSpread(key, result, options.w);
    } catch (error) {
      if (!(error instanceof TabringError)) throw error;
      return !(error instanceof QuorumError || error instanceof NotReadyError);
    }
  }
}
