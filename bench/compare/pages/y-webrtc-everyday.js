/** y-webrtc's page in the part `everyday` of `npm run bench`. It neither sorts its items nor makes an array of them. */

import { IndexeddbPersistence } from "y-indexeddb";
import { WebrtcProvider } from "y-webrtc";
import { Doc } from "yjs";
import { keyOfItem, startListPage } from "../../everyday/list-page.ts";

startListPage(async ({ server }, show) => {
  const items = new Doc().getMap("items");
  const persistence = new IndexeddbPersistence("items", items.doc);
  // A change is saved after its observers have run, and a read waits for all earlier writes.
  const stored = async () => {
    await Promise.resolve();
    await new Promise(
      (resolve) => (persistence.db.transaction("updates").objectStore("updates").get(0).onsuccess = resolve),
    );
  };
  const options = { signaling: [server], peerOpts: { config: { iceServers: [] } } };
  const provider = new WebrtcProvider("items", items.doc, options);
  items.observe(() => show({ count: () => items.size, first: () => items.get(keyOfItem(0)), stored }));
  const linked = () => [...(provider.room?.webrtcConns ?? [])].flatMap(([peer, link]) => (link.connected ? peer : []));
  return {
    isSettled: (tabs) => new Set([...linked(), ...(provider.room?.bcConns ?? [])]).size >= tabs - 1,
    put: (key, item) => items.set(key, item),
    putMany: (entries) => items.doc.transact(() => entries.forEach(([key, item]) => items.set(key, item))),
  };
});
