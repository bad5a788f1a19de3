/** Polls for a condition, and reports what was still missing when the time ran out. */

import { setTimeout as pause } from "node:timers/promises";
import { NotReadyError } from "../src/base/errors.ts";

const PAUSE_MS_MIN = 25;
const PAUSE_MS_MAX = 250;
const OBSTACLES_SHOWN_MAX = 20;

interface Wait {
  readonly what: string;
  obstacles: readonly string[];
}

function describe({ what, obstacles }: Wait): string {
  const shown = obstacles.slice(0, OBSTACLES_SHOWN_MAX).map((obstacle) => `\n  - ${obstacle}`);
  const more = obstacles.length - shown.length;
  return `waiting until ${what}:${shown.join("")}${more > 0 ? `\n  and ${more} more` : ""}`;
}

export class Waits {
  readonly #running = new Set<Wait>();
  #hasEnded = false;

  /**
   * Resolves once `obstacles` has returned an empty list `times` times in a row. Rejects with a `NotReadyError` after
   * `timeoutMs`, even if a page never answers.
   */
  async until(what: string, timeoutMs: number, obstacles: () => Promise<readonly string[]>, times = 1): Promise<void> {
    const wait: Wait = { what, obstacles: ["A page has not answered. It may be busy, or show a dialog."] };
    const poll = async (): Promise<void> => {
      let clean = 0;
      for (let pauseMs = PAUSE_MS_MIN; this.#running.has(wait); pauseMs = Math.min(2 * pauseMs, PAUSE_MS_MAX)) {
        const found = [...new Set(await obstacles())];
        clean = found.length === 0 ? clean + 1 : 0;
        if (clean === times) return;
        if (clean === 0) wait.obstacles = found;
        await pause(clean === 0 ? pauseMs : PAUSE_MS_MIN);
        if (this.#hasEnded) throw new NotReadyError(`The test ended while ${describe(wait)}`);
      }
    };
    let timer: NodeJS.Timeout | undefined;
    const timedOut = new Promise<"late">((resolve) => (timer = setTimeout(resolve, timeoutMs, "late")));
    this.#running.add(wait);
    try {
      if ((await Promise.race([poll(), timedOut])) === "late")
        throw new NotReadyError(`Timed out after ${timeoutMs} ms while ${describe(wait)}`);
    } finally {
      clearTimeout(timer);
      this.#running.delete(wait);
    }
  }

  /** Ends all waits. Playwright's own timeout does not say what a test was waiting for, so this returns an error. */
  end(): NotReadyError | undefined {
    this.#hasEnded = true;
    const [wait] = this.#running;
    return wait && new NotReadyError(`The test ended while ${describe(wait)}`);
  }
}
