/** Notifies the operator of the store's warnings: corrupt or diverged tables, and keys with too many siblings. */

import type { Store, StoreEvents } from "../../client/api.ts";

const NAMED_KEYS_MAX = 100;

const NOTICES: Partial<Record<StoreEvents["warning"]["kind"], string>> = {
  "copies-differ":
    "This server's copy of the tables differs from another node's, so one of them is damaged. If a majority of the " +
    "copies agrees, the damaged one is replaced. With only two copies, both stay as they are: back up both data " +
    "folders, compare their items, and replace the server that is wrong.",
  "disk-repaired":
    "The disk has lost or changed a part of the tables. This server rewrites it from memory. Check the disk.",
  diverged:
    "Two copies of the tables have different histories, because a disk was restored from a backup. The history " +
    "with more writes continues. Another notice follows if writes are left behind.",
  doubtful:
    "This server's copy of the tables is corrupt or out of date, so the server cannot vote until it gets a new copy. " +
    'If the tables are unavailable, recover them with plan({ kind: "recover" }).',
  "left-behind":
    "The tables have continued without some writes, or with only a part of a transaction. leftBehind() lists the " +
    "items for 30 days.",
};

export function noticeTables(store: Store, notice: (text: string) => void): void {
  const named = new Set<string>();
  store.on("warning", ({ kind, key, count }) => {
    if (kind === "many-siblings" && !named.has(key) && named.size < NAMED_KEYS_MAX) {
      named.add(key);
      notice(`The key ${JSON.stringify(key)} has ${count} siblings. Replace them with a put, or delete the key.`);
    }
    const text = NOTICES[kind];
    if (text !== undefined) notice(text);
  });
}
