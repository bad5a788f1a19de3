/** Tabring's page in the part `everyday`: a member and a bucket with every default, and one live list. */

import { type OpenStoreOptions, openStore } from "tabring";
import { isSettled } from "../settled.ts";
import { type Item, PREFIX, startListPage } from "./list-page.ts";

startListPage(async ({ server, limit }, show) => {
  const store = await openStore(server as OpenStoreOptions);
  const items = store.bucket<Item>("items");
  const list = items.live({ prefix: PREFIX, ...(limit && { limit }) });
  list.subscribe((entries) =>
    show({
      count: () => entries.length,
      first: () => entries[0]?.value,
      // Every tab is a replica, and a replica reports a record to its page once it has stored it.
      stored: () => (entries.some(({ local }) => local) ? undefined : Promise.resolve()),
    }),
  );
  return {
    isSettled: (tabs) => isSettled(store, tabs) && list.state === "live" && store.unspread.current === 0,
    put: (key, item) => items.put(key, item),
    putMany: (entries) => items.putMany(entries),
  };
});
