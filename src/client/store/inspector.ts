/** The inspector of one node. It returns copies of the node's state, and passes copies of each step to observers. */

import type { NodeObserver, StoreInspector } from "../api.ts";
import { plainCopy } from "../../base/plain-copy.ts";
import { ringOf } from "../../core/dynamo/ring/ring.ts";
import { OBJECT, parseArgument } from "../../host/driver/arguments.ts";
import type { Driver } from "../../host/driver/driver.ts";
import { parseKey } from "../../host/driver/request.ts";

export function inspectorOf(driver: Driver): StoreInspector {
  return {
    observe(given) {
      const observer = parseArgument<NodeObserver>("The observer", given, OBJECT, "No observer was added.");
      // Observers get copies, because the effects of a step are performed only after it was observed.
      return driver.observe({
        stepped: (event, effects) => observer.stepped(plainCopy(event), plainCopy(effects)),
        stored: (store, address, record) => observer.stored(store, address, plainCopy(record)),
      });
    },
    get view() {
      return plainCopy(driver.inspect(true));
    },
    get statistics() {
      return plainCopy(driver.statistics);
    },
    async recordsOf(given) {
      const key = parseKey(given);
      const found = await driver.recordsOf(key);
      const { id, view } = (found.record && driver.status()) ?? {};
      return view && ringOf(view).listOf(key).fallbacks.includes(id!) ? { ...found, isCopy: true } : found;
    },
  };
}
