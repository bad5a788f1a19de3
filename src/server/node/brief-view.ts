/** The state of a server's node, for code that polls it. */

import type { Store } from "../../client/api.ts";
import { TabringStore } from "../../client/store/store.ts";
import { INTERNALS } from "../../client/store/internals.ts";

/** Like `store.inspector.view`, but without the cost of listing every guest and copying the result. */
export function briefViewOf(store: Store): Store["inspector"]["view"] {
  return store instanceof TabringStore ? store[INTERNALS][0].driver().inspect() : store.inspector.view;
}
