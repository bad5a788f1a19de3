/** PouchDB's page in `npm run bench:network`. It reads its whole list at the start and after each write. */

import PouchDB from "pouchdb-browser";
import { startProbe } from "../../network/pages/probe.ts";

startProbe(async (show) => {
  const notes = new PouchDB("notes");
  const list = async () => show((await notes.allDocs({ include_docs: true })).rows.map(({ id }) => id));
  const putMany = (entries) => notes.bulkDocs(entries.map(([_id, text]) => ({ _id, text }))).then(list);
  await list();
  return { put: (key, text) => putMany([[key, text]]), putMany };
});
