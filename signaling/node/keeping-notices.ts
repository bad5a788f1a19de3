/** Tells the operator when a server that is to keep the data does not have all of it, and when it has. */

import type { Store } from "../../src/api.ts";

/** Whether the node could answer for every key by itself. */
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
        "This server keeps only a part of the data. To keep all, it needs every member on this version of Tabring, " +
        `and at most ${parameters.n} servers that keep.`;
    else if (!hasAllData(store))
      text = "This server does not have all data yet. Open the tabs that have it, and leave them open.";
    if (text !== last) notice((last = text));
  });
}
