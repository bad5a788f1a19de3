/** y-webrtc's page in `npm run bench:network`. The fragment of its address names its servers. */

import { IndexeddbPersistence } from "y-indexeddb";
import { WebrtcProvider } from "y-webrtc";
import { Doc } from "yjs";
import { startProbe } from "../../network/pages/probe.ts";

startProbe(async (show) => {
  const servers = new URLSearchParams(location.hash.slice(1));
  const notes = new Doc().getMap("notes");
  new IndexeddbPersistence("notes", notes.doc);
  new WebrtcProvider("notes", notes.doc, {
    signaling: [servers.get("signaling")],
    peerOpts: { config: { iceServers: [{ urls: servers.get("stun") }] } },
  });
  notes.observe(() => show([...notes.keys()]));
  return {
    put: (key, text) => notes.set(key, text),
    putMany: async (entries) => notes.doc.transact(() => entries.forEach(([key, text]) => notes.set(key, text))),
  };
});
