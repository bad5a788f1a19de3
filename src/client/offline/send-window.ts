/** Starts the sender's keys in order, and limits how many are in flight, so that a burst times nothing out. */

import type { Millis } from "../../core/dynamo/protocol/identifiers.ts";
import { PACED_MAX, UNPACED_MAX } from "./guest-support.ts";
import type { RequestHost } from "./request-host.ts";

/**
 * More keys share more of their frames and transactions. But the node starts only as many as it can answer promptly,
 * and the others time out in its queue. So the limit grows with each prompt turn, and shrinks with each slow one.
 */
const KEYS = { min: 128, max: 512 };
const PROMPT_MS: Millis = 800;
/** No further key is started while this many bytes are in flight. On a slow link they would only wait in its queue. */
const IN_FLIGHT_BYTES_MAX = 1_048_576;

export interface WindowWork<Item> {
  bytesOf(item: Item): number;
  /** Must not reject. */
  run(item: Item): Promise<void>;
  /** Runs `drain`, which resolves when the window is empty again. */
  around?(drain: () => Promise<void>): Promise<void>;
}

export class SendWindow<Item> {
  readonly waiting = new Set<Item>();
  readonly #host: RequestHost;
  readonly #work: WindowWork<Item>;
  #keysMax = KEYS.min;
  #endedAt: Millis = -Infinity;
  #isDraining = false;
  #wake: (() => void) | undefined;

  constructor(host: RequestHost, work: WindowWork<Item>) {
    this.#host = host;
    this.#work = work;
  }

  add(item: Item): void {
    this.waiting.add(item);
    this.#wake?.();
    if (this.#isDraining) return;
    this.#isDraining = true;
    const drain = () => this.#drain();
    void (this.#work.around?.(drain) ?? Promise.resolve().then(drain)).finally(() => {
      this.#isDraining = false;
      const [next] = this.waiting;
      if (next !== undefined) this.add(next);
    });
  }

  async #drain(): Promise<void> {
    const change = () => new Promise<void>((resolve) => (this.#wake = resolve));
    // The link may have changed during a pause.
    if (this.#host.now() - this.#endedAt > PROMPT_MS) this.#keysMax = KEYS.min;
    let running = 0;
    let bytes = 0;
    let started = 0;
    while (this.waiting.size > 0 || running > 0) {
      for (const item of this.waiting) {
        const pacer = started++ + this.waiting.size > UNPACED_MAX ? this.#host.guest()?.pacer : undefined;
        while (running >= (pacer ? PACED_MAX : this.#keysMax) || bytes >= IN_FLIGHT_BYTES_MAX) await change();
        const size = this.#work.bytesOf(item);
        const leave = pacer && (await pacer.enter(size, () => this.#host.closed.aborted));
        const begunAt = this.#host.now();
        running++;
        bytes += size;
        void (this.waiting.delete(item) ? this.#work.run(item) : Promise.resolve()).finally(() => {
          this.#endedAt = this.#host.now();
          const step = this.#endedAt - begunAt < PROMPT_MS ? 0.5 : -1;
          this.#keysMax = Math.min(Math.max(this.#keysMax + step, KEYS.min), KEYS.max);
          leave?.();
          running--;
          bytes -= size;
          this.#wake?.();
        });
      }
      if (running > 0) await change();
    }
  }
}
