/** A minimal page: it opens the store of its invite link and follows one list. */

import { type LiveList, type Store, openStore, parseInvite } from "tabring";
import { startProbe } from "./probe.ts";

declare global {
  /** Defined in Tabring's pages of the network benchmark, once `probe.notes` has resolved. */
  var opened: { readonly store: Store; readonly list: LiveList<string> };
}

startProbe(async (show) => {
  const store = await openStore(parseInvite(location.href) ?? { cluster: "alone" });
  const notes = store.bucket<string>("notes");
  const list = notes.live();
  list.subscribe((entries) => show(entries.map(({ key }) => key)));
  globalThis.opened = { store, list };
  return { put: (key, text) => notes.put(key, text), putMany: (entries) => notes.putMany(entries) };
});
