/** y-webrtc's page in `npm run bench:features`. */

import { IndexeddbPersistence } from "y-indexeddb";
import { WebrtcProvider } from "y-webrtc";
import { Doc } from "yjs";
import { offer } from "../../features/pages/job.ts";
import { Y_WEBRTC_JOBS } from "../../features/pages/y-webrtc-jobs.ts";

offer(
  {
    connect(server) {
      const doc = new Doc();
      const persistence = new IndexeddbPersistence("room", doc);
      const provider = new WebrtcProvider("room", doc, {
        signaling: [server],
        peerOpts: { config: { iceServers: [] } },
      });
      return { doc, persistence, provider, awareness: provider.awareness };
    },
    isLinked: ({ provider }, tabs) =>
      [...(provider.room?.webrtcConns.values() ?? [])].filter(({ synced }) => synced).length >= tabs - 1,
    // A read waits for all earlier writes.
    saved: ({ persistence }) =>
      new Promise(
        (resolve) => (persistence.db.transaction("updates").objectStore("updates").get(0).onsuccess = resolve),
      ),
  },
  Y_WEBRTC_JOBS,
);
