/** Notifies the operator when the server's replica of the tables is corrupt or has diverged from another replica. */

import type { Store, StoreEvents } from "../../src/api.ts";

const NOTICES: Partial<Record<StoreEvents["warning"]["kind"], string>> = {
  diverged:
    "Two copies of the tables have different histories, because a disk was restored from a backup. The history " +
    "with more writes continues, and leftBehind() lists the writes of the other.",
  doubtful:
    "This server's copy of the tables is corrupt or out of date, so the server cannot vote until it gets a new copy. " +
    'If the tables are unavailable, recover them with plan({ kind: "recover" }).',
  "left-behind":
    "The tables have continued without some writes of this server's copy. leftBehind() lists them for 30 days.",
};

export function noticeTables(store: Store, notice: (text: string) => void): void {
  store.on("warning", ({ kind }) => {
    const text = NOTICES[kind];
    if (text !== undefined) notice(text);
  });
}
