/** For tests: makes the timers and clocks that a store's bindings use behave like those of a hidden tab. */

import type { Store } from "../../api.ts";
import { extensionHost } from "../../store/extension-host.ts";

/** Lets all timers of later bindings fire only at multiples of `everyMs`. Messages still arrive on time. */
export function throttleTimers(store: Store, everyMs = 60_000): void {
  const host = extensionHost(store, "throttleTimers");
  const after = host.after.bind(host);
  host.after = (ms, callback) => after(Math.ceil((host.now() + ms) / everyMs) * everyMs - host.now(), callback);
}
