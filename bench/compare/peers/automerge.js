import { automergeWasmBase64 } from "@automerge/automerge/automerge.wasm.base64";
import { Repo, initializeBase64Wasm } from "@automerge/automerge-repo/slim";
import { WebSocketClientAdapter } from "@automerge/automerge-repo-network-websocket";
import { IndexedDBStorageAdapter } from "@automerge/automerge-repo-storage-indexeddb";

export async function open({ address, document }, show) {
  await initializeBase64Wasm(automergeWasmBase64);
  const repo = new Repo({ network: [new WebSocketClientAdapter(address)], storage: new IndexedDBStorageAdapter() });
  const items = await repo.find(document);
  items.on("change", ({ doc, patches }) => patches.forEach(({ path: [group, key] }) => show(doc[group][key])));
  // A change copies the map that it touches, so keys are spread over 64 small maps, which the server creates.
  const groupOf = (key) => `group${Number(key.replace(/\D/g, "")) % 64}`;
  return {
    isLinked: () => true,
    read: (key) => items.doc()[groupOf(key)][key],
    write: (entries) => items.change((doc) => entries.forEach(([key, value]) => (doc[groupOf(key)][key] = value))),
  };
}
