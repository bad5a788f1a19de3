/** Repeats a read when something may have changed, and otherwise stays almost idle. */

import type { Store } from "../../src/client/api.ts";
import { pause } from "./waiting.ts";

const FIRST_MS = 250;
const LONGEST_MS = 4_000;
/** The polling interval, in case a change was missed, such as a hint that arrived at a fallback node. */
export const CALM_MS = 30_000;

export class Rereader {
  #woken = new AbortController();

  readonly wake = (): void => this.#woken.abort();

  /**
   * Calls `look` immediately, after each `wake`, and when nodes join or leave, until the signal is aborted. While
   * `look` returns false, it is retried with exponential backoff.
   */
  async run(store: Store, signal: AbortSignal, look: () => Promise<boolean>): Promise<void> {
    if (signal.aborted) return;
    onReachChange(store, signal, this.wake);
    signal.addEventListener("abort", this.wake);
    let pauseMs = FIRST_MS;
    while (!signal.aborted) {
      this.#woken = new AbortController();
      await pause((await look()) ? CALM_MS : pauseMs, this.#woken.signal);
      pauseMs = this.#woken.signal.aborted ? FIRST_MS : Math.min(2 * pauseMs, LONGEST_MS);
    }
  }
}

/** Calls `changed` when nodes or the server come or go. */
export function onReachChange(store: Store, signal: AbortSignal, changed: () => void): void {
  let before = "";
  const compare = ({ state, members, reachable, seed, faults }: Store["status"]): void => {
    const now = [state, members, reachable, seed, faults].join();
    if (before !== "" && now !== before) changed();
    before = now;
  };
  compare(store.status);
  store.on("status", compare, { signal });
}
