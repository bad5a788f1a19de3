/**
 * Counts the keys whose last write from this store is on fewer nodes than it asked for. Hints and repair spread such a
 * write. This class has it acknowledged again when enough nodes answer. It never writes it anew, because that would
 * bring back a value that was replaced meanwhile.
 */

import type { PutOptions } from "../api.ts";
import type { Key, Millis } from "../core/protocol/identifiers.ts";
import { type Clock, descends } from "../core/replica/dvvset.ts";
import { LiveSource } from "../live.ts";
import { type RequestHost, pause } from "./kept-requests.ts";

const AGAIN_MS: Millis = 1_000;
const KEYS_AT_ONCE = 32;

export interface UnspreadWrite {
  readonly options: PutOptions & { readonly w: number };
  /** Covers the write. */
  readonly clock: Clock;
}

export class UnspreadWrites {
  readonly count = new LiveSource(0, "live");
  readonly #host: RequestHost;
  readonly #reachable: () => number;
  readonly #waiting = new Map<Key, UnspreadWrite>();
  #running = false;

  /** `reachable` counts the nodes that could take a copy now. */
  constructor(host: RequestHost, reachable: () => number) {
    this.#host = host;
    this.#reachable = reachable;
    host.closed.addEventListener("abort", () => this.count.end());
  }

  /** The latest write of a key; undefined if enough nodes have it. */
  set(key: Key, write: UnspreadWrite | undefined): void {
    if (write === undefined) this.#waiting.delete(key);
    else this.#waiting.set(key, write);
    this.count.set(this.#waiting.size);
    if (this.#waiting.size > 0 && !this.#running) void this.#run();
  }

  async #run(): Promise<void> {
    const { closed } = this.#host;
    this.#running = true;
    while (this.#waiting.size > 0 && !closed.aborted) {
      await pause(this.#host, AGAIN_MS, closed);
      const reachable = this.#reachable();
      const due = [...this.#waiting].filter(([, { options }]) => options.w <= reachable);
      while (due.length > 0 && !closed.aborted)
        await Promise.allSettled(
          due.splice(0, KEYS_AT_ONCE).map(async ([key, write]) => {
            if ((await this.#hasSpread(key, write)) && this.#waiting.get(key) === write) this.set(key, undefined);
          }),
        );
    }
    this.#running = false;
  }

  async #hasSpread(key: Key, { options, clock }: UnspreadWrite): Promise<boolean> {
    const { signal: _, ...again } = options;
    const got = await this.#host.get(key, { r: again.w });
    const own = got.siblings.find(({ operation }) => operation === again.operation);
    if (own === undefined) return descends(got.clock, clock);
    const { report } = await this.#host.put(key, own.value, again, { at: own.at, siblingsMax: 0 });
    return report.answered.length >= again.w;
  }
}
