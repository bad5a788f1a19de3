/** Notifies the operator when guests' lists stop because of a limit for all guests together. */

import type { TabringStore } from "../../client/store/store.ts";
import { INTERNALS } from "../../client/store/internals.ts";

const LOOK_EVERY_MS = 1_000;
const REPEAT_AFTER_MS = 600_000;

/** Returns a function that stops the notices. */
export function noticeLists(store: TabringStore, bytesMax: number, notice: (text: string) => void): () => void {
  const [host] = store[INTERNALS];
  const texts = {
    memory:
      `The guests' open lists need more than ${bytesMax.toLocaleString("en")} bytes of memory, so the largest have ` +
      "been paused. No data is lost. Restart the server with a larger --list-limit (the option `listBytesMax`).",
    leases:
      "The guests have too many lists and live values open, so further ones wait. No data is lost. Restart the " +
      "server with a larger --connection-limit (the option `connectionsMax`).",
  };
  const told = { memory: { count: 0, at: -Infinity }, leases: { count: 0, at: -Infinity } };
  const timer = setInterval(() => {
    if (store.status.state === "closed") return;
    for (const limit of ["memory", "leases"] as const) {
      const [count, at] = [host.driver().access?.followLimitsReached[limit] ?? 0, performance.now()];
      const isDue = count > told[limit].count && at - told[limit].at >= REPEAT_AFTER_MS;
      told[limit] = { count, at: isDue ? at : told[limit].at };
      if (isDue) notice(texts[limit]);
    }
  }, LOOK_EVERY_MS);
  timer.unref();
  return () => clearInterval(timer);
}
