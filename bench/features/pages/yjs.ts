/** The page for `TabringProvider`. */

import { TabringProvider } from "tabring/yjs";
import { Doc } from "yjs";
import { DOCUMENT_JOBS } from "./document-jobs.ts";
import { offer, until } from "./job.ts";
import { TABRING } from "./store.ts";

async function connect(server: unknown) {
  const [store, doc] = [await TABRING.connect(server), new Doc()];
  return { store, doc, provider: new TabringProvider(store, "minutes", doc) };
}

offer<Awaited<ReturnType<typeof connect>>>(
  {
    connect,
    isLinked: ({ store, provider }, tabs) => TABRING.isLinked(store, tabs) && provider.isSynced,
    saved: ({ provider }) => until(provider.unspread, (changes) => changes === 0),
  },
  DOCUMENT_JOBS,
);
