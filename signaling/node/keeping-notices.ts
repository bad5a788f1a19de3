/** Notifies the operator when a server that keeps data is missing some of it, and when it has all of it again. */

import type { Store } from "../../src/api.ts";

/** Whether the node can serve every key by itself. */
export function hasAllData({ status, inspector }: Store): boolean {
  return status.partitionsHeld === status.parameters?.partitions && inspector.view?.unopened === 0;
}

export function noticeKeeping(store: Store, notice: (text: string) => void): void {
  const complete = "This server has all data now.";
  let last = complete;
  store.on("status", ({ state, parameters, partitionsOwned }) => {
    if (parameters === undefined || state === "closed" || state === "leaving") return;
    let text = complete;
    if (partitionsOwned < parameters.partitions)
      text =
        "This server keeps only part of the data. To keep all of it, every member must run this version of Tabring, " +
        `and at most ${parameters.n} servers may keep data.`;
    else if (!hasAllData(store))
      text = "This server does not have all data yet. Open the tabs that have it, and leave them open.";
    if (text !== last) notice((last = text));
  });
}
