import { createMergeableStore } from "tinybase/mergeable-store";
import { createLocalPersister } from "tinybase/persisters/persister-browser";
import { createWsSynchronizer } from "tinybase/synchronizers/synchronizer-ws-client";

export async function share(server, show) {
  const notes = createMergeableStore();
  notes.addValueListener("today", () => show(notes.getValue("today")));
  await createLocalPersister(notes, "notes").startAutoPersisting();
  await (await createWsSynchronizer(notes, new WebSocket(server))).startSync();
  return (text) => notes.setValue("today", text);
}
