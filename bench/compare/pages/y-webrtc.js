import { IndexeddbPersistence } from "y-indexeddb";
import { WebrtcProvider } from "y-webrtc";
import { Doc } from "yjs";

export async function share(server, show) {
  const notes = new Doc().getMap("notes");
  new IndexeddbPersistence("notes", notes.doc);
  new WebrtcProvider("notes", notes.doc, { signaling: [server], peerOpts: { config: { iceServers: [] } } });
  notes.observe(() => show(notes.get("today")));
  return (text) => notes.set("today", text);
}
