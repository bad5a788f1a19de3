/** y-webrtc's page in the part `join` of `npm run bench`. */

import { IndexeddbPersistence } from "y-indexeddb";
import { WebrtcProvider } from "y-webrtc";
import { Doc } from "yjs";
import { startTimeline } from "../../join/timeline.ts";

startTimeline(async ({ server, key }, show) => {
  const items = new Doc().getMap("items");
  new IndexeddbPersistence("items", items.doc);
  const options = { signaling: [server], peerOpts: { config: { iceServers: [] } } };
  const provider = new WebrtcProvider("items", items.doc, options);
  items.observe(() => show(items.get(key)));
  const directLinks = () => [...(provider.room?.webrtcConns.values() ?? [])].filter((link) => link.connected).length;
  return {
    directLinks,
    isOnline: () => provider.signalingConns.some((connection) => connection.connected),
    isSettled: (tabs) => directLinks() === tabs - 1,
    write: (entries) => items.doc.transact(() => entries.forEach(([key, value]) => items.set(key, value))),
  };
});
