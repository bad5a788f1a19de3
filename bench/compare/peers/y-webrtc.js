import { IndexeddbPersistence } from "y-indexeddb";
import { WebrtcProvider } from "y-webrtc";
import { Doc } from "yjs";

export async function open(server, show) {
  const items = new Doc().getMap("items");
  await new IndexeddbPersistence("items", items.doc).whenSynced;
  const options = { signaling: [server], peerOpts: { config: { iceServers: [] } } };
  const links = new WebrtcProvider("items", items.doc, options);
  items.observe(({ keysChanged }) => keysChanged.forEach((key) => show(items.get(key))));
  return {
    isLinked: (others) =>
      [...(links.room?.webrtcConns.values() ?? [])].filter((link) => link.connected).length >= others,
    read: (key) => items.get(key),
    write: (entries) => items.doc.transact(() => entries.forEach(([key, value]) => items.set(key, value))),
  };
}
