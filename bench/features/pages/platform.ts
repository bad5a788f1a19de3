/** The baselines that need no library: files over HTTP, and JSON in a file. Both keep their data in IndexedDB. */

import { openDB } from "idb";
import { type Card, cardsOf } from "../inputs.ts";
import { fileJobs } from "./file-jobs.ts";
import { offer } from "./job.ts";

async function connect(server: unknown) {
  const db = await openDB("baseline", 1, { upgrade: (created) => void created.createObjectStore("values") });
  return { db, address: server as string };
}
type Link = Awaited<ReturnType<typeof connect>>;

const archive = async () => (await navigator.storage.getDirectory()).getFileHandle("cards.json", { create: true });

async function save(cards: readonly Card[]): Promise<void> {
  const file = await (await archive()).createWritable();
  await file.write(JSON.stringify(cards));
  await file.close();
}

async function insert({ db }: Link, cards: readonly Card[]): Promise<void> {
  const { store, done } = db.transaction("values", "readwrite");
  for (const card of cards) void store.put(card, card.id);
  await done;
}

offer<Link>(
  { connect, isLinked: () => true, saved: () => Promise.resolve() },
  {
    ...fileJobs<Link>({
      put: ({ db, address }, name, body) =>
        Promise.all([db.put("values", body, name), fetch(address + name, { method: "PUT", body })]),
      async getAll({ db, address }, names) {
        await fetch(`${address}?count=${names.length}`);
        const download = async (name: string): Promise<Blob> => {
          const content = await (await fetch(address + name)).blob();
          await db.put("values", content, name);
          return content;
        };
        return Promise.all(names.map(download));
      },
    }),
    export: {
      prepare: (link, size) => insert(link, cardsOf(size)),
      async read({ db }) {
        const cards = (await db.getAll("values")) as Card[];
        await save(cards);
        return cards;
      },
      expected: cardsOf,
    },
    restore: {
      prepare: (_, size) => save(cardsOf(size)),
      async read(link) {
        await insert(link, JSON.parse(await (await (await archive()).getFile()).text()) as Card[]);
        return link.db.getAll("values");
      },
      expected: cardsOf,
    },
  },
);
