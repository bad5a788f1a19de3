/** Starts the sender's keys in order, and limits how many are in flight, so that a burst times nothing out. */

import { PACED_MAX, UNPACED_MAX } from "./guest-support.ts";
import type { RequestHost } from "./request-host.ts";

const KEYS_MAX = 128;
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
    let running = 0;
    let bytes = 0;
    let started = 0;
    while (this.waiting.size > 0 || running > 0) {
      for (const item of this.waiting) {
        const pacer = started++ + this.waiting.size > UNPACED_MAX ? this.#host.guest()?.pacer : undefined;
        while (running >= (pacer ? PACED_MAX : KEYS_MAX) || bytes >= IN_FLIGHT_BYTES_MAX) await change();
        const size = this.#work.bytesOf(item);
        const leave = pacer && (await pacer.enter(size, () => this.#host.closed.aborted));
        running++;
        bytes += size;
        void (this.waiting.delete(item) ? this.#work.run(item) : Promise.resolve()).finally(() => {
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
