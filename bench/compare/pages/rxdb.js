import { createRxDatabase } from "rxdb/plugins/core";
import { getConnectionHandlerSimplePeer, replicateWebRTC } from "rxdb/plugins/replication-webrtc";
import { getRxStorageDexie } from "rxdb/plugins/storage-dexie";

export async function share(server, show) {
  window.process = { nextTick: (callback, ...given) => queueMicrotask(() => callback(...given)) };
  const database = await createRxDatabase({ name: "notes", storage: getRxStorageDexie() });
  const properties = { id: { type: "string", maxLength: 100 }, text: { type: "string" } };
  const schema = { version: 0, primaryKey: "id", type: "object", properties };
  const { notes } = await database.addCollections({ notes: { schema } });
  notes.findOne("today").$.subscribe((note) => show(note?.text));
  const links = getConnectionHandlerSimplePeer({ signalingServerUrl: server, config: { iceServers: [] } });
  await replicateWebRTC({ collection: notes, topic: "my-notes", connectionHandlerCreator: links, pull: {}, push: {} });
  return (text) => notes.incrementalUpsert({ id: "today", text });
}
