import { createRxDatabase } from "rxdb/plugins/core";
import { getConnectionHandlerSimplePeer, replicateWebRTC } from "rxdb/plugins/replication-webrtc";
import { getRxStorageDexie } from "rxdb/plugins/storage-dexie";

/** A batch has the old and the new state of each item, and must fit into one message of a data channel. */
const BATCH = { batchSize: 100 };

export async function open(server, show) {
  window.process = { nextTick: (callback, ...given) => queueMicrotask(() => callback(...given)) };
  const database = await createRxDatabase({ name: "items", storage: getRxStorageDexie(), multiInstance: false });
  const properties = { id: { type: "string", maxLength: 16 }, text: { type: "string" } };
  const schema = { version: 0, primaryKey: "id", type: "object", properties };
  // The first 12 characters encode the key and the version. With the default handler, a relayed older version could
  // win.
  const conflictHandler = {
    isEqual: (a, b) => a.text === b.text,
    resolve: async ({ newDocumentState: own, realMasterState: other }) => (own.text > other.text ? own : other),
  };
  const { items } = await database.addCollections({ items: { schema, conflictHandler } });
  items.$.subscribe(({ documentData }) => show(documentData.text));
  const links = await replicateWebRTC({
    collection: items,
    topic: "my-items",
    connectionHandlerCreator: getConnectionHandlerSimplePeer({
      signalingServerUrl: server,
      config: { iceServers: [] },
    }),
    pull: BATCH,
    push: BATCH,
  });
  return {
    isText: true,
    isLinked: (others) => links.peerStates$.getValue().size >= others,
    read: async (key) => (await items.findOne(key).exec())?.text,
    write: (entries) => items.bulkUpsert(entries.map(([id, text]) => ({ id, text }))),
  };
}
