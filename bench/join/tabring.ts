/** Tabring's page in the part `join`: a member with default options that follows one key. */

import { type OpenStoreOptions, openStore } from "tabring";
import { directLinksOf, isSettled } from "../settled.ts";
import { startTimeline } from "./timeline.ts";

startTimeline(async ({ server, key }, show) => {
  const store = await openStore(server as OpenStoreOptions);
  const items = store.bucket<string>("items");
  items.live(key).subscribe(show);
  return {
    directLinks: () => directLinksOf(store),
    isOnline: () => store.status.state === "online",
    isSettled: (tabs) => isSettled(store, tabs),
    write: (entries) => items.putMany(entries),
  };
});
