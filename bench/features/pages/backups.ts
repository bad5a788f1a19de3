/** The page for archives and for JSON files. */

import { type Store, exportJson, importJson } from "tabring";
import { cardsOf, entriesOf, idOf, times } from "../inputs.ts";
import { offer } from "./job.ts";
import { TABRING, cardsIn, fill, shownCards } from "./store.ts";

async function archiveOf(store: Store): Promise<Blob> {
  const chunks: Uint8Array<ArrayBuffer>[] = [];
  for await (const chunk of store.export()) chunks.push(new Uint8Array(chunk));
  return new Blob(chunks);
}

const jsonOf = (size: number) => ({
  format: "tabring-json/1",
  buckets: { cards: { values: Object.fromEntries(entriesOf(cardsOf(size))) } },
});

let archive: Blob;
let text: string;

offer(TABRING, {
  export: {
    prepare: fill,
    read: archiveOf,
    examine: async (store, shown) => (await store.restore(shown as Blob)).unchanged,
    expected: (size) => size,
  },
  restore: {
    async prepare(store, size) {
      await fill(store, size);
      archive = await archiveOf(store);
      await cardsIn(store).deleteMany(times(size, idOf));
    },
    read: (store, size) => store.restore(archive).then(() => shownCards(cardsIn(store), size)),
    expected: cardsOf,
  },
  exportJson: {
    prepare: fill,
    read: (store) => exportJson(store),
    examine: (_, shown): unknown => JSON.parse(shown as string),
    expected: jsonOf,
  },
  importJson: {
    prepare: async (_, size) => (text = JSON.stringify(jsonOf(size), undefined, 2)),
    read: (store, size) => importJson(store, text).then(() => shownCards(cardsIn(store), size)),
    expected: cardsOf,
  },
});
