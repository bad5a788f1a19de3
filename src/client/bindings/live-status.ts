/** A store's status as a `Live`, which the React and Svelte bindings share. */

import type { Live, Store, StoreStatus } from "../api.ts";
import { LiveSource } from "../values/live.ts";

/** `current` keeps its identity until the status changes, whereas `store.status` is a new object on every read. */
export function liveStatus(store: Store): Live<StoreStatus> {
  const show = (now: StoreStatus): void => {
    if (JSON.stringify(now) !== JSON.stringify(status.shared)) status.set(now);
  };
  const status: LiveSource<StoreStatus> = new LiveSource(store.status, "live", () => {
    show(store.status);
    return store.on("status", show);
  });
  return status;
}
