import PouchDB from "pouchdb-browser";

export async function share(server, show) {
  const notes = new PouchDB("notes");
  void notes.sync(server, { live: true, retry: true });
  void notes.changes({ live: true, include_docs: true }).on("change", ({ doc }) => show(doc.text));
  return async (text) => notes.put({ ...(await notes.get("today").catch(() => ({ _id: "today" }))), text });
}
